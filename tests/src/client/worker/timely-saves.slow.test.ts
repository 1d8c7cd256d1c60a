// Without a crash no change is lost, and a crash loses only those of the last 30 s.
import { describe, expect, it } from 'vitest';
import { sleep } from '../../../../src/platform/waits.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

const LOST = 'may be lost';

/** Holds a key as a socket does, until its shard leaves. */
function hold({ workers: [worker] }: KeyedService, key: string) {
  const held = worker!.run('jobs', key, ({ state, leaving }) =>
    state.use(key, () => new Promise((resolve) => leaving.addEventListener('abort', resolve))),
  );
  held.catch(() => {});
}

async function loseNodesFor({ world }: KeyedService, awayMs: number) {
  for (const { process } of world.nodes) process.stall();
  await world.advance(awayMs);
  for (const { process } of world.nodes) process.resume(true);
}

/** Advances the time, and fails as soon as the store lacks a change that is older than 31 s. */
async function expectTimelySaves({ world, acknowledged, stored }: KeyedService, seconds: number) {
  const history: Map<string, number>[] = [];
  for (let second = 0; second < seconds; second++) {
    history.push(new Map(acknowledged));
    const late = [...(history.at(-32) ?? [])].filter(([key, count]) => (stored.get(key) ?? 0) < count);
    expect(late, `after ${second} s`).toEqual([]);
    await world.advance(1_000);
  }
}

describe('a worker with save', () => {
  /** Starts workers whose store needs 10 s for all changes, which is longer than a lease. */
  async function withBacklog(workers = 1) {
    const service = await KeyedService.start({
      keys: 200 * workers,
      workers,
      pool: 2,
      heedsSignals: true,
    });
    service.queryMs = 100;
    return service;
  }

  it.each([
    [1, 6_000],
    [1, 120_000],
    [2, 6_000],
  ])('%i workers lose nothing if the nodes are away for %i ms', async (workers, awayMs) => {
    const service = await withBacklog(workers);
    await loseNodesFor(service, awayMs);
    expect(service.stored.size).toBeLessThan(100 * workers);
    await service.untilShares(Array(workers).fill(8 / workers));
    const counts = await service.world.outcome(Promise.all(service.keys.map((key) => service.add(key))));
    expect(new Set(counts)).toEqual(new Set([2]));
    expect([await service.countLost(), service.errors.join()]).toEqual([
      0,
      expect.not.stringContaining(LOST),
    ]);
  });

  it('a worker saves what it has kept although nobody asks for it, also after two outages', async () => {
    const service = await withBacklog();
    await loseNodesFor(service, 6_000);
    await service.untilShares([8]);
    await loseNodesFor(service, 6_000);
    await service.world.advance(20_000);
    expect([service.stored.size, await service.check('workers')]).toEqual([200, undefined]);
  });

  it('the only worker loses nothing by a long pause', async () => {
    const service = await withBacklog();
    service.workers[0]!.process.stall();
    await service.world.advance(60_000);
    service.workers[0]!.process.resume(true);
    await service.untilShares([8]);
    expect(await service.countLost()).toBe(0);
  });

  it('a worker that stops during an outage saves once the nodes are back', async () => {
    const service = await withBacklog();
    service.clock.setTimeout(() => void service.workers[0]!.close(), 5_000);
    await loseNodesFor(service, 8_000);
    expect(await service.world.outcome(service.workers[0]!.stopped)).toBeNull();
    expect(service.stored.size).toBe(200);
  });

  it('a drain that the outage has interrupted loses nothing', async () => {
    const service = await withBacklog(2);
    await service.world.call('broker.drain', { id: 'w1' });
    await service.world.advance(500);
    await loseNodesFor(service, 6_000);
    await service.untilShares([0, 8]);
    expect(await service.countLost()).toBe(0);
  });

  it('a worker never saves a shard that another has had, even if the shard returns', async () => {
    const service = await KeyedService.start({ keys: 40, workers: 2 });
    const [{ world }, w1, w2] = [service, service.workers[0]!, service.workers[1]!];
    const own = service.keys.filter((key) => w1.owns('jobs', key) !== null);
    w1.process.stall();
    await world.until('the failover', () => w2.shards().length === 8);
    for (const key of own) service.stored.set(key, 7);
    w2.process.kill();
    await world.advance(20_000);
    w1.process.resume(true);
    await world.until('the return of the shards', () => w1.shards().length === 8);
    await world.advance(60_000);
    expect(new Set(own.map((key) => service.stored.get(key)))).toEqual(new Set([7]));
    expect(service.errors).toContainEqual(expect.stringContaining(`${own.length} keys, so state ${LOST}`));
  });

  it('a worker begins to save before its shards end', async () => {
    const service = await KeyedService.start({ keys: 100 });
    for (const { process } of service.world.nodes) process.kill();
    await service.world.until('the saves', () => service.stored.size === 100);
    expect(service.shares).toEqual([8]);
  });

  it.each([0, 300, 2_000])('the changes of a busy key are saved in time, if each takes %i ms', async (ms) => {
    const service = await KeyedService.start({ keys: 3 });
    const failures: unknown[] = [];
    const call = () => {
      service.add('k0', ms).catch((error) => failures.push(error));
      service.clock.setTimeout(call, 100);
    };
    call();
    await expectTimelySaves(service, 100);
    expect([failures, service.errors]).toEqual([[], []]);
  });

  it('a store that is away gets the changes when it returns, and the program hears of it once', async () => {
    const service = await KeyedService.start({ keys: 50 });
    service.trouble = (_, _key, call) => (call === 'save' ? 'refuses' : null);
    await service.world.advance(45_000);
    expect((await service.check('workers'))?.detail).toContain('w1 cannot save 50 keys (no database)');
    expect(service.errors).toEqual([expect.stringContaining('which stays loaded: no database')]);
    expect(await service.world.outcome(service.add('k0'))).toBe(2);
    service.trouble = () => null;
    await service.world.advance(3_000);
    expect([await service.check('workers'), service.stored]).toEqual([undefined, service.acknowledged]);
  });

  it('a save that hangs is repeated', async () => {
    const service = await KeyedService.start({ keys: 1 });
    service.trouble = () => (service.failures === 0 ? 'hangs' : null);
    await service.world.advance(75_000);
    expect([service.abortedCalls, service.stored.get('k0')]).toEqual([1, 1]);
  });
});

describe('a value that a socket holds', () => {
  it('is saved in time, and stays loaded', async () => {
    const service = await KeyedService.start({ keys: 1 });
    hold(service, 'k0');
    service.callEvery(500);
    await expectTimelySaves(service, 100);
    expect([service.loads, service.errors]).toEqual([['k0'], []]);
  });

  it('keeps no call waiting for its saves', async () => {
    const service = await KeyedService.start({ keys: 2 });
    for (const key of service.keys) hold(service, key);
    for (let calls = 0; calls < 200; calls++) {
      const late = sleep(service.clock, 100).then(() => 'late');
      expect(await service.world.outcome(Promise.race([service.add('k0'), late]))).toBe(calls + 2);
      await service.world.advance(500);
    }
    expect(service.errors).toEqual([]);
  });
});

it('save is called only after a use, and before unload frees the value', async () => {
  const calls: string[] = [];
  const more = { save: () => calls.push('save'), unload: () => calls.push('unload') };
  const service = await KeyedService.start({ keys: 1, more });
  await service.world.advance(70_000);
  expect(calls.splice(0)).toEqual(['save', 'unload']);
  await service.world.outcome(service.add('k0'));
  await service.world.outcome(service.workers[0]!.close());
  expect(calls).toEqual(['save', 'unload']);
});

it('a hand-over waits for a save that is open, and then saves what has changed since', async () => {
  const service = await KeyedService.start({ keys: 1 });
  service.queryMs = 2_000;
  await service.world.until('a save', () => service.mostSavesAtOnce === 1);
  await service.world.outcome(service.add('k0'));
  expect([await service.countLost(), service.mostSavesAtOnce]).toEqual([0, 1]);
});

it('a change that a request makes after its use is saved too', async () => {
  const service = await KeyedService.start({ keys: 1 });
  const worker = service.workers[0]!;
  const add = () =>
    worker.run('jobs', 'k0', async ({ state }) => {
      const counter = await state.use('k0', (value) => value);
      await sleep(service.clock, 250);
      counter.count++;
    });
  const calls = Array.from({ length: 600 }, (_, n) => sleep(service.clock, 100 * n).then(add));
  await service.world.outcome(Promise.all(calls), 120_000);
  expect(service.loads).toEqual(['k0']);
  await service.world.outcome(worker.close());
  expect(service.stored.get('k0')).toBe(601);
});

it('a held value is saved again after its move was called off', async () => {
  const service = await KeyedService.start({ keys: 1, workers: 2 });
  const owner = service.workers.find((worker) => worker.owns('jobs', 'k0') !== null)!;
  const id = `w${service.workers.indexOf(owner) + 1}`;
  service.trouble = () => 'refuses';
  await service.world.call('broker.drain', { id });
  await service.world.advance(15_000);
  await service.world.call('broker.undrain', { id });
  owner.run('jobs', 'k0', ({ state }) => state.use('k0', () => new Promise(() => {}))).catch(() => {});
  await service.world.advance(1_000);
  service.trouble = () => null;
  await service.world.advance(26_000);
  expect(service.stored.get('k0')).toBe(1);
});

it('a kept value that its signal has freed is saved, and never served', async () => {
  const load = (_key: string, { signal }: { signal: AbortSignal }) => {
    signal.addEventListener('abort', () => {});
    return { count: 0 };
  };
  const service = await KeyedService.start({ keys: 1, more: { load } });
  service.trouble = () => 'refuses';
  await loseNodesFor(service, 6_000);
  await service.world.advance(20_000);
  await expect(service.world.outcome(service.add('k0'))).rejects.toMatchObject({ code: 'deadline_exceeded' });
  service.trouble = () => null;
  expect(await service.countLost()).toBe(0);
});
