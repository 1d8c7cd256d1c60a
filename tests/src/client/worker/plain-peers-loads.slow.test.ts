import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ReportedKeyLoads } from '../../../../src/control/workers/key-loads.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';
import { withoutOptional } from '../../../support/worlds/plain-key-loads.ts';

// All workers but w4 omit the optional fields, as workers in other languages may.
beforeEach(() => {
  const note = Reflect.get(ReportedKeyLoads.prototype, 'note');
  vi.spyOn(ReportedKeyLoads.prototype, 'note').mockImplementation(function (heartbeat, nowMs) {
    const keyLoads =
      heartbeat.broker === 'w4' ? heartbeat.keyLoads : heartbeat.keyLoads?.map(withoutOptional);
    note.call(this, { ...heartbeat, keyLoads }, nowMs);
  });
});
afterEach(() => vi.restoreAllMocks());

const start = (keys: number, pool: number, loadMs?: number) =>
  KeyedService.start({
    keys,
    workers: 3,
    shards: 24,
    pool,
    more: { save: undefined, idleMs: 600_000, ...(loadMs && { loadMs }) },
  });

it.each([undefined, 2_000])(
  'with loadMs %s, a new worker in a rush of large keys is not damped among peers that report less',
  async (loadMs) => {
    const service = await start(3_000, 10, loadMs);
    service.extraMs = (_worker, _call, key) => (key.startsWith('new') ? 0 : 1_000);
    let next = 0;
    service.callEvery(30, () => `new-${next++}`);
    service.callEvery(8);
    await service.world.advance(5_000);
    await service.join('w4');
    await service.world.advance(50_000);
    expect((await service.world.call('history.list', { event: 'damping_began' })).items).toEqual([]);
  },
);
