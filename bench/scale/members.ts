/**
 * The restart and the first copy of a member, beside etcd.
 *
 * How long a member with 100,000 shards takes to restart after kill -9, and a new one with an empty directory to copy
 * them as a learner; and the same for etcd with as many keys. Both end when the member has applied what the others have.
 *   npm run bench -- members [--shards 100000] [--rounds 5] [--alone]
 */
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster, rpc, until } from '../../tests/support/processes/cluster.ts';
import { clusterFile, skewed } from '../../tests/support/plans/layouts.ts';
import { raftStatus } from '../../tests/support/processes/leaders.ts';
import { etcdIsInstalled, EtcdGroup, put } from '../support/etcd-group.ts';
import { median } from '../support/load.ts';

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
/** And between two measurements, so that neither pays for the other's aftermath. */
const PAUSE_MS = 500;

/** A group of three that has the data. Each function does the thing once, and returns how long it took, ms. */
interface System {
  readonly name: string;
  restart(): Promise<number>;
  join(): Promise<number>;
  /** A join takes an operator two steps. This times only the second: for etcd, that includes the start of a process. */
  lastStep(): Promise<number>;
}

async function took(run: () => Promise<void>): Promise<number> {
  const startedAt = performance.now();
  await run();
  return performance.now() - startedAt;
}

async function ours(cluster: Cluster): Promise<System> {
  await cluster.reservePorts();
  await Promise.all([0, 1, 2].map((node) => cluster.startNode(node)));
  const leaders = BROKERS.map(() => PER_STREAM / BROKERS.length);
  const streams = Array.from({ length: count / PER_STREAM }, (_, n) =>
    skewed({ name: `s${n}`, brokers: BROKERS, leaders, replicationFactor: 2 }),
  );
  const file = join(cluster.directory, 'cluster.json');
  writeFileSync(file, JSON.stringify(clusterFile(BROKERS, streams)));
  const imported = await cluster.cli('import', '-f', file);
  if (imported.code !== 0) throw new Error(imported.stderr);
  const caughtUp = async (node: number, leader: number): Promise<void> => {
    const { appliedIndex } = await raftStatus(cluster, leader);
    await until('it to catch up', async () => (await raftStatus(cluster, node)).appliedIndex >= appliedIndex);
  };
  let method = 'member.add';
  const joins = async ({ startsFirst }: { startsFirst: boolean }): Promise<number> => {
    const leader = await cluster.leader();
    const early = startsFirst ? cluster.startNode(3) : null;
    if (startsFirst)
      await until('it to wait', async () => cluster.nodes[3]?.stderr.includes('evenkeel member'));
    const tookMs = await took(async () => {
      const ready = early ?? cluster.startNode(3);
      // Until the new process knocks, the call counts as a retry of the last round's, and changes nothing.
      await until('the group to take it', async () => {
        return (await rpc<{ changed: boolean }>(cluster.address(leader), method, { id: 'n4' })).changed;
      });
      await ready;
      await caughtUp(3, leader);
    });
    await cluster.killNode(3);
    rmSync(join(cluster.directory, 'n4'), { recursive: true });
    method = 'member.replace';
    return tookMs;
  };
  return {
    name: `evenkeel, ${count} shards`,
    async restart() {
      const leader = await cluster.leader();
      const follower = (leader + 1) % 3;
      await cluster.killNode(follower);
      return took(async () => {
        await cluster.startNode(follower);
        await caughtUp(follower, leader);
      });
    },
    join: () => joins({ startsFirst: false }),
    lastStep: () => joins({ startsFirst: true }),
  };
}

async function etcd(group: EtcdGroup): Promise<System> {
  await group.ready();
  const session = group.connect(0);
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count) await put(session, `stream:s${next++}`, VALUE, 60_000);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, writer));
  session.destroy();
  const caughtUp = async (n: number, leader: number): Promise<void> => {
    const applied = await group.applied(leader);
    await until('it to catch up', async () => (await group.applied(n)) >= applied);
  };
  /** etcd's learner is added first, and started second. */
  const joins = async (): Promise<number> => {
    const leader = await group.leader();
    const id = await group.addLearner();
    const tookMs = await took(async () => {
      group.startJoined();
      await caughtUp(3, leader);
    });
    await group.removeLearner(id);
    return tookMs;
  };
  return {
    name: `etcd, ${count} keys`,
    async restart() {
      const leader = await group.leader();
      const follower = (leader + 1) % 3;
      await group.kill(follower);
      return took(async () => {
        group.startMember(follower);
        await caughtUp(follower, leader);
      });
    },
    join: joins,
    lastStep: joins,
  };
}

/** The systems take turns, because the speed of a shared machine changes from minute to minute. */
async function measure(systems: readonly System[], what: Exclude<keyof System, 'name'>): Promise<string> {
  const times = systems.map((): number[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [i, system] of systems.entries()) {
      execFileSync('sync');
      await sleep(PAUSE_MS);
      times[i]?.push(Math.round(await system[what]()));
    }
  }
  const cells = times.map((each) => `${median(each)} ms (${each.join(', ')})`);
  const [own = NaN, other = NaN] = times.map(median);
  return [...cells, ...(values.alone ? [] : [(own / other).toFixed(2)])].join(' | ');
}

if (!values.alone && !etcdIsInstalled()) process.exit(0);
// Node reads the file that this names before it runs a line, which no node needs.
delete process.env['NODE_EXTRA_CA_CERTS'];
const cluster = new Cluster({ nodes: 4, membersOf: (node) => (node < 3 ? [0, 1, 2] : [0, 1, 2, 3]) });
const group = values.alone ? null : await EtcdGroup.start();
try {
  const systems = [await ours(cluster), ...(group === null ? [] : [await etcd(group)])];
  await sleep(REST_MS);
  const names = [...systems.map(({ name }) => name), ...(values.alone ? [] : ['ratio'])];
  console.log(`| | ${names.join(' | ')} |\n| --- |${' ---: |'.repeat(names.length)}`);
  console.log(`| restart after kill -9 | ${await measure(systems, 'restart')} |`);
  console.log(`| an empty member joins | ${await measure(systems, 'join')} |`);
  console.log(`| the second step of a join | ${await measure(systems, 'lastStep')} |`);
} finally {
  group?.stop();
  await cluster.stop();
}
