import { describe, expect, it } from 'vitest';
import { sleep } from '../../../../src/platform/waits.ts';
import { cutOff } from '../../../support/condition-scenes.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';
import {
  counts,
  fail,
  failingChecks,
  ids,
  jobs,
  keyOf,
  parked,
  supervised,
  total,
  type Options,
} from '../../../support/worlds/supervised.ts';

describe('a shard that crashes its workers', () => {
  it.each([
    { workers: 4, shards: 16, most: 4, newIds: false },
    { workers: 4, shards: 16, most: 4, newIds: true },
    { workers: 3, shards: 18, most: 4, newIds: false },
    { workers: 2, shards: 16, most: 6, newIds: false },
    { workers: 4, shards: 400, most: 8, newIds: true },
  ])(
    'is parked after $most crashes among $shards on $workers workers',
    async ({ workers, shards, most, newIds }) => {
      const fleet = await supervised(workers, shards, { newIds });
      fleet.poison(5);
      await fleet.run(75_000);
      expect([await parked(fleet.world), total(fleet.alive())]).toEqual([['stream:jobs/5'], shards - 1]);
      // A later try on a spare costs no other shard.
      expect(fleet.lost.filter((lost) => lost.some((shard) => shard !== 5)).length).toBeLessThanOrEqual(most);
      expect(Math.max(...counts(fleet.alive())) - Math.min(...counts(fleet.alive()))).toBeLessThanOrEqual(1);
      expect(await failingChecks(fleet.world)).toEqual({
        leaders: expect.stringMatching(
          /jobs\/5 .*it is parked: its workers have crashed or fallen silent \d times/,
        ),
      });
    },
  );

  it('is parked beside a second one', async () => {
    // With two such shards, some seeds park a third that has been on the same workers by chance.
    const fleet = await supervised(4, 16, { seed: 2 });
    fleet.poison(5, 6);
    let most = 0;
    for (let step = 0; step < 30 && most < 2; step++) {
      await fleet.run(5_000);
      const shards = await parked(fleet.world);
      expect(['stream:jobs/5', 'stream:jobs/6']).toEqual(expect.arrayContaining(shards));
      most = shards.length;
    }
    expect(most).toBe(2);
  });

  it('costs one crash for each doubling of its back-off, and can be resumed at once', async () => {
    const fleet = await supervised(4, 16);
    fleet.poison(5);
    await fleet.run(700_000);
    const { assignment } = await fleet.world.call('shard.show', { shard: 'jobs/5' });
    expect([fleet.crashes, assignment.parked!.untilMs! - assignment.parked!.atMs]).toEqual([
      4 + 6,
      10_000 * 2 ** 6,
    ]);
    fleet.isDeadly = () => false;
    await fleet.world.call('shard.resume', { shard: 'jobs/5' });
    await fleet.run(5_000);
    expect([total(fleet.alive()), await failingChecks(fleet.world)]).toEqual([16, {}]);
  });

  it.each([false, true])('is not suspected of a machine that keeps dying (new ids: %s)', async (newIds) => {
    const fleet = await supervised(3, 3, { newIds });
    fleet.isDeadly = (_shard, slot) => slot === 0;
    fleet.kill(0);
    await fleet.run(8_000);
    fleet.kill(1);
    for (let round = 0; round < 20; round++) {
      await fleet.run(15_000);
      expect(await parked(fleet.world)).toEqual([]);
    }
  });
});

describe('shard park', () => {
  it('ends the shard in order, makes routers fail at once, and is undone by resume', async () => {
    const world = await ServiceWorld.start();
    const saved: boolean[] = [];
    const workers = await world.workers(['w1', 'w2'], {
      onDeactivate: ({ signal }) => void saved.push(!signal.aborted),
    });
    const router = await world.router({ resources: ['jobs'] });
    saved.length = 0;
    await world.call('shard.park', { shard: 'jobs/3', reason: 'a bad record' });
    await world.advance(15_000);
    expect([total(workers), saved]).toEqual([7, [true]]);
    const beganAtMs = world.world.nowMs;
    await expect(world.outcome(router.send('jobs', keyOf(3, 8), () => true))).rejects.toMatchObject({
      code: 'unavailable',
      data: { shardCause: 'parked' },
    });
    expect(world.world.nowMs - beganAtMs).toBeLessThan(10);
    expect(await failingChecks(world)).toEqual({ leaders: expect.stringContaining('"a bad record"') });
    await expect(world.call('shard.abandon', { shard: 'jobs/3' })).rejects.toThrow('is parked');
    for (const worker of workers) await world.outcome(worker.close());
    const next = await world.worker('w3');
    await world.advance(5_000);
    expect(next.shards()).toHaveLength(7);
    expect(await world.call('shard.resume', { shard: 'jobs/3' })).toMatchObject({ wasParked: true });
    await world.until('all shards', () => next.shards().length === 8, 3_000);
    expect(await world.call('shard.resume', { shard: 'jobs/3' })).toMatchObject({ wasParked: false });
  });

  it('gives a shard back to an owner that has not heard of it, and to no second one', async () => {
    const world = await ServiceWorld.start();
    const workers = await world.workers(['w1', 'w2']);
    const { shard } = workers[0].shards()[0]!;
    cutOff(world, ['w1']);
    await world.call('shard.park', { shard: `jobs/${shard}` });
    await world.call('shard.resume', { shard: `jobs/${shard}` });
    const owners = () => workers.filter((worker) => worker.owns('jobs', keyOf(shard, 8))).length;
    await world.until('w2 to have all', () => owners() > 1 || workers[1].shards().length === 8);
    expect(owners()).toBe(1);
  });

  it('refuses a shard of brokers, and one that does not exist', async () => {
    const world = await ServiceWorld.start();
    await world.broker('b1');
    await world.call('resource.create', { name: 'orders', shards: 1, replicationFactor: 1 });
    await world.advance(6_000);
    await expect(world.call('shard.park', { shard: 'orders/0' })).rejects.toMatchObject({ code: 'refused' });
    await expect(world.call('shard.park', { shard: 'orders/9' })).rejects.toMatchObject({
      code: 'not_found',
    });
  });
});

describe('a new release', () => {
  it.each([
    { name: 'throws', onActivate: fail, lost: 0 },
    { name: 'hangs', onActivate: () => new Promise<undefined>(() => {}), lost: 1 },
  ])('that $name is never ready, and costs one shard for a while', async ({ onActivate, lost }) => {
    const world = await ServiceWorld.start();
    const old = await world.workers(ids('old', 3), { ...jobs(24), release: 'v1' });
    const fresh = [];
    for (const id of ids('new', 3))
      fresh.push(await world.worker(id, { ...jobs(24), release: 'v2', onActivate }));
    let least = 24;
    for (let second = 0; second < 300; second++) {
      await world.advance(1_000);
      expect(fresh.map(({ ready }) => ready)).toEqual([false, false, false]);
      least = Math.min(least, total(old));
      if (second === 10) expect(total(old)).toBe(24 - lost);
    }
    // The second trial begins while the shard of the first is on its way back.
    expect(least).toBeGreaterThanOrEqual(22);
    expect(old.map(({ ready }) => ready)).toEqual([true, true, true]);
  });

  it.each([
    { name: 'with more workers than shards', shards: 2, prepare: async () => {} },
    {
      name: 'while placement is paused',
      shards: 8,
      prepare: (w: ServiceWorld) => w.call('placement.policy.set', { paused: true }),
    },
    {
      name: 'if every shard is parked',
      shards: 1,
      prepare: (w: ServiceWorld) => w.call('shard.park', { shard: 'jobs/0' }),
      withinMs: 31_000,
    },
  ])('that is sound gets ready $name', async ({ shards, prepare, withinMs = 2_000 }) => {
    const world = await ServiceWorld.start();
    for (const id of ids('old', 4)) await world.worker(id, { ...jobs(shards), release: 'v1' });
    await world.advance(5_000);
    await prepare(world);
    for (const id of ids('new', 4)) {
      const worker = await world.worker(id, { ...jobs(shards), release: 'v2' });
      expect(worker.ready).toBe(id !== 'new0');
      await world.until('readiness', () => worker.ready, withinMs);
    }
  });

  it('is not ready while it throws on one of its two resources', async () => {
    const world = await ServiceWorld.start();
    const resources = { jobs: { shards: 8 }, mail: { shards: 8 } };
    await world.workers(ids('old', 2), { resources, release: 'v1' });
    const onActivate: Options['onActivate'] = ({ resource }) => (resource === 'mail' ? fail() : undefined);
    const fresh = await world.worker('new', { resources, release: 'v2', onActivate });
    await expect(world.until('readiness', () => fresh.ready, 150_000)).rejects.toThrow('in vain');
  });

  it('gives its shard back, although the only old worker has a failing shard too', async () => {
    const world = await ServiceWorld.start();
    const old = await world.worker('old', {
      release: 'v1',
      onActivate: ({ shard }) => (shard === 0 ? fail() : undefined),
    });
    await world.advance(5_000);
    await world.worker('new', { release: 'v2', onActivate: fail });
    await world.advance(15_000);
    expect(old.shards().filter(({ shard }) => shard > 0)).toHaveLength(7);
  });

  it('takes over from one that fails everywhere', async () => {
    const world = await ServiceWorld.start();
    const old = [];
    for (const id of ids('old', 2)) old.push(await world.worker(id, { release: 'v1', onActivate: fail }));
    await world.advance(5_000);
    expect(old.map(({ ready }) => ready)).toEqual([false, false]);
    const fresh = await world.worker('new', { release: 'v2' });
    await world.until('all shards', () => fresh.ready && fresh.shards().length === 8, 6_000);
  });

  it('stays ready while the nodes are away, and saves its shards while its lease lasts', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('store');
    let saves = 0;
    const onDeactivate: Options['onDeactivate'] = ({ signal }) =>
      sleep(clock, 100).then(() => void (saves += Number(!signal.aborted)));
    const [worker] = await world.workers(['w1'], { onDeactivate });
    for (const node of world.nodes) world.kill(node);
    await world.advance(10_000);
    expect([worker.state, worker.ready, saves]).toEqual(['withoutLease', true, 8]);
  });
});

describe('an outage that all workers share', () => {
  it.each([5_000, 60_000])('of %i ms moves nothing, and damps nobody', async (forMs) => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('handlers');
    let isAway = false;
    const options: Options = {
      ...jobs(24),
      async onShard({ signal, shard }) {
        while (!signal.aborted) await sleep(clock, 100 + 40 * shard).then(() => isAway && fail());
      },
    };
    const workers = await world.workers(ids('w', 3), options);
    const epochs = async () => (await world.call('shard.list', {})).items.map(({ epoch }) => epoch);
    const before = await epochs();
    isAway = true;
    await world.advance(forMs);
    isAway = false;
    await world.advance(40_000);
    expect([await epochs(), await failingChecks(world)]).toEqual([before, {}]);
    for (const id of ids('more', 3)) workers.push(await world.worker(id, options));
    await world.until('equal shares', () => counts(workers).every((count) => count === 4), 10_000);
  });
});

describe('the bound', () => {
  it('keeps a canary at twice its share, when the fleet shrinks and when it grows', async () => {
    const world = await ServiceWorld.start();
    const v1 = { ...jobs(80), release: 'v1' };
    const old = await world.workers(ids('old', 8), v1);
    const canary = await world.worker('canary', { ...jobs(80), release: 'v2' });
    await world.advance(2_000);
    for (const worker of old.splice(4)) await world.outcome(worker.close());
    await world.until('all shards', () => total([...old, canary]) === 80);
    expect(canary.shards()).toHaveLength(32);
    for (const id of ids('more', 4)) old.push(await world.worker(id, v1));
    await world.advance(5_000);
    expect([Math.max(...counts([...old, canary])), total([...old, canary])]).toEqual([17, 80]);
  });

  it('gives work to a second Deployment that keeps restarting its workers', async () => {
    const world = await ServiceWorld.start();
    await world.workers(ids('a', 2), { release: 'a' });
    const second = [await world.worker('b0', { release: 'b' }), await world.worker('b1', { release: 'b' })];
    for (let n = 2; n < 6; n++) {
      await world.advance(40_000);
      second.push(await world.worker(`b${n}`, { release: 'b' }));
      await world.outcome(second.splice(1, 1)[0]!.close());
    }
    await world.advance(15_000);
    expect(counts(second)).toEqual([2, 2]);
  });

  it('lets a damped worker keep only its share', async () => {
    const world = await ServiceWorld.start();
    const [first] = await world.workers(['w1'], jobs(12));
    first.process.kill();
    const damped = await world.worker('w2', jobs(12));
    await world.until('all shards', () => damped.shards().length === 12);
    const sound = await world.worker('w3', jobs(12));
    await world.advance(3_500);
    expect(counts([damped, sound])).toEqual([6, 6]);
  });
});

describe('close', () => {
  it('loads no shard on a worker that is closing', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('store');
    let loads = 0;
    const options: Options = {
      ...jobs(48),
      onActivate: () => void loads++,
      onDeactivate: () => sleep(clock, 1_500),
    };
    const [last, ...others] = await world.workers(ids('w', 4), options);
    loads = 0;
    for (const worker of others) {
      void worker.close();
      await world.advance(400);
    }
    await world.until('all shards', () => last!.shards().length === 48);
    expect(loads).toBe(36);
  });

  it('waits for prepareMs, or says that timeoutMs has cut it short', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('store');
    const prepared: unknown[] = [];
    const options: Options = {
      prepareMs: 40_000,
      onPrepare: () => sleep(clock, 24_000).then(() => 'warm'),
      onActivate: (shard) => void prepared.push(shard.prepared),
    };
    const [first] = await world.workers(['w1'], options);
    const second = await world.worker('w2', options);
    prepared.length = 0;
    await world.outcome(first.close());
    await world.until('all shards', () => second.shards().length === 8);
    expect([new Set(prepared), first.errors]).toEqual([new Set(['warm']), []]);
    await world.worker('w3', options);
    await world.outcome(second.close({ timeoutMs: 2_000 }));
    expect(second.errors).toMatchObject([
      { code: 'deadline_exceeded', message: expect.stringContaining('timeoutMs') },
    ]);
  });

  it('resolves stopped with the error of a failed save', async () => {
    const world = await ServiceWorld.start();
    const [worker] = await world.workers(['w1'], { onDeactivate: fail });
    await world.outcome(worker.close());
    expect((await worker.stopped)?.message).toContain('no database');
  });
});

it('is level at the end of a deploy whose first worker to stop is not the one that gave the trial its shard', async () => {
  const world = await ServiceWorld.start();
  const old = [];
  for (const id of ids('old', 4)) old.push(await world.worker(id, { ...jobs(24), release: 'v1' }));
  await world.advance(20_000);
  const { clock } = world.process('handlers');
  const fresh = [];
  for (const [n, stopping] of old.toReversed().entries()) {
    fresh.push(
      await world.worker(`new${n}`, { ...jobs(24), release: 'v2', onPrepare: () => sleep(clock, 1_000) }),
    );
    await world.advance(2_000);
    void stopping.close();
    await world.advance(1_300);
  }
  await world.advance(2_000);
  expect(counts(fresh)).toEqual([6, 6, 6, 6]);
});
