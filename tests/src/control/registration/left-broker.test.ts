import { expect, it } from 'vitest';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { replicated } from '../../../support/rows.ts';
import { RawBroker } from '../../../support/clients/raw-broker.ts';

it('the copy of a broker that left is restored on another once its lease is over, though no entry wakes the planner', async () => {
  const w = new BrokerWorld({ plans: true });
  for (const id of ['n1', 'n2', 'n3']) await w.node(id);
  w.quorum.elect('n1');
  const brokers = new Map(['b1', 'b2', 'b3'].map((id) => [id, w.broker(id)]));
  await w.write({ type: 'createResource', resource: replicated('s') });
  const row = () => w.quorum.machine.view.assignments.get('stream:s/0');
  await w.until('two are in sync', () => row()?.state === 'active' && row()?.inSync.length === 2);
  const follower = row()?.replicas.find((id) => id !== row()?.leader) ?? '';
  // The SDK would end the lease. A bare request does not.
  const { incarnation } = brokers.get(follower)!.broker;
  brokers.get(follower)!.process.kill();
  const raw = await RawBroker.open(w, 'n1');
  await raw.register(follower, {}, incarnation!);
  await raw.request('leave', { incarnation });
  const leftAtMs = w.world.nowMs;
  await w.until('a move restores the copy', () => row()?.move?.from === follower, 10_000);
  expect(w.world.nowMs - leftAtMs).toBeGreaterThan(6_000);
});
