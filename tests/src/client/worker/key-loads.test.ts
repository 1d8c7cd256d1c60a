import { describe, expect, it } from 'vitest';
import { sleep } from '../../../../src/platform/waits.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

it('a load that hangs is aborted after loadMs, delays no other key, and is tried again', async () => {
  const service = await KeyedService.start({ keys: 0, shards: 1, more: { loadMs: 2_000 } });
  const { world } = service;
  service.trouble = (_, key) => (key === 'a' ? 'hangs' : null);
  const hanging = service.add('a').catch((error: unknown) => error);
  expect(await world.outcome(service.add('b'))).toBe(1);
  expect(service.abortedCalls).toBe(0);
  expect(await world.outcome(hanging)).toMatchObject({
    code: 'deadline_exceeded',
    data: { reason: 'load_timeout' },
  });
  service.trouble = () => null;
  expect([service.abortedCalls, await world.outcome(service.add('a'))]).toEqual([1, 1]);
});

describe('reload()', () => {
  it('loads its key again after the work on it, and leaves the other keys alone', async () => {
    const service = await KeyedService.start({ keys: 2, shards: 1 });
    const [{ world, clock }, w1] = [service, service.workers[0]!];
    const slow = service.add('k0', 3_000);
    await world.outcome(w1.run('jobs', 'k0', ({ reload }) => sleep(clock, 1).then(reload)));
    const after = service.add('k0');
    const beganAtMs = clock.now();
    expect([await world.outcome(service.add('k1')), clock.now() - beganAtMs < 100]).toEqual([2, true]);
    expect(await world.outcome(Promise.all([slow, after]))).toEqual([2, 3]);
    expect(service.loads).toEqual(['k0', 'k1', 'k0']);
  });

  it('does not keep what a load under way has read before', async () => {
    const service = await KeyedService.start({ keys: 0, shards: 1 });
    const [{ world, clock }, w1] = [service, service.workers[0]!];
    service.queryMs = 100;
    const added = service.add('a');
    await world.outcome(w1.run('jobs', 'a', ({ reload }) => sleep(clock, 50).then(reload)));
    expect([await world.outcome(added), service.loads]).toEqual([1, ['a', 'a']]);
  });

  it('also loads the other keys again that requests have used', async () => {
    const service = await KeyedService.start({ keys: 3, shards: 1 });
    const [{ world }, w1] = [service, service.workers[0]!];
    await world.outcome(w1.run('jobs', 'k0', ({ state, reload }) => state.use('k1', reload)));
    for (const key of service.keys) await world.outcome(service.add(key));
    expect(service.loads.slice(3)).toEqual(['k0', 'k1']);
  });

  it('ends the work that keeps its key for ever, together with the shard', async () => {
    const service = await KeyedService.start({ keys: 1, shards: 1 });
    const [{ world }, w1] = [service, service.workers[0]!];
    const kept = w1.run('jobs', 'k0', ({ state, leaving, reload }) =>
      state.use('k0', () => new Promise((resolve) => (leaving.addEventListener('abort', resolve), reload()))),
    );
    await world.outcome(kept);
    await service.untilShares([1]);
    expect([await world.outcome(service.add('k0')), service.loads]).toEqual([2, ['k0', 'k0']]);
  });

  it('gives up no other key that cannot be unloaded', async () => {
    const service = await KeyedService.start({ keys: 2, shards: 1 });
    const [{ world }, w1] = [service, service.workers[0]!];
    service.trouble = (_, _key, call) => (call === 'save' ? 'refuses' : null);
    await world.outcome(w1.run('jobs', 'k0', ({ state, reload }) => state.use('k1', reload)));
    await world.advance(12_000);
    expect(await world.outcome(service.add('k1'))).toBe(2);
  });

  it('gives a value up that cannot be unloaded, and says so', async () => {
    const service = await KeyedService.start({ keys: 1 });
    service.trouble = (_, _key, call) => (call === 'save' ? 'refuses' : null);
    await service.workers[0]!.run('jobs', 'k0', ({ reload }) => reload());
    await service.world.advance(12_000);
    expect([await service.world.outcome(service.add('k0')), service.errors]).toEqual([
      1,
      [expect.stringContaining('state may be lost')],
    ]);
  });
});
