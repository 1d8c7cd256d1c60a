import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../../sim/world/random.ts';
import type { WorkerOptions } from '../../../../src/client/index.ts';
import { freeAtMs, leaseAt, longLeasesEntry } from '../../../../src/control/leases/long-leases.ts';
import { checkTimings, MAX_CLOCK_DRIFT } from '../../../../src/control/leases/timings.ts';
import { DEFAULT_BROKER_TIMINGS as timings } from '../../../../src/control/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

it.each([
  [0, { leaseMs: 4_000, heartbeatMs: 1_000 }],
  [106_500, { leaseMs: 4_000, heartbeatMs: 1_000 }],
  [113_000, { leaseMs: 8_000, heartbeatMs: 2_000 }],
  [119_500, { leaseMs: 12_000, heartbeatMs: 3_000 }],
  [900_000, { leaseMs: 12_000, heartbeatMs: 3_000 }],
])('at 100 s, with long leases until %i ms, a heartbeat gets %j', (longLeasesUntilMs, lease) => {
  expect(leaseAt(100_000, timings, { longLeasesUntilMs })).toMatchObject(lease);
});

it('a lease ends on the slowest clock before its shards are free, also for a leader with a shorter one', () => {
  const random = new SimRandom(1, 'long leases');
  const whole = (least: number, most: number) => Math.round(random.between(least, most));
  for (let run = 0; run < 2_000; run++) {
    const [leaseMs, marginMs] = [whole(100, 60_000), whole(1, 5_000)];
    const expiryMs = Math.floor((leaseMs + marginMs) * (1 + MAX_CLOCK_DRIFT)) - marginMs + whole(1, 50);
    const drawn = { heartbeatMs: whole(1, leaseMs / 2 - 1), leaseMs, expiryMs, marginMs };
    checkTimings(drawn);
    const heardAtMs = 1_000_000;
    const state = { longLeasesUntilMs: heardAtMs + whole(0, 4 * (expiryMs + marginMs)) };
    const lease = leaseAt(heardAtMs + whole(0, 10), drawn, state);
    const endMs = heardAtMs + (lease.leaseMs + marginMs) * (1 + MAX_CLOCK_DRIFT);
    expect(endMs).toBeLessThan(freeAtMs(heardAtMs, { ...drawn, leaseMs: whole(2, leaseMs) }, state));
    expect(2 * lease.heartbeatMs).toBeLessThanOrEqual(lease.leaseMs);
  }
});

it('needs an entry every two leases', () => {
  const entryAt = (nowMs: number, longLeasesUntilMs: number) =>
    longLeasesEntry(nowMs, timings, { longLeasesUntilMs });
  expect(entryAt(0, 0)).toEqual({ type: 'allowLongLeases', untilMs: 27_500 });
  expect(entryAt(8_000, 27_500)).toBeNull();
  expect(entryAt(8_001, 27_500)).toEqual({ type: 'allowLongLeases', untilMs: 35_501 });
});

describe('nodes that lack CPU', () => {
  /** Lets the nodes run for a moment in every 200 ms. */
  async function starve(world: ServiceWorld, ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 200) {
      for (const { process } of world.nodes) process.stall();
      await world.advance(180);
      for (const { process } of world.nodes) process.resume(true);
      await world.advance(20);
    }
  }

  async function starved(options: Partial<WorkerOptions> = {}) {
    const world = await ServiceWorld.start();
    const workers = await world.workers(['w1', 'w2'], options);
    const broker = await world.broker('b1');
    await starve(world, 15_000);
    return { world, workers, broker };
  }

  function cutOff(world: ServiceWorld, host: string): void {
    for (const { process } of world.nodes) {
      world.network.setCut(host, process.host, true);
      world.network.setCut(process.host, host, true);
    }
  }

  /** Returns how long it takes until `next` has all shards. Fails if it has one of `last` before that has stopped. */
  async function failOver(world: ServiceWorld, [last, next]: { shards(): unknown[] }[]): Promise<number> {
    const beganAtMs = world.world.nowMs;
    await world.until('a failover', () => next!.shards().length > 4);
    expect(last!.shards()).toEqual([]);
    await world.until('all shards', () => next!.shards().length === 8);
    return world.world.nowMs - beganAtMs;
  }

  it('cost no lease when they stall for longer than a usual one', async () => {
    const { world, workers } = await starved();
    for (const { process } of world.nodes) process.stall();
    await world.advance(5_000);
    await starve(world, 20_000);
    expect(workers.map((worker) => [worker.shards().length, worker.errors])).toEqual([
      [4, []],
      [4, []],
    ]);
  });

  it('do not call a worker silent between its rarer heartbeats', async () => {
    const { world } = await starved();
    const { node } = world.leader(world.nodes)!.running;
    for (let n = 0; n < 40; n++) {
      await world.advance(1_000);
      const { unheard } = await world.outcome(node.askLeader('cluster.concerns', {}));
      expect(unheard).toEqual([]);
    }
    expect([...node.state.brokers.values()].map(({ lifecycle }) => lifecycle)).toEqual(Array(3).fill('live'));
  });

  it('leave a new Raft leader with enough CPU to wait for the long lease of a worker that is cut off', async () => {
    const { world, workers } = await starved();
    cutOff(world, 'w1');
    world.kill(world.leader(world.nodes)!);
    await failOver(world, workers);
  });

  it('wait for the long lease of a process whose id another has taken', async () => {
    const { world, workers } = await starved();
    const [old] = workers;
    cutOff(world, 'w1');
    // The nodes see its connection close, so they let another process take its id.
    for (const { process } of world.nodes) world.network.breakConnections('w1', process.host);
    const next = await world.worker('w1', world.connection(world.process('elsewhere')));
    await world.until('a shard', () => next.shards().length + workers[1].shards().length > 4);
    expect(old.shards()).toEqual([]);
  });

  it('wait for the long lease of a worker that is evicted', async () => {
    const { world, workers } = await starved();
    cutOff(world, 'w1');
    await world.call('broker.evict', { id: 'w1', force: true });
    await failOver(world, workers);
  });

  it.each([0, 1_000, 2_000])('fail a non-exclusive shard over at once, after %i ms', async (ms) => {
    const { world, workers } = await starved({ resources: { jobs: { shards: 8, exclusive: false } } });
    await world.advance(ms);
    workers[0].process.kill();
    await world.until('a failover', () => workers[1].shards().length === 8, 1_000);
    expect(workers[1].errors).toEqual([]);
  });

  it.each([0, 1_000, 2_000])('damp nobody for an outage that all workers share, after %i ms', async (ms) => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('handlers');
    const failing = new Set<string>();
    for (const id of ['a', 'b', 'c']) {
      const onShard = async ({ signal }: { signal: AbortSignal }) => {
        for (; !signal.aborted; await sleep(clock, 50)) if (failing.has(id)) throw new Error('no database');
      };
      await world.worker(id, { resources: { jobs: { shards: 6 } }, onShard });
      await world.advance(330);
    }
    await world.advance(20_000);
    await starve(world, 15_000);
    await world.advance(ms);
    failing.add('a');
    await world.advance(1_000);
    failing.add('b').add('c');
    await world.advance(7_000);
    const { brokers } = world.leader(world.nodes)!.running.node.state;
    expect([...brokers.values()].filter(({ damping }) => damping)).toEqual([]);
  });

  it('grant usual leases again after the shortage, and fail over as fast as before', async () => {
    const { world, workers, broker } = await starved();
    expect(broker.leaseLeftMs).toBeGreaterThan(8_000);
    await world.advance(40_000);
    expect(broker.leaseLeftMs).toBeLessThanOrEqual(4_000);
    expect(workers.flatMap(({ errors }) => errors)).toEqual([]);
    cutOff(world, 'w1');
    expect(await failOver(world, workers)).toBeLessThan(8_000);
  });
});
