// One value that cannot be saved costs only itself, and a release that cannot save does not roll out.
import { describe, expect, it } from 'vitest';
import { shardOf } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { runCli } from '../../../support/worlds/cli.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

const LONG_IDLE = { idleMs: 600_000 };

/** Uses each key twice a second while `work` runs, and returns the longest time for which one was not served. */
async function longestGapMs(service: KeyedService, keys: string[], work: Promise<unknown>) {
  const { clock, world } = service;
  const running = new AbortController();
  let longestMs = 0;
  void work.then(() => running.abort());
  const callers = keys.map(async (key) => {
    for (let lastMs = clock.now(); !running.signal.aborted; await sleep(clock, 500)) {
      const isServed = await service.add(key).then(Boolean, () => false);
      longestMs = Math.max(longestMs, clock.now() - lastMs);
      if (isServed) lastMs = clock.now();
    }
  });
  await world.outcome(Promise.all(callers), 120_000);
  return longestMs;
}

const ownerOf = ({ workers }: KeyedService, key: string) => workers.find((each) => each.owns('jobs', key))!;

/** Keeps a key in use whenever this worker serves it, as a socket does whose client connects again. */
async function hold({ clock }: KeyedService, worker: KeyedService['workers'][number], key: string) {
  for (; worker.state !== 'stopped'; await sleep(clock, 200))
    await worker
      .run('jobs', key, ({ state, leaving }) =>
        state.use(
          key,
          () => new Promise((end) => (leaving.aborted ? end(0) : leaving.addEventListener('abort', end))),
        ),
      )
      .catch(() => {});
}

describe('a worker that stops', () => {
  it.each([6_000, 12_000])(
    'saves its rooms after an outage of %i ms, and does not serve them again',
    async (awayMs) => {
      const service = await KeyedService.start({
        keys: 600,
        workers: 2,
        shards: 32,
        pool: 10,
        more: LONG_IDLE,
      });
      const [{ clock }, old] = [service, service.workers[0]!];
      for (const key of service.keys) if (old.owns('jobs', key)) void hold(service, old, key);
      const backAtMs = clock.now() + awayMs;
      service.trouble = () => (clock.now() < backAtMs ? 'refuses' : null);
      service.extraMs = () => (clock.now() < backAtMs ? 0 : 400);
      await service.world.outcome(old.close());
      expect([await old.stopped, clock.now() - backAtMs < 15_000]).toEqual([null, true]);
    },
  );

  it('saves the other tenants while the saves of one are refused', async () => {
    const service = await KeyedService.start({ keys: 400, workers: 2, more: LONG_IDLE });
    const old = service.workers[0]!;
    const isDown = (key: string) => Number(key.slice(1)) % 3 === 0;
    service.trouble = (worker, key) => (worker === old.id && isDown(key) ? 'refuses' : null);
    const own = service.keys.filter((key) => old.owns('jobs', key));
    await longestGapMs(
      service,
      own.filter((key) => !isDown(key)),
      old.close(),
    );
    expect(await service.countLost()).toBe(own.filter(isDown).length);
  });

  it.each(['refuses', 'hangs'] as const)(
    'holds up only the shard of a key whose save %s, and names that key',
    async (effect) => {
      const service = await KeyedService.start({ keys: 100, workers: 2, more: LONG_IDLE });
      const old = ownerOf(service, 'k0');
      service.trouble = (_, key, call) => (key === 'k0' && call === 'save' ? effect : null);
      const others = service.keys.filter((key) => shardOf(key, 8) !== shardOf('k0', 8));
      expect(await longestGapMs(service, others, old.close())).toBeLessThan(1_500);
      expect(await old.stopped).toMatchObject({
        message: expect.stringContaining('the key is "k0"'),
        data: { unsaved: [{ names: ['k0'] }] },
      });
      expect(await service.countLost()).toBe(1);
    },
  );

  it.each([
    ['all of its few keys', 6, () => true],
    ['one key', 100, (key: string) => key === 'k0'],
  ])('takes no further change if it cannot save %s', async (_, keys, fails) => {
    const service = await KeyedService.start({ keys, workers: 2, more: LONG_IDLE });
    const old = ownerOf(service, 'k0');
    const doomed = service.keys.filter((key) => old.owns('jobs', key) && fails(key));
    service.trouble = (worker, key, call) =>
      worker === old.id && call === 'save' && fails(key) ? 'refuses' : null;
    const closed = old.close();
    await service.world.advance(1_000);
    const fresh = Array.from({ length: 8 }, (_unused, n) => `new-${n}`);
    await longestGapMs(service, [...doomed, ...fresh], closed);
    expect(await service.countLost()).toBe(doomed.length);
  });

  it('hands a key over once its save has ceased to fail', async () => {
    const service = await KeyedService.start({ keys: 100, workers: 2, more: LONG_IDLE });
    const [old, backAtMs] = [ownerOf(service, 'k0'), service.clock.now() + 7_000];
    service.trouble = (_, key) => (key === 'k0' && service.clock.now() < backAtMs ? 'refuses' : null);
    expect(await longestGapMs(service, ['k0'], old.close())).toBeLessThan(9_000);
    expect(await service.countLost()).toBe(0);
  });

  it('lets work that holds an unsaved value use it again', async () => {
    const service = await KeyedService.start({ keys: 1, shards: 1, more: { idleMs: 1_000 } });
    const old = service.workers[0]!;
    service.trouble = () => 'refuses';
    await service.world.advance(5_000);
    const used = old.run('jobs', 'k0', ({ state }) =>
      state.use('k0', () => sleep(service.clock, 1_000).then(() => state.use('k0', ({ count }) => count))),
    );
    await service.world.advance(100);
    void old.close();
    expect(await service.world.outcome(used)).toBe(1);
  });

  it('waits only once for requests that do not end', async () => {
    const service = await KeyedService.start({ keys: 2_000, workers: 2, shards: 32, more: LONG_IDLE });
    const [{ clock }, old] = [service, service.workers[0]!];
    for (const key of service.keys.slice(0, 300))
      void old.run('jobs', key, () => sleep(clock, 60_000)).catch(() => {});
    const beganAtMs = clock.now();
    await service.world.outcome(old.close());
    expect(clock.now() - beganAtMs).toBeLessThan(7_500);
    expect(await service.countLost()).toBe(0);
  });

  it('repeats a save that hangs before its time is over', async () => {
    const service = await KeyedService.start({ keys: 100, workers: 2, more: LONG_IDLE });
    const old = ownerOf(service, 'k0');
    service.trouble = (_, key) => (key === 'k0' && service.failures === 0 ? 'hangs' : null);
    await service.world.outcome(old.close());
    expect([await old.stopped, await service.countLost()]).toEqual([null, 0]);
  });

  it('aborts the saves that hang, since their repetitions may need their connections', async () => {
    const service = await KeyedService.start({ keys: 100, workers: 2, more: LONG_IDLE });
    const old = service.workers[0]!;
    service.trouble = () => (service.abortedCalls === 0 ? 'hangs' : null);
    await service.world.outcome(old.close());
    expect([await old.stopped, await service.countLost()]).toEqual([null, 0]);
  });

  it.each([
    ['is as slow as one that has succeeded', [14_000, 27_000, 27_000]],
    ['hangs behind a slow one', [14_000, 900_000, 1]],
  ])('loses no save that %s', async (_, lengths) => {
    const saved = new Set<string>();
    let calls = 0;
    const save = async (key: string, _value: unknown, { signal }: { signal: AbortSignal }) => {
      await sleep(service.clock, lengths[calls++]!);
      signal.throwIfAborted();
      saved.add(key);
    };
    const service = await KeyedService.start({ keys: 2, shards: 1, more: { ...LONG_IDLE, save } });
    await service.world.outcome(service.workers[0]!.close());
    expect([calls, saved.size]).toEqual([3, 2]);
  });

  it('loses no change of a key that is in demand, and whose save takes 20 s', async () => {
    const service = await KeyedService.start({ keys: 1, workers: 2, more: LONG_IDLE });
    const old = ownerOf(service, 'k0');
    service.extraMs = (worker, call) => (worker === old.id && call === 'save' ? 20_000 : 0);
    await longestGapMs(service, ['k0'], old.close());
    expect([await old.stopped, await service.countLost()]).toEqual([null, 0]);
  });

  it('serves its shards for the first second of its saves, and takes hardly longer than those', async () => {
    const service = await KeyedService.start({
      keys: 1_600,
      workers: 2,
      shards: 64,
      pool: 10,
      more: LONG_IDLE,
    });
    const old = service.workers[0]!;
    const asked = old.shards().map(({ shard }) => service.keys.find((key) => shardOf(key, 64) === shard)!);
    service.extraMs = (worker, call) => (worker === old.id && call === 'save' ? 100 : 0);
    const beganAtMs = service.clock.now();
    // The store needs 8 s for the 800 saves.
    expect(await longestGapMs(service, asked, old.close())).toBeLessThan(7_500);
    expect(service.clock.now() - beganAtMs).toBeLessThan(9_500);
    expect([service.errors, await service.countLost()]).toEqual([[], 0]);
  });

  it('loses nothing if its saves need nearly all of its time', async () => {
    const service = await KeyedService.start({
      keys: 2_200,
      workers: 2,
      shards: 64,
      pool: 10,
      more: LONG_IDLE,
    });
    const old = service.workers[0]!;
    let next = 0;
    service.extraMs = (worker) => (worker === old.id ? 250 : 0);
    service.callEvery(50, () => `new-${next++}`);
    await service.world.outcome(old.close());
    expect(await old.stopped).toBeNull();
  });
});

it('a drain ends although a key that is in demand takes 12 s to save', async () => {
  const service = await KeyedService.start({ keys: 1, shards: 1, more: LONG_IDLE });
  service.extraMs = (worker, call) => (worker === 'w1' && call === 'save' ? 12_000 : 0);
  service.callEvery(200);
  await service.join('w2');
  await service.world.call('broker.drain', { id: 'w1' });
  await service.untilShares([0, 1]);
  expect(await service.countLost()).toBe(0);
});

it.each(['refuses', 'hangs'] as const)(
  'an operator ends a drain that a key holds up whose save %s',
  async (effect) => {
    const service = await KeyedService.start({ keys: 100, more: LONG_IDLE });
    const [{ world }, shard] = [service, `jobs/${shardOf('k0', 8)}`];
    service.trouble = (worker, key, call) =>
      worker === 'w1' && key === 'k0' && call === 'save' ? effect : null;
    await expect(world.call('shard.discardUnsaved', { shard })).rejects.toMatchObject({ code: 'refused' });
    await service.join('w2');
    await world.call('broker.drain', { id: 'w1' });
    await world.advance(30_000);
    expect((await service.check('workers'))?.detail).toMatch(
      /the key is #d1a5ac9a.*shard discard-unsaved stream:jobs/,
    );
    await world.call('shard.discardUnsaved', { shard, dryRun: true });
    await world.advance(5_000);
    expect(service.shares).toEqual([1, 7]);
    service.callEvery(20, () => 'k0');
    await world.call('shard.discardUnsaved', { shard });
    await service.untilShares([0, 8]);
    expect(service.errors).toContainEqual(
      expect.stringContaining('discarded the unsaved changes of the key "k0"'),
    );
    await service.countLost();
    expect(service.keys.filter((key) => service.stored.get(key) !== service.acknowledged.get(key))).toEqual([
      'k0',
    ]);
  },
);

it('an operator ends a drain at once that a room holds up', async () => {
  // This loads the command's modules, which would otherwise take an unknown amount of virtual time.
  await runCli(['shard', 'discard-unsaved', '--help']);
  const service = await KeyedService.start({ keys: 1, shards: 1, more: LONG_IDLE });
  service.trouble = (worker, _, call) => (worker === 'w1' && call === 'save' ? 'refuses' : null);
  void hold(service, service.workers[0]!, 'k0');
  await service.join('w2');
  await service.world.call('broker.drain', { id: 'w1' });
  await service.world.advance(15_000);
  const { endpoints, net, clock } = service.world.connection(service.world.process('operator'));
  const options = { env: { EVENKEEL_ENDPOINTS: endpoints.join() }, environment: { net, clock } };
  const cli = (...more: string[]) =>
    service.world.outcome(runCli(['shard', 'discard-unsaved', 'jobs/0', ...more], options));
  expect((await cli()).note).toContain('add --yes');
  expect(await cli('--yes')).toMatchObject({
    code: 0,
    note: expect.stringContaining('w1 is told to give up'),
  });
  await service.world.advance(4_000);
  expect(service.shares).toEqual([0, 1]);
});

it('a hand-over waits for work that uses a key outside of a request', async () => {
  const service = await KeyedService.start({ keys: 1, shards: 1 });
  const w1 = service.workers[0]!;
  const { state, leaving } = await w1.run('jobs', 'k0', (shard) => shard);
  void state.use('k0', async (counter) => {
    await new Promise((resolve) => leaving.addEventListener('abort', resolve));
    await sleep(service.clock, 1_000);
    counter.count = 7;
  });
  await service.world.outcome(w1.close());
  expect(service.stored.get('k0')).toBe(7);
});

it.each([
  ['ends with the signal of its request', {}],
  ['never ends, if there is nothing to save', { save: undefined }],
])('a hand-over is not delayed by work that %s', async (_, more) => {
  const service = await KeyedService.start({ keys: 1, shards: 1, more });
  const w1 = service.workers[0]!;
  const { state, signal } = await w1.run('jobs', 'k0', (shard) => shard);
  void state.use(
    'k0',
    () => new Promise((resolve) => 'save' in more || signal.addEventListener('abort', resolve)),
  );
  await service.world.advance(10);
  const beganMs = service.clock.now();
  await service.world.outcome(w1.close());
  expect(service.clock.now() - beganMs).toBeLessThan(1_000);
  expect(service.errors).toEqual([]);
});

describe('a new release', () => {
  async function rollout(isBroken: boolean) {
    const service = await KeyedService.start({ keys: 100, workers: 2, shards: 12, more: LONG_IDLE });
    await service.world.advance(15_000);
    service.trouble = (worker, _, call) =>
      isBroken && worker.startsWith('new') && call === 'save' ? 'refuses' : null;
    return service;
  }

  it.each([true, false])('passes its trial only if it can save (broken: %s)', async (isBroken) => {
    const service = await rollout(isBroken);
    service.callEvery(20);
    const fresh = await service.join('new1', 'v2');
    await service.world.advance(60_000);
    const { detail = '' } = (await service.check('workers')) ?? {};
    expect([fresh.ready, detail.includes('halted, because it cannot save')]).toEqual([!isBroken, isBroken]);
    service.trouble = () => null;
    await service.world.until('the trial', () => fresh.ready);
    expect(await service.countLost()).toBe(0);
  });

  it.each([0, 50])(
    'saves at once, also what requests change after their use, here %i ms apart',
    async (apartMs) => {
      const service = await rollout(false);
      const fresh = await service.join('new1', 'v2');
      await service.world.until('the trial', () => fresh.ready);
      const key = service.keys.find((each) => fresh.owns('jobs', each) !== null)!;
      const addAfterUse = (waitMs: number) =>
        fresh.run('jobs', key, async ({ state }) => {
          const counter = await state.use(key, (value) => value);
          await sleep(service.clock, waitMs);
          counter.count++;
        });
      await service.world.outcome(Promise.all([addAfterUse(50), addAfterUse(50 + apartMs)]));
      await service.world.advance(1_000);
      expect(service.stored.get(key)).toBe(3);
    },
  );

  it('whose saves take 12 s passes its trial, and health passes meanwhile', async () => {
    const service = await rollout(false);
    service.extraMs = (worker, call) => (worker === 'new1' && call === 'save' ? 12_000 : 0);
    service.callEvery(20);
    const fresh = await service.join('new1', 'v2');
    for (let seconds = 0; seconds < 20; seconds++) {
      await service.world.advance(1_000);
      expect(await service.check('workers')).toBeUndefined();
    }
    expect(fresh.ready).toBe(true);
  });

  it('that has passed its trial without a request halts at its first save', async () => {
    const service = await rollout(true);
    const fresh = [await service.join('new1', 'v2')];
    await service.world.until('the trial', () => fresh[0]!.ready);
    await service.world.outcome(service.workers[0]!.close());
    fresh.push(await service.join('new2', 'v2'));
    service.callEvery(20);
    await service.world.advance(5_000);
    expect(fresh.map(({ ready }) => ready)).toEqual([false, false]);
  });
});
