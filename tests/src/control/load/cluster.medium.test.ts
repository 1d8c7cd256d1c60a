import { describe, expect, it } from 'vitest';
import { AdminClient, shardOf, type Worker } from '../../../../src/client/index.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../../src/control/index.ts';
import { CLUSTER_VERSIONS } from '../../../../src/version.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const SHARDS = 8;
const WINDOW_MS = 6_000;
const TICK_MS = 250;
const KEYS = Array.from({ length: 200 }, (_, i) => `key-${i}`);
const keyOf = (shard: number) => KEYS.find((key) => shardOf(key, SHARDS) === shard)!;

/** Two workers whose shards get `rates` of work a second, with noise of ±20 %. */
async function start() {
  const world = new ServiceWorld();
  const broker = { ...DEFAULT_BROKER_TIMINGS, loadWindowMs: WINDOW_MS };
  world.nodes = ['n1', 'n2', 'n3'].map((id) => world.begin(id, { broker }));
  world.admin = new AdminClient(world.connection(world.process('admin')));
  await world.until(
    'the rise of the version',
    () => world.leader(world.nodes)?.running.node.state.clusterVersion === CLUSTER_VERSIONS.max,
  );
  await world.call('placement.policy.set', { loadTolerance: 10, settleMs: 500 });
  const workers = await world.workers(['w1', 'w2']);
  const rates = Array.from({ length: SHARDS }, () => 10);
  const { clock, random } = world.process('traffic');
  const tick = () => {
    for (const [shard, rate] of rates.entries()) {
      const amount = rate * (TICK_MS / 1_000) * (0.8 + (0.4 * random.nextUint32()) / 2 ** 32);
      for (const worker of workers) worker.addLoad('jobs', keyOf(shard), amount);
    }
    clock.setTimeout(tick, TICK_MS);
  };
  tick();
  await world.advance(3 * WINDOW_MS);
  const rows = async () => (await world.call('shard.list')).items;
  const heat = (worker: Worker, rate: number) => {
    for (const { shard } of worker.shards()) rates[shard] = rate;
  };
  return { world, workers, rows, heat };
}

describe('workers that report load', () => {
  it('stay as they are through noise, a burst and a new Raft leader', async () => {
    const { world, workers, rows, heat } = await start();
    const before = await rows();
    for (const { load } of before) expect(Math.abs(load! - 10)).toBeLessThan(1);
    heat(workers[0], 1_000);
    await world.advance(WINDOW_MS);
    heat(workers[0], 10);
    await world.advance(2 * WINDOW_MS);
    world.kill(world.leader(world.nodes)!);
    await world.advance(4 * WINDOW_MS);
    expect(await rows()).toEqual(before);
  });

  it('get one layout for a lasting shift, and keep the values through its hand-overs', async () => {
    const { world, workers, rows, heat } = await start();
    const { layout } = await world.call('placement.status');
    heat(workers[0], 100);
    await world.advance(3 * WINDOW_MS);
    const status = await world.call('placement.status');
    expect(status).toMatchObject({ level: true, layout: { id: layout!.id + 1, leaderMoves: 4 } });
    const { load, leadersTotal } = await world.call('placement.levels', { by: 'load' });
    expect(leadersTotal).toEqual({ w1: 4, w2: 4 });
    expect(load!.busiest!.ratio).toBeLessThan(1.1);
    const after = await rows();
    await world.advance(4 * WINDOW_MS);
    expect(await rows()).toEqual(after);
    expect((await world.call('placement.status')).revision).toBe(status.revision);
  });

  it('get a clear error for a wrong amount or resource', async () => {
    const world = await ServiceWorld.start();
    const worker = await world.worker('w1');
    for (const amount of [-1, NaN, Infinity, '1', null])
      expect(() => worker.addLoad('jobs', 'a', amount as number)).toThrow(
        'must be a finite number, 0 or more',
      );
    expect(() => worker.addLoad('job', 'a')).toThrow('this worker works on jobs, not on job');
  });
});
