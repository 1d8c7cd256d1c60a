import { expect, it } from 'vitest';
import { Heartbeats } from '../../../../src/client/session/heartbeats.ts';
import { Lease } from '../../../../src/client/session/lease.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

/** A worker whose node answers every heartbeat, and whose watch stands at `seen`. */
function beating() {
  const clock = new VirtualClock();
  const lease = new Lease(clock);
  const scene = { seen: 0, leaseFromRevision: 7, dropped: 0 };
  const connection = {
    get heardAtMs() {
      return clock.now();
    },
    request: () => Promise.resolve({ leaseMs: 4_000, leaseFromRevision: scene.leaseFromRevision }),
  };
  const heartbeats = new Heartbeats({
    clock,
    lease,
    connection: connection as never,
    registered: { incarnation: 1, heartbeatMs: 1_000, leaseMs: 4_000, marginMs: 100 } as never,
    fields: () => ({}),
    lags: (revision) => scene.seen < revision,
    onAnswer: () => {},
    onUseless: () => scene.dropped++,
  });
  heartbeats.start();
  return { clock, lease, scene, heartbeats };
}

it('a worker without a lease takes one as soon as its watch has caught up', async () => {
  const { clock, lease, scene, heartbeats } = beating();
  await clock.advance(1_500);
  expect(lease.isValid()).toBe(false);
  scene.seen = 7;
  heartbeats.viewChanged();
  await clock.settle();
  expect(lease.isValid()).toBe(true);
});

it('a lease that runs is renewed, even if the watch lags', async () => {
  const { clock, lease, scene } = beating();
  scene.seen = 7;
  await clock.advance(1_500);
  scene.leaseFromRevision = 9;
  await clock.advance(10_000);
  expect([lease.isValid(), scene.dropped]).toEqual([true, 0]);
});

it('a worker changes its node if the watch does not catch up within a lease', async () => {
  const { clock, scene } = beating();
  await clock.advance(5_500);
  expect(scene.dropped).toBe(1);
});
