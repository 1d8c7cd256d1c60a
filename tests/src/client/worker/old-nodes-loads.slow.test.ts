import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LocalNode } from '../../../../src/node/local-node.ts';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';
import { asOld } from '../../../support/worlds/old-key-loads.ts';

const oldHeartbeat = (heartbeat) => ({ ...heartbeat, keyLoads: heartbeat.keyLoads?.map(asOld) });
const oldAnswer = (answer) => answer && { ...answer, comparesLoadTimes: undefined };

// The nodes read and answer heartbeats like those of 0.6.0.
beforeEach(() => {
  const serve = Reflect.get(LocalNode.prototype, 'serve');
  vi.spyOn(LocalNode.prototype, 'serve').mockImplementation(function (service, run) {
    const old = {
      'broker.heartbeat': async (heartbeat) => oldAnswer(await run(oldHeartbeat(heartbeat))),
      'broker.heartbeats': async ({ sessions }) =>
        (await run({ sessions: sessions.map(oldHeartbeat) })).map(oldAnswer),
    };
    serve.call(this, service, old[service] ?? run);
  });
});
afterEach(() => vi.restoreAllMocks());

it('under nodes of 0.6.0, a worker whose values are all overdue loses its shards, until its store is quick again', async () => {
  const more = { unload: undefined, idleMs: 600_000, loadMs: 2_000 };
  const service = await KeyedService.start({ keys: 20, workers: 3, shards: 24, more });
  let next = 0;
  service.callEvery(28, () => `new-${next++}`);
  await service.world.advance(15_000);
  service.extraMs = (worker) => (worker === 'w1' ? 2_300 : 0);
  await service.world.advance(25_000);
  expect(service.shares).toEqual([0, 12, 12]);
  service.extraMs = () => 0;
  await service.untilShares([8, 8, 8]);
});
