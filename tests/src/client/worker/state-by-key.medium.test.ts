import { expect, it } from 'vitest';
import { stateByKey, type StateByKeyOptions } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

/** Counts that reach the store only in `save`. A load and a save each take 100 ms. */
async function counters(more: Partial<StateByKeyOptions<{ count: number }>> = {}, shards = 1) {
  const world = await ServiceWorld.start();
  const { clock, random } = world.process('store');
  const store = {
    counts: new Map<string, number>(),
    failing: new Set<string>(),
    epochs: [] as number[],
    loaded: 0,
    most: 0,
  };
  const errors: string[] = [];
  const query = async (key: string) => {
    await sleep(clock, 100);
    if (store.failing.has(key)) throw new Error('no database');
  };
  const [worker] = await world.workers(['w1'], {
    resources: { jobs: { shards } },
    ...stateByKey({
      clock,
      idleMs: 1_000,
      async load(key, { epoch }) {
        const count = store.counts.get(key) ?? 0;
        await query(key);
        store.epochs.push(epoch);
        store.most = Math.max(store.most, ++store.loaded);
        return { count };
      },
      async save(key, { count }) {
        await query(key);
        store.counts.set(key, count);
      },
      unload: () => store.loaded--,
      onError: ({ message }) => errors.push(message),
      ...more,
    }),
  });
  const add = (key: string, ms = 0) =>
    worker.run('jobs', key, ({ state }) =>
      state.use(key, (value) => sleep(clock, ms).then(() => ++value.count)),
    );
  return { world, clock, random, worker, store, errors, add };
}

it('loads a key once with the epoch, keeps it while it is used, and unloads it when it is idle', async () => {
  const { world, worker, store, add } = await counters();
  expect(await world.outcome(Promise.all([add('a'), add('a', 3_000)]))).toEqual([1, 2]);
  expect([store.epochs, store.loaded]).toEqual([[worker.shards()[0]!.epoch], 1]);
  await world.advance(1_200);
  expect([store.counts.get('a'), store.loaded]).toEqual([2, 0]);
});

it('tries a failed load again, and keeps a value whose unload fails', async () => {
  const { world, store, errors, add } = await counters({ maxKeys: 1 });
  store.failing.add('a');
  await expect(world.outcome(add('a'))).rejects.toThrow('no database');
  store.failing.clear();
  await world.outcome(add('a'));
  store.failing.add('a');
  await expect(world.outcome(add('b'))).rejects.toMatchObject({ code: 'overloaded' });
  expect([await world.outcome(add('a')), errors]).toEqual([2, [expect.stringContaining('stays loaded')]]);
});

it('saves the other keys of a leaving shard if one fails, and refuses later use', async () => {
  const { world, worker, store, add } = await counters();
  await world.outcome(Promise.all([add('a'), add('b')]));
  const state = await worker.run('jobs', 'a', (shard) => shard.state);
  store.failing.add('a');
  await world.outcome(worker.close());
  expect([[...store.counts], (await worker.stopped)?.message]).toEqual([
    [['b', 1]],
    expect.stringContaining('state may be lost'),
  ]);
  await expect(state.use('b', () => 1)).rejects.toMatchObject({ code: 'unavailable' });
});

it('loses no count while keys of several shards compete for room, expire and are reloaded', async () => {
  const { world, clock, random, worker, store, add } = await counters({ maxKeys: 5, idleMs: 150 }, 4);
  const acknowledged = new Map<string, number>();
  const refusals = new Set<string>();
  const calls = Array.from({ length: 600 }, async (_, n) => {
    const key = `key-${random.below(12)}`;
    await sleep(clock, random.between(0, 20_000));
    if (n % 50 === 0) return worker.run('jobs', key, ({ reload }) => reload()).catch(() => {});
    return add(key, random.between(0, 100)).then(
      () => acknowledged.set(key, (acknowledged.get(key) ?? 0) + 1),
      ({ code }) => refusals.add(code),
    );
  });
  await world.outcome(Promise.all(calls));
  await world.outcome(worker.close());
  expect([store.counts, store.loaded, store.most]).toEqual([acknowledged, 0, 5]);
  expect(refusals).toEqual(new Set(['overloaded']));
});

it('saves no idle key after a pause beyond the lease, until it has a new lease', async () => {
  const { world, worker, store, add } = await counters({ idleMs: 8_000 });
  await world.outcome(add('a'));
  // The timers of the values run first.
  worker.process.stall();
  await world.advance(9_000);
  for (const { process } of world.nodes) process.stall();
  worker.process.resume(true);
  await world.advance(1_000);
  expect(store.counts.size).toBe(0);
  for (const { process } of world.nodes) process.resume(true);
  await world.advance(10_000);
  expect([...store.counts]).toEqual([['a', 1]]);
});

it('makes room with the idle keys of a shard that waits for a slow request', async () => {
  const { world, clock, worker, add } = await counters({ maxKeys: 1 }, 8);
  const other = ['b', 'c', 'd'].find((key) => worker.owns('jobs', key) !== worker.owns('jobs', 'a'))!;
  await world.outcome(add('a'));
  void worker.run('jobs', 'a', ({ reload }) => (reload(), sleep(clock, 3_000)));
  expect(await world.outcome(add(other))).toBe(1);
});

it('refuses a key of another shard', async () => {
  const { worker } = await counters({}, 8);
  const other = ['b', 'c', 'd'].find((key) => worker.owns('jobs', key) !== worker.owns('jobs', 'a'))!;
  await expect(worker.run('jobs', 'a', ({ state }) => state.use(other, () => 1))).rejects.toThrow(
    'another shard',
  );
});

it("aborts a value's signal when it is unloaded, and saves for a program that has replaced the shard's signal", async () => {
  const log: string[] = [];
  const { onActivate, onDeactivate } = stateByKey({
    maxKeys: 1,
    load: (key, { signal }) => signal.addEventListener('abort', () => log.push(`frees ${key}`)),
    save: (key) => log.push(`saves ${key}`),
  });
  const [leaving, saving] = [new AbortController(), new AbortController()];
  const shard = { resource: 'jobs', shard: 0, epoch: 1, sure: true };
  const state = onActivate({ ...shard, signal: leaving.signal });
  for (const key of ['a', 'b']) await state.use(key, () => {});
  leaving.abort();
  await onDeactivate!({ ...shard, state, signal: saving.signal });
  saving.abort();
  expect(log).toEqual(['saves a', 'frees a', 'saves b', 'frees b']);
});
