import { describe, expect, it } from 'vitest';
import { Heartbeats } from '../../../../src/client/session/heartbeats.ts';
import { Lease } from '../../../../src/client/session/lease.ts';
import { gapsOf } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { clientRig } from '../client-rig.ts';

describe('the heartbeats of a broker', () => {
  it('begin at once, name the incarnation and come at the interval of the registration', async () => {
    const { node, clock, start } = clientRig();
    node.next('register', { heartbeatMs: 300, incarnation: 9 });
    await start();
    expect(node.asked('heartbeat')).toMatchObject([{ incarnation: 9 }]);
    await clock.advance(900);
    expect(gapsOf(node.asked('heartbeat'))).toEqual([300, 300, 300]);
  });

  it('give the lease that their answer names, not that of the registration', async () => {
    const { node, clock, client, start } = clientRig();
    node.next('heartbeat', { leaseMs: 600 });
    await start();
    await clock.advance(599);
    expect(client.hasLease()).toBe(true);
    await clock.advance(1);
    expect(client.hasLease()).toBe(false);
  });

  it('end a connection on which nothing has arrived for more than half a lease', async () => {
    const { node, net, clock, start } = clientRig();
    node.always['heartbeat'] = 'silence';
    await start();
    await clock.advance(2_999);
    expect(net.open).toEqual(['n1:1']);
    await clock.advance(1);
    expect([net.open, node.asked('heartbeat').length]).toEqual([[], 3]);
  });

  it('end a connection on which all were refused for more than a lease', async () => {
    const { node, net, clock, start } = clientRig();
    node.always['heartbeat'] = 'no_leader';
    await start();
    await clock.advance(4_999);
    expect([net.dials.length, net.open, node.asked('heartbeat').length]).toEqual([1, ['n1:1'], 5]);
    await clock.advance(1);
    expect(net.open).toEqual([]);
  });

  it.each(['must_register', 'stale_incarnation'] as const)(
    'end a connection at once after %s',
    async (code) => {
      const { node, net, start } = clientRig();
      node.next('heartbeat', code);
      await start();
      expect(net.last.closedWith).toBe(1006);
    },
  );

  it.each([{}, 'no_leader'] as const)('pause while four wait, until one gets the reply %j', async (reply) => {
    const { node, clock, start } = clientRig();
    node.next('register', { heartbeatMs: 100 });
    node.always['heartbeat'] = 'silence';
    await start();
    await clock.advance(1_000);
    expect(node.asked('heartbeat')).toHaveLength(4);
    node.reply(node.asked('heartbeat')[0], reply);
    await clock.advance(500);
    expect(node.asked('heartbeat')).toHaveLength(5);
  });

  it('give no lease if the registration ends just after their answer has arrived', async () => {
    const { node, clock, client, start } = clientRig();
    node.next('heartbeat', 'silence');
    await start();
    node.reply(node.asked('heartbeat')[0]);
    client.registerAgain();
    await clock.settle();
    expect(client.hasLease()).toBe(false);
  });
});

/** A worker whose node answers every heartbeat, and whose watch stands at `seen`. */
function beating(registerMs = 0, firstAnswerMs = 0) {
  const clock = new VirtualClock();
  const lease = new Lease(clock);
  const scene = { seen: 0, leaseFromRevision: 7, answerMs: firstAnswerMs, dropped: 0, sent: 0, long: {} };
  const connection = {
    heardAtMs: clock.now(),
    async request() {
      scene.sent++;
      if (scene.answerMs > 0) await new Promise<void>((resolve) => clock.setTimeout(resolve, scene.answerMs));
      connection.heardAtMs = clock.now();
      return { leaseMs: 4_000, leaseFromRevision: scene.leaseFromRevision, ...scene.long };
    },
  };
  const heartbeats = new Heartbeats({
    clock,
    lease,
    connection: connection as never,
    registered: { incarnation: 1, heartbeatMs: 1_000, leaseMs: 4_000, marginMs: 100 } as never,
    registerMs,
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

/** Returns after how many whole seconds the worker gives up a node that has answered this slowly and then falls silent. */
async function givesUpAfter(answersMs: readonly number[], registerMs = 0): Promise<number> {
  const { clock, scene } = beating(registerMs, answersMs.length === 0 ? 60_000 : 0);
  scene.seen = 7;
  for (const answerMs of [...answersMs, 60_000]) {
    scene.answerMs = answerMs;
    await clock.advance(1_000);
  }
  let seconds = 0;
  for (; scene.dropped === 0; seconds++) await clock.advance(1_000);
  return seconds;
}

it.each([
  { node: 'has been quick', answersMs: [10, 10], registerMs: 10, seconds: 2 },
  { node: 'has become slow', answersMs: [500, 900, 1_500], registerMs: 10, seconds: 6 },
  { node: 'was slow to register it', answersMs: [], registerMs: 1_500, seconds: 4 },
  { node: 'was very slow to register it', answersMs: [], registerMs: 9_000, seconds: 8 },
  { node: 'was slow only to register it', answersMs: [10], registerMs: 9_000, seconds: 2 },
  { node: 'is quick again', answersMs: [900, 1_500, 600, 10, 10, 10], registerMs: 10, seconds: 2 },
])('a worker waits $seconds s for a node that $node', async ({ answersMs, registerMs, seconds }) => {
  expect(await givesUpAfter(answersMs, registerMs)).toBe(seconds);
});

it('sends fewer heartbeats while leases are long, and stays with its node', async () => {
  const { clock, lease, scene } = beating();
  scene.seen = 7;
  const sentIn = async (ms: number) => {
    scene.sent = 0;
    await clock.advance(ms);
    return scene.sent;
  };
  scene.long = { leaseMs: 16_000, heartbeatMs: 4_000 };
  await clock.advance(2_000);
  expect(await sentIn(40_000)).toBe(10);
  scene.long = {};
  await clock.advance(8_000);
  expect(await sentIn(10_000)).toBe(10);
  expect([lease.isValid(), scene.dropped]).toEqual([true, 0]);
});
