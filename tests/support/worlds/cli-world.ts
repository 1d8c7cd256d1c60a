import { setImmediate } from 'node:timers/promises';
import type { Timer } from '../../../raft/index.ts';
import { ReferenceBroker } from '../../../src/broker/index.ts';
import type { CliEnvironment } from '../../../src/cli/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import type { SimProcess } from '../../../sim/index.ts';
import { runCli, type CliOptions, type CliRun } from './cli.ts';
import { ServerWorld } from './server-world.ts';

const BROKERS = ['b1', 'b2', 'b3'];
/** A level cluster in which every shard has two copies. */
const CLUSTER = {
  version: 1,
  brokers: BROKERS.map((id) => ({ id })),
  resources: [
    { kind: 'stream', name: 'orders', shards: 3, replicationFactor: 2 },
    { kind: 'cache', name: 'kv', shards: 1, replicationFactor: 2 },
  ],
  assignments: ['stream:orders/0', 'stream:orders/1', 'stream:orders/2', 'cache:kv/0'].map((shard, i) => ({
    shard,
    leader: BROKERS[i % 3],
    replicas: [BROKERS[i % 3], BROKERS[(i + 1) % 3]],
  })),
  policy: { settleMs: 0 },
};
const LOPSIDED = {
  version: 1,
  brokers: [{ id: 'b1' }, { id: 'b2' }],
  resources: [{ kind: 'stream', name: 's', shards: 2, replicationFactor: 2 }],
  assignments: [0, 1].map((i) => ({ shard: `stream:s/${i}`, leader: 'b1', replicas: ['b1', 'b2'] })),
};
const FILES = {
  'cluster.json': JSON.stringify(CLUSTER),
  'lopsided.json': JSON.stringify(LOPSIDED),
  'resources.yaml':
    'resources:\n  - { name: orders, shards: 4, replicationFactor: 2 }\n  - { name: logs, shards: 1, replicationFactor: 1, labels: { env: test } }\n',
  'topics.txt': [
    'Topic: orders PartitionCount: 2 ReplicationFactor: 2 Configs:',
    'Topic: orders Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2',
    'Topic: orders Partition: 1 Leader: 1 Replicas: 1,3 Isr: 1,3',
  ].join('\n'),
  'events.json': '[{"drain": "b22"}]',
  'broken.json': '{"version": 1, "brokers": [{"name": "b1"}], "resources": []}',
};

/** The CLI against a whole node and three reference brokers, in virtual time. A new copy takes some seconds. */
export class CliWorld extends ServerWorld {
  readonly #brokers = new Map<string, SimProcess>();
  readonly #started: ReferenceBroker[] = [];

  static async start(): Promise<CliWorld> {
    const world = new CliWorld();
    const life = world.begin('n1', {}, ['n1']);
    await world.until('a leader', () => world.leader([life]) !== undefined);
    const { code, note } = await world.cli('import -f cluster.json');
    if (code !== 0) throw new Error(note);
    for (const id of BROKERS) world.startBroker(id);
    await world.advance(5_000);
    return world;
  }

  startBroker(id: string): void {
    const process = this.process(id);
    this.#brokers.set(id, process);
    const broker = new ReferenceBroker({
      insecure: true,
      ...{ id, clusterId: 'test', endpoints: ['n1:7401'], listen: `${id}:1`, dataDir: 'data' },
      ...{ copyRate: 10, seedRecords: 30, clock: process.clock, random: process.random, log: SILENT_LOGGER },
      net: this.network.netOf(process),
      disk: this.disk(id).diskOf(process),
    });
    broker.start().catch((error: unknown) => this.world.fail(error as Error));
    this.#started.push(broker);
  }

  /** Appends a record of this size to the shard every second from now on. */
  keepAppending(shard: string, bytes: number): void {
    // Only its leader takes the record.
    for (const broker of this.#started) broker.append(shard, [new Uint8Array(bytes)]).catch(() => {});
    this.after(1_000, () => this.keepAppending(shard, bytes));
  }

  /** kill -9 of a broker or node. */
  killHost(id: string): void {
    (this.#brokers.get(id) ?? this.lives.findLast(({ process }) => process.host === id)?.process)?.kill();
    this.disk(id).settle(false);
  }

  processOf(broker: string): SimProcess {
    return this.#brokers.get(broker)!;
  }

  /** Calls back after some virtual time. */
  after(ms: number, callback: () => void): void {
    this.process('timer').clock.setTimeout(callback, ms);
  }

  /** Runs a command line. Time passes only while the command waits for it, and not while it loads its modules. */
  async cli(
    line: string,
    options: CliOptions & { readonly interruptAfterMs?: number } = {},
  ): Promise<CliRun> {
    const awaited = new Set<object>();
    const { clock, net } = this.#machine(awaited);
    const onInterrupt: CliEnvironment['onInterrupt'] = (callback) => {
      const timer = clock.setTimeout(() => callback('SIGINT'), options.interruptAfterMs ?? 100_000);
      return () => clock.clearTimeout(timer);
    };
    const environment = { clock, net, onInterrupt, ...options.environment };
    const env = { EVENKEEL_ENDPOINTS: 'n1:7401', ...options.env };
    let hasEnded = false;
    const run = runCli(line.split(' '), { files: FILES, ...options, env, environment }).finally(
      () => (hasEnded = true),
    );
    for (;;) {
      await setImmediate();
      if (hasEnded) return run;
      if (awaited.size > 0) await this.until(line, () => awaited.size === 0, 120_000);
    }
  }

  /** Returns a clock and a network that keep their open timers and dials in a set. */
  #machine(awaited: Set<object>): Pick<CliEnvironment, 'clock' | 'net'> {
    const process = this.process('cli');
    const [{ clock }, net] = [process, this.network.netOf(process)];
    return {
      clock: {
        now: () => clock.now(),
        wallNow: () => clock.wallNow(),
        defer: (callback) => clock.defer(callback),
        setTimeout(callback, delayMs) {
          const timer: Timer = clock.setTimeout(() => {
            awaited.delete(timer);
            callback();
          }, delayMs);
          awaited.add(timer);
          return timer;
        },
        clearTimeout(timer) {
          awaited.delete(timer);
          clock.clearTimeout(timer);
        },
      },
      net: {
        ...net,
        connect(address, options) {
          const dial = net.connect(address, options);
          awaited.add(dial);
          return dial.finally(() => awaited.delete(dial));
        },
      },
    };
  }
}
