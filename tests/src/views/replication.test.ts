import { expect, it } from 'vitest';
import { countReplication, sumReplication } from '../../../src/views/replication.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { decided } from '../../support/rows.ts';
import { Harness } from '../apply/harness.ts';

it('replication rows count copies and unserved shards, and a shard without an assignment is unserved', async () => {
  const h = new Harness();
  for (const id of ['b1', 'b2', 'b3']) h.register(id);
  h.create('orders', { shards: 5 });
  h.create('audit', { shards: 1, replicationFactor: 1 });
  const place = (shard: string, next: ReturnType<typeof decided>): void =>
    expect(h.place({ shard, next })).toMatchObject({ result: 'accepted' });
  place('stream:orders/0', decided(['b1', 'b2'], { state: 'active' }));
  place('stream:orders/1', decided(['b1', 'b2'], { state: 'active', inSync: ['b1'] }));
  place('stream:orders/2', decided(['b2', 'b1'], { state: 'assigning' }));
  place('stream:orders/3', decided(['b3', 'b1'], { state: 'active' }));
  place('stream:audit/0', decided(['b2'], { state: 'active' }));
  h.ok({ type: 'setLifecycle', broker: 'b3', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });

  const rows = await countReplication(h.state, new VirtualClock());
  expect(rows).toEqual([
    {
      resource: 'stream:audit',
      copiesWanted: 1,
      copiesHeld: 1,
      copiesInSync: 1,
      leaderless: 0,
      handingOver: 0,
      short: 0,
    },
    {
      resource: 'stream:orders',
      copiesWanted: 10,
      copiesHeld: 8,
      copiesInSync: 6,
      // Shard 2 is opening, b3 is down, and shard 4 has not been placed.
      leaderless: 3,
      handingOver: 1,
      short: 3,
      shortButComplete: 1,
    },
  ]);
  expect(sumReplication([...rows, ...rows])).toEqual({ leaderless: 6, handingOver: 2, short: 6 });
});
