/**
 * How long a member with 100,000 shards takes to restart after kill -9, and a new one with an empty directory to copy
 * them as a learner; and the same for etcd with as many keys. Both end when the member has applied what the others have.
 *   npm run bench:members -- [--shards 100000] [--rounds 5] [--alone]
 */
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster, rpc, until } from '../tests/support/cluster.ts';
import { clusterFile, skewed } from '../tests/support/layouts.ts';
import { raftStatus } from '../tests/support/leaders.ts';
import { etcdIsInstalled, EtcdGroup, put } from './etcd-group.ts';
import { median } from './support.ts';

const { values } = parseArgs({
  options: {
    shards: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '5' },
    alone: { type: 'boolean', default: false },
  },
});
const count = Number(values.shards);
const rounds = Number(values.rounds);
const PER_STREAM = 100;
const BROKERS = ['b1', 'b2', 'b3', 'b4'];
/** About the bytes that a shard counts for in the state. */
const VALUE = Buffer.alloc(350, 'x');
const IN_FLIGHT = 200;
/** Both systems rest between the last write and the first kill. */
const REST_MS = 15_000;

type Times = Record<'restart' | 'join', number[]>;

async function took(run: () => Promise<void>): Promise<number> {
  const startedAt = performance.now();
  await run();
  return performance.now() - startedAt;
}

function report(name: string, { restart, join: joined }: Times): void {
  const text = (times: readonly number[]): string => {
    const [least, most] = [Math.min(...times), Math.max(...times)];
    return `${Math.round(median(times))} ms (${Math.round(least)}–${Math.round(most)})`;
  };
  console.log(`| ${name} | ${text(restart)} | ${text(joined)} |`);
}

async function ours(): Promise<Times> {
  const times: Times = { restart: [], join: [] };
  const cluster = new Cluster({ nodes: 4, membersOf: (node) => (node < 3 ? [0, 1, 2] : [0, 1, 2, 3]) });
  try {
    await cluster.reservePorts();
    await Promise.all([0, 1, 2].map((node) => cluster.startNode(node)));
    const leaders = BROKERS.map(() => PER_STREAM / BROKERS.length);
    const streams = Array.from({ length: count / PER_STREAM }, (_, n) =>
      skewed({ name: `s${n}`, brokers: BROKERS, leaders, replicationFactor: 2 }),
    );
    const file = join(cluster.directory, 'cluster.json');
    writeFileSync(file, JSON.stringify(clusterFile(BROKERS, streams)));
    const imported = await cluster.cli('import', '-f', file, '--timeout', '60s');
    if (imported.code !== 0) throw new Error(imported.stderr);
    await sleep(REST_MS);
    const caughtUp = async (node: number): Promise<void> => {
      const { appliedIndex } = await raftStatus(cluster, await cluster.leader());
      await until(
        'it to catch up',
        async () => (await raftStatus(cluster, node)).appliedIndex >= appliedIndex,
      );
    };
    for (let round = 0; round < rounds; round++) {
      const follower = ((await cluster.leader()) + 1) % 3;
      await cluster.killNode(follower);
      times.restart.push(
        await took(async () => {
          await cluster.startNode(follower);
          await caughtUp(follower);
        }),
      );
    }
    const joined = async (method: string): Promise<void> => {
      const ready = cluster.startNode(3);
      // Until the new process knocks, the call counts as a retry of the last round's, and changes nothing.
      await until('the group to take it', async () => {
        return (await rpc<{ changed: boolean }>(cluster.address(0), method, { id: 'n4' })).changed;
      });
      await ready;
      await caughtUp(3);
    };
    times.join.push(await took(() => joined('member.add')));
    for (let round = 1; round < rounds; round++) {
      await cluster.killNode(3);
      rmSync(join(cluster.directory, 'n4'), { recursive: true });
      times.join.push(await took(() => joined('member.replace')));
    }
    return times;
  } finally {
    await cluster.stop();
  }
}

async function etcd(): Promise<Times> {
  const times: Times = { restart: [], join: [] };
  for (let round = 0; round < rounds; round++) {
    const group = await EtcdGroup.start();
    try {
      await group.ready();
      const session = group.connect(0);
      let next = 0;
      const writer = async (): Promise<void> => {
        while (next < count) await put(session, `stream:s${next++}`, VALUE, 60_000);
      };
      await Promise.all(Array.from({ length: IN_FLIGHT }, writer));
      session.destroy();
      await sleep(REST_MS);
      const caughtUp = async (n: number): Promise<void> => {
        const applied = await group.applied(await group.leader());
        await until('it to catch up', async () => (await group.applied(n)) >= applied);
      };
      const follower = ((await group.leader()) + 1) % 3;
      const child = group.children[follower];
      child?.kill('SIGKILL');
      if (child !== undefined) await once(child, 'exit');
      times.restart.push(
        await took(async () => {
          group.startMember(follower);
          await caughtUp(follower);
        }),
      );
      await group.addLearner();
      times.join.push(
        await took(async () => {
          group.startJoined();
          await caughtUp(3);
        }),
      );
    } finally {
      group.stop();
    }
  }
  return times;
}

if (!values.alone && !etcdIsInstalled()) process.exit(0);
console.log('| | restart after kill -9 | an empty member joins |\n| --- | ---: | ---: |');
report(`evenkeel, ${count} shards`, await ours());
if (!values.alone) report(`etcd, ${count} keys`, await etcd());
