import { describe, expect, it } from 'vitest';
import { connectRouter } from '../../../../src/client/index.ts';
import { Routes } from '../../../../src/client/router/routes.ts';
import { watchedAssignment, watchedBroker } from '../../../../src/wire/broker/rows.ts';
import type { AssignmentRow } from '../../../../src/state/index.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { replicated } from '../../../support/rows.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';

describe('the routes of a router with the option copies', () => {
  function routed(copies = true) {
    const state = new HandState();
    const routes = new Routes({ copies });
    for (const id of ['b1', 'b2', 'b3', 'down']) {
      const presence = id === 'down' && { lifecycle: 'down' as const, downSinceMs: 0 };
      const row = state.broker(id, { addresses: { data: `${id}:1` }, ...presence });
      routes.apply({ kind: 'broker', broker: watchedBroker(row) });
    }
    state.stream('s', 1);
    routes.apply({ kind: 'resource', resource: { key: 'stream:s', shards: 1 } });
    const assign = (fields: Partial<AssignmentRow>) => {
      const row = state.shard('stream:s/0', ['b1', 'b2', 'b3', 'down'], fields);
      routes.apply({ kind: 'assignment', assignment: watchedAssignment(row, state.view) });
      return routes.find('stream:s', 'key');
    };
    return { routes, assign };
  }
  const copyAddresses = ['b1', 'b2', 'b3'].map((broker) => ({ broker, address: `${broker}:6379` }));

  it("name the leader's copy, and the followers that are in sync and up", () => {
    const target = routed().assign({ inSync: ['b1', 'b2', 'down'], copyAddresses });
    expect(target).toMatchObject({ leader: 'b1', address: 'b1:1', copyAddress: 'b1:6379' });
    expect(target?.followers).toEqual([
      { broker: 'b2', address: 'b2:1', addresses: { data: 'b2:1' }, copyAddress: 'b2:6379' },
    ]);
  });

  it('forget the followers and addresses that a later row lacks', () => {
    const { assign } = routed();
    assign({ inSync: ['b1', 'b2'], copyAddresses });
    const target = assign({ inSync: ['b1'] });
    expect([target?.copyAddress, target?.followers]).toEqual([undefined, []]);
  });

  it('name the copy of a newer owner that a refusal has named', () => {
    const { routes, assign } = routed();
    const old = assign({ inSync: ['b1', 'b2'], copyAddresses })!;
    routes.redirect('stream:s', old, { leader: 'b2', epoch: old.epoch + 1 });
    const target = routes.find('stream:s', 'key');
    expect(target).toMatchObject({ leader: 'b2', copyAddress: 'b2:6379', followers: [{ broker: 'b1' }] });
  });

  it('differ from those of other routers, which name no copies', () => {
    const target = routed(false).assign({ inSync: ['b1', 'b2'], copyAddresses });
    expect(Object.keys(target ?? {})).toEqual([
      'shard',
      'shardId',
      'epoch',
      'leader',
      'address',
      'addresses',
    ]);
  });
});

it('a router with the option copies knows the followers from its first call, and sees one die', async () => {
  const w = new BrokerWorld({ plans: true });
  await w.node('n1');
  w.quorum.elect('n1');
  const brokers = new Map(['b1', 'b2', 'b3'].map((id) => [id, w.broker(id)]));
  await w.write({ type: 'createResource', resource: replicated('s', 1, { replicationFactor: 3 }) });
  const row = () => w.quorum.machine.view.assignments.get('stream:s/0');
  await w.until('three copies in sync', () => row()?.state === 'active' && row()?.inSync.length === 3);
  const { net, clock, random, endpoints } = w.clientOptions(w.process('router'));
  const router = await w.outcome(
    connectRouter({ net, clock, random, endpoints, resources: ['s'], copies: true }),
  );
  const followers = () => router.route('s', 'key')?.followers?.map(({ broker }) => broker) ?? [];

  const [first = '', second] = row()?.inSync.filter((id) => id !== row()?.leader) ?? [];
  expect(followers()).toEqual([first, second]);
  brokers.get(first)?.process.kill();
  await w.until('one follower', () => followers().length === 1);
  expect(followers()).toEqual([second]);
});
