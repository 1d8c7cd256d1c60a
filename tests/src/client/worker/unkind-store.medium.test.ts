// The rules of a key's calls, against a store that ignores signals, queues, and applies writes late.
import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, it } from 'vitest';
import { Referee } from '../../../../sim/stores/referee.ts';
import { Store, type Fate } from '../../../../sim/stores/store.ts';
import { SimRandom } from '../../../../sim/world/random.ts';
import { stateByKey } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { scaled } from '../../../support/scale.ts';
import { VirtualWorld } from '../../../support/worlds/virtual-world.ts';

const GIVEN_UP_MS = 45_000;
const TROUBLE_MS = 120_000;
const SHARD = { resource: 'jobs', shard: 0, epoch: 1, sure: true, signal: new AbortController().signal };
const seeds = (count: number) => Array.from({ length: scaled(count) }, (_, n) => n + 1);

interface Scene {
  pool: number;
  heedsSignals: boolean;
  fateOf: (key: string) => Fate;
  /** Whether the store is fenced by the epoch alone, as programs of earlier releases have it. */
  knowsOnlyEpochs?: boolean;
  more?: { loadMs?: number | undefined; idleMs?: number; maxKeys?: number };
}

/** One shard whose changes reach the store only in `save`. Each request runs as the tenant of its key. */
function startShard({ fateOf, knowsOnlyEpochs, more, ...traits }: Scene) {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  const [store, referee] = [new Store(traits), new Referee(clock, GIVEN_UP_MS)];
  const [pool, tenant] = [store.connect(clock, fateOf), new AsyncLocalStorage<string>()];
  const seen = { loads: 0, foreign: [] as string[], acknowledged: [] as [string, number][] };
  const claimOf = (call: { epoch: number; sequence: number; signal: AbortSignal }) =>
    knowsOnlyEpochs ? { ...call, sequence: 0 } : call;
  const { onActivate, onDeactivate } = stateByKey({
    ...{ clock, onError: () => {}, ...more },
    load: (key, call) => (seen.loads++, referee.call('load', key, 1, () => pool.load(key, claimOf(call)))),
    save(key, changes, call) {
      if (tenant.getStore() !== undefined) seen.foreign.push(key);
      return referee.call('save', key, 1, () => pool.save(key, claimOf(call), changes));
    },
    unload(key) {
      if (tenant.getStore() !== undefined) seen.foreign.push(key);
      return referee.call('unload', key, 1, async () => {});
    },
  });
  const state = onActivate(SHARD);
  let changes = 0;
  /** Resolves with whether the change was acknowledged. */
  const change = (key: string, workMs = 0) => {
    const id = changes++;
    const work = (value: Set<number>) =>
      referee.call('use', key, 1, () => sleep(clock, workMs).then(() => value.add(id)));
    return tenant
      .run(key, () => state.use(key, work))
      .then(
        () => seen.acknowledged.push([key, id]) > 0,
        () => false,
      );
  };
  const close = async () => {
    await world.outcome(onDeactivate!({ ...SHARD, state, signal: new AbortController().signal }), 600_000);
    await world.advance(TROUBLE_MS);
    const lost = seen.acknowledged.filter(([key, id]) => !store.has(key, id));
    return { lost, collisions: referee.collisions, foreign: seen.foreign };
  };
  return { world, clock, store, seen, change, close };
}

it.each(seeds(30))('a backlog of loads takes as long as the store needs, seed %i', async (seed) => {
  const random = new SimRandom(seed);
  const [keys, ms] = [300 + random.below(1_200), random.between(200, 600)];
  const { world, clock, seen, change } = startShard({
    ...{ pool: 10, heedsSignals: false, fateOf: () => ({ ms, end: 'answers' }) },
    more: { loadMs: [undefined, 1_000, 10_000][seed % 3], idleMs: 600_000 },
  });
  const callers = Array.from({ length: keys }, async (_, n) => {
    while (!(await change(`k${n}`))) await sleep(clock, 1_000);
  });
  await world.outcome(Promise.all(callers), (keys * ms) / 10 + 2_000);
  expect(seen.loads).toBe(keys);
});

it.each(seeds(200))('calls of a key never collide, and no change is lost, seed %i', async (seed) => {
  const random = new SimRandom(seed);
  const knowsOnlyEpochs = seed % 2 === 1;
  const longMs = () => random.between(5_000, knowsOnlyEpochs ? 40_000 : 100_000);
  const troubles: (() => Fate)[] = [
    () => ({ ms: 5, end: 'refuses' }),
    () => ({ ms: 5, end: 'hangs' }),
    () => ({ ms: longMs(), end: 'answers' }),
    // No worker can keep a write from landing after its driver has thrown. Only the sequence stops that.
    ...(knowsOnlyEpochs ? [] : [(): Fate => ({ ms: longMs(), end: 'timesOut' })]),
  ];
  let troubled = random.pick([0.02, 0.1, 0.4]);
  const { world, clock, seen, change, close } = startShard({
    ...{ knowsOnlyEpochs, pool: knowsOnlyEpochs ? 1_000 : 10, heedsSignals: random.chance(0.3) },
    fateOf: () => (random.chance(troubled) ? random.pick(troubles)() : { ms: 20, end: 'answers' }),
    more: { idleMs: random.pick([300, 3_000, 60_000]), maxKeys: random.pick([6, 100]) },
  });
  const keys = Array.from({ length: 10 }, (_, n) => `k${n}`);
  for (let n = 0; n < 400; n++)
    clock.setTimeout(() => void change(random.pick(keys), random.below(500)), random.below(TROUBLE_MS));
  await world.advance(TROUBLE_MS);
  troubled = 0;
  // A call that hangs is given up after at most as long as the trouble has lasted, and one more wait.
  await world.advance(TROUBLE_MS + 2 * GIVEN_UP_MS);
  for (const key of keys) expect(await world.outcome(change(key), 1_000)).toBe(true);
  expect(seen.acknowledged.length).toBeGreaterThan(keys.length);
  expect(await close()).toEqual({ lost: [], collisions: [], foreign: [] });
});

it('a store that hangs for an hour gets seven loads of a key that is asked for all the time', async () => {
  const { world, seen, change } = startShard({
    ...{ pool: 10, heedsSignals: false, fateOf: () => ({ ms: 5, end: 'hangs' }) },
  });
  for (let second = 0; second < 3_600; second += 15) {
    void change('k');
    await world.advance(15_000);
  }
  expect(seen.loads).toBe(7);
});

it.each([65_000, 400_000])(
  'under loadMs, the wait after a store has hung for %i ms does not grow',
  async (hangMs) => {
    let end: Fate['end'] = 'hangs';
    const { world, clock, change } = startShard({
      ...{ pool: 1_000, heedsSignals: false, fateOf: () => ({ ms: 5, end }) },
      more: { loadMs: 10_000 },
    });
    clock.setTimeout(() => (end = 'answers'), hangMs);
    const caller = async () => {
      while (!(await change('k'))) await sleep(clock, 100);
    };
    const beganAtMs = clock.now();
    await world.outcome(caller(), 3 * hangMs);
    expect(clock.now() - beganAtMs - hangMs).toBeLessThan(21_000);
  },
);

it('an explicit loadMs fails the caller and aborts the signal, and the late value is used', async () => {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  const signals: AbortSignal[] = [];
  const state = stateByKey({
    ...{ clock, loadMs: 1_000 },
    load: (_key, { signal }) => sleep(clock, 1_800).then(() => signals.push(signal)),
  }).onActivate(SHARD);
  const use = () => world.outcome(state.use('k', (value) => value).catch(({ code }) => code));
  expect([await use(), await use()]).toEqual(['deadline_exceeded', 1]);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
});

it('a late value that its signal has freed is not used, and the next one is', async () => {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  const state = stateByKey({
    ...{ clock, loadMs: 1_000 },
    load(_key, { signal }) {
      const value = { isFreed: false };
      signal.addEventListener('abort', () => (value.isFreed = true));
      return sleep(clock, 1_500).then(() => value);
    },
  }).onActivate(SHARD);
  const use = () => world.outcome(state.use('k', ({ isFreed }) => isFreed).catch(() => 'late'));
  expect([await use(), await use(), await use()]).toEqual(['late', 'late', false]);
});

it('a long hang under loadMs does not put off the repetition of a later load that hangs', async () => {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  const lockEnds = sleep(clock, 30_000);
  let [isLocked, loadsSince] = [true, 0];
  void lockEnds.then(() => (isLocked = false));
  const state = stateByKey({
    ...{ clock, loadMs: 1_000 },
    load(_key, { signal }) {
      signal.addEventListener('abort', () => {});
      if (isLocked) return lockEnds;
      return ++loadsSince === 1 ? new Promise<void>(() => {}) : Promise.resolve();
    },
  }).onActivate(SHARD);
  const caller = async () => {
    while (!(await state.use('k', () => true).catch(() => false))) await sleep(clock, 100);
  };
  await world.outcome(caller(), 40_000);
  expect(loadsSince).toBe(2);
});

it('a late value that fails on its aborted signal is unloaded, and loaded again', async () => {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  let unloads = 0;
  const state = stateByKey({
    ...{ clock, loadMs: 1_000, save() {}, unload: () => void unloads++ },
    load: (_key, { signal }) => sleep(clock, unloads === 0 ? 1_500 : 1).then(() => signal),
  }).onActivate(SHARD);
  const use = () =>
    world.outcome(state.use('k', (signal) => signal.throwIfAborted()).catch(({ name }) => name));
  expect([await use(), await use(), await use(), unloads]).toEqual([
    'EvenkeelError',
    'AbortError',
    undefined,
    1,
  ]);
  await world.outcome(state.use('k', () => AbortSignal.abort().throwIfAborted()).catch(() => {}));
  expect([await use(), unloads]).toEqual([undefined, 1]);
});

it('keys whose saves hang do not keep the others from being saved', async () => {
  let isIdle = false;
  const { world, store, seen, change } = startShard({
    ...{ pool: 10, heedsSignals: false, more: { idleMs: 1_000 } },
    fateOf: (key) => ({ ms: 5, end: isIdle && key.startsWith('down') ? 'hangs' : 'answers' }),
  });
  await world.outcome(
    Promise.all(Array.from({ length: 400 }, (_, n) => change(n % 4 ? `k${n}` : `down${n}`))),
  );
  isIdle = true;
  await world.advance(8_000);
  expect(seen.acknowledged.filter(([key, id]) => store.has(key, id))).toHaveLength(300);
});

it('a store that hangs for all does not get the saves of all idle keys', async () => {
  let saves = -1;
  const { world, change } = startShard({
    ...{ pool: 10, heedsSignals: false, more: { idleMs: 5_000 } },
    fateOf: () => ({ ms: 1, end: saves >= 0 && saves++ > 0 ? 'hangs' : 'answers' }),
  });
  await world.outcome(Promise.all(Array.from({ length: 2_000 }, (_, n) => change(`k${n}`))));
  saves = 0;
  await world.advance(35_000);
  expect(saves).toBeLessThan(160);
});

it('a load that was given up still serves its key, also if that has been idle meanwhile', async () => {
  const { world, seen, change } = startShard({
    ...{ pool: 10, heedsSignals: false, more: { idleMs: 2_000 } },
    fateOf: () => ({ ms: 50_000, end: 'answers' }),
  });
  expect(await world.outcome(change('k'))).toBe(false);
  await world.advance(5_500);
  expect([await world.outcome(change('k'), 100), seen.loads]).toEqual([true, 1]);
});
