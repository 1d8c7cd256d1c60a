// A save sees a value between two changes, and no call waits long for that.
import { expect, it } from 'vitest';
import { stateByKey, type KeyedState, type WorkerOptions } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

type Account = { taken: number; given: number };

async function startBank(more: Partial<WorkerOptions<string, KeyedState<Account>>> = {}) {
  const world = await ServiceWorld.start();
  const { clock } = world.process('store');
  const seen = {
    halves: 0,
    savedAtMs: [clock.now()],
    longestWaitMs: 0,
    stored: 0,
    isWhole: true,
    answered: 0,
  };
  const errors: string[] = [];
  const keyed = stateByKey<Account>({
    clock,
    load: () => ({ taken: 0, given: 0 }),
    save(key, { taken, given }) {
      if (taken !== given) seen.halves++;
      if (key === 'a') seen.savedAtMs.push(clock.now());
      if (key === 'a') Object.assign(seen, { stored: given, isWhole: taken === given });
    },
  });
  const resources = { jobs: { shards: 1 } };
  const [worker] = await world.workers<['w1'], KeyedState<Account>>(['w1'], {
    resources,
    onError: ({ message }) => void errors.push(message),
    ...keyed,
    ...more,
  });
  const use = (key: string, work: (account: Account) => unknown) => {
    const askedAtMs = clock.now();
    return worker.run('jobs', key, ({ state }) =>
      state.use(key, (account) => {
        seen.longestWaitMs = Math.max(seen.longestWaitMs, clock.now() - askedAtMs);
        return work(account);
      }),
    );
  };
  const transfer = (key: string, between: () => unknown) =>
    use(key, async (account) => {
      account.taken++;
      await between();
      account.given++;
    });
  /** Begins the work again and again for 100 s, and returns the longest time without a save of `a`. */
  const repeat = async (everyMs: number, work: () => Promise<unknown>) => {
    for (let atMs = 0; atMs < 100_000; atMs += everyMs) clock.setTimeout(() => void work(), atMs);
    await world.advance(100_000);
    const times = [...seen.savedAtMs, clock.now()];
    return Math.max(...times.slice(1).map((atMs, n) => atMs - times[n]!));
  };
  /** Keeps `a` busy with transfers of this length, and with quick ones between them. */
  const keepBusy = (workMs: number) => {
    for (const between of [() => sleep(clock, workMs), () => {}])
      transfer('a', between).then(
        () => seen.answered++,
        () => {},
      );
    clock.setTimeout(() => keepBusy(workMs), 100);
  };
  return { world, clock, seen, errors, worker, use, transfer, repeat, keepBusy };
}

it.each([
  { everyMs: 60, workMs: 50, mostWaitMs: 0 },
  { everyMs: 20, workMs: 50, mostWaitMs: 50 },
  { everyMs: 100, workMs: 2_500, mostWaitMs: 2_500 },
])('no save runs inside an await of a call: %o', async ({ everyMs, workMs, mostWaitMs }) => {
  const { clock, seen, transfer, repeat } = await startBank();
  expect(await repeat(everyMs, () => transfer('a', () => sleep(clock, workMs)))).toBeLessThan(31_000);
  expect(seen.halves).toBe(0);
  expect(seen.longestWaitMs).toBeLessThanOrEqual(mostWaitMs);
});

it.each(['a', 'b'])('a call of the key %s that is nested in another does not wait for it', async (inner) => {
  const { clock, seen, use, transfer, repeat } = await startBank();
  const nested = (outer: string, key: string) =>
    transfer(outer, () => sleep(clock, 50).then(() => use(key, () => sleep(clock, 10))));
  expect(await repeat(20, () => Promise.all([nested('a', inner), nested(inner, 'a')]))).toBeLessThan(31_000);
  expect(seen.halves).toBe(0);
  expect(seen.longestWaitMs).toBeLessThan(200);
});

it('a room that sockets join all the time is saved in time, and its messages hardly wait', async () => {
  const { clock, seen, use, transfer, repeat } = await startBank();
  const join = () => use('a', () => new Promise(() => {}));
  expect(await repeat(500, () => Promise.race([join(), transfer('a', () => sleep(clock, 50))]))).toBeLessThan(
    31_000,
  );
  expect(seen.halves).toBe(0);
  expect(seen.longestWaitMs).toBeLessThanOrEqual(300);
});

it.each([400, 1_200, 2_000, 60_000])(
  'a worker that is cut off stores all that it has answered, if calls of %i ms overlap',
  async (workMs) => {
    const { world, seen, errors, worker, keepBusy } = await startBank();
    keepBusy(workMs);
    await world.advance(5_000);
    for (const { process } of world.nodes) process.stall();
    await world.advance(10_000);
    await world.outcome(worker.close());
    expect(seen.answered).toBeGreaterThan(50);
    expect(seen.stored).toBeGreaterThanOrEqual(seen.answered);
    expect(errors.filter((error) => error.includes('may be lost'))).toEqual([]);
  },
);

it.each([
  { workMs: 400, returns: false },
  { workMs: 2_000, returns: true },
])('half a change from the last save of a lease is replaced if possible: %o', async ({ workMs, returns }) => {
  const { world, clock, seen, transfer } = await startBank();
  for (let atMs = 0; atMs < 10_000; atMs += 100)
    clock.setTimeout(() => void transfer('a', () => sleep(clock, workMs)).catch(() => {}), atMs);
  await world.advance(5_000);
  for (const { process } of world.nodes) process.stall();
  await world.advance(10_000);
  if (returns) for (const { process } of world.nodes) process.resume(true);
  await world.advance(10_000);
  expect({ hadHalf: seen.halves > 0, isWhole: seen.isWhole }).toEqual({ hadHalf: true, isWhole: true });
});

it.each([0, 250, 500, 750])(
  'a worker that is cut off stores no half of a change if its calls follow each other, after %i ms',
  async (offsetMs) => {
    const { world, clock, seen, transfer } = await startBank();
    const next = () =>
      void transfer('a', () => sleep(clock, 1_000))
        .then(() => seen.answered++)
        .catch(() => {})
        .finally(() => clock.setTimeout(next, 50));
    next();
    await world.advance(5_000 + offsetMs);
    for (const { process } of world.nodes) process.stall();
    await world.advance(10_000);
    expect({ halves: seen.halves, lost: Math.max(0, seen.answered - seen.stored) }).toEqual({
      halves: 0,
      lost: 0,
    });
  },
);

it('a worker that is cut off stores the changes of calls that have answered and go on', async () => {
  const { world, clock, seen, use } = await startBank();
  for (let atMs = 0; atMs < 10_000; atMs += 100)
    clock.setTimeout(() => {
      use('a', (account) => {
        seen.answered = account.given = ++account.taken;
        return sleep(clock, 60_000);
      }).catch(() => {});
    }, atMs);
  for (const { process } of world.nodes) process.stall();
  await world.advance(10_000);
  expect([seen.answered > 10, seen.stored]).toEqual([true, seen.answered]);
});

it('a worker that is cut off stores its keys although onShard is slow to return', async () => {
  const { world, seen, keepBusy } = await startBank({ onShard: () => new Promise(() => {}) });
  keepBusy(2_000);
  await world.advance(5_000);
  for (const { process } of world.nodes) process.stall();
  await world.advance(10_000);
  expect(seen.stored).toBeGreaterThanOrEqual(seen.answered);
});

it.each([
  { inner: 'a', outageMs: 2_800 },
  { inner: 'b', outageMs: 2_800 },
  { inner: 'a', outageMs: 10_000 },
])('a nested call does not wait while the lease is in danger: %o', async ({ inner, outageMs }) => {
  const { world, clock, seen, worker } = await startBank();
  // A second `run` would be refused once the shard begins to end.
  const nested = (outer: string, key: string) =>
    worker
      .run('jobs', outer, ({ state }) =>
        state.use(outer, async (account) => {
          account.taken++;
          await sleep(clock, 50);
          const askedAtMs = clock.now();
          await state.use(key, () => sleep(clock, 10));
          seen.longestWaitMs = Math.max(seen.longestWaitMs, clock.now() - askedAtMs);
          account.given++;
        }),
      )
      .catch(() => {});
  for (let atMs = 0; atMs < 8_000; atMs += 20)
    clock.setTimeout(() => void Promise.all([nested('a', inner), nested(inner, 'a')]), atMs);
  await world.advance(5_000);
  for (const { process } of world.nodes) process.stall();
  await world.advance(outageMs);
  expect(seen.stored).toBeGreaterThan(250);
  for (const { process } of world.nodes) process.resume(true);
  await world.advance(5_000);
  expect(seen.halves).toBe(0);
  expect(seen.longestWaitMs).toBeLessThan(200);
});

it('unload without save is refused, with what to write', () => {
  expect(() => stateByKey({ load: () => 0, unload() {} })).toThrow(
    /add save\(\) \{\}.*do not add to what is stored/,
  );
});
