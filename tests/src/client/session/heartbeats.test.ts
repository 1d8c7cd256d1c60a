import { describe, expect, it } from 'vitest';
import { gapsOf } from '../../../support/fakes/scripted-net.ts';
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
