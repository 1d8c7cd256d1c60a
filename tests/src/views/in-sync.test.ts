import { expect, it } from 'vitest';
import { Conditions, countBelowMinInSync, countLoads, countReplication } from '../../../src/views/index.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { decided } from '../../support/rows.ts';
import { Harness } from '../apply/harness.ts';

it('the copies of an idle shard stop counting as their brokers go down, and its stored set stays', async () => {
  const [h, clock, all] = [new Harness(), new VirtualClock(), ['b1', 'b2', 'b3']];
  h.ok({ type: 'raiseVersion', to: 11 });
  for (const id of all) h.register(id);
  h.create('orders', { shards: 1, replicationFactor: 3, minInSync: 2 });
  h.place({ shard: 'stream:orders/0', next: decided(all, { state: 'active' }) });
  const seen = async () => ({
    cause: Conditions.byRows(h.state).of('stream:orders/0').cause,
    inSync: (await countReplication(h.state, clock))[0].copiesInSync,
    refusing: (await countBelowMinInSync(h.state, clock)).count,
    ledAlone: (await countLoads(h.state, clock)).get('b1').ledAlone.count,
  });
  // The stored set keeps a copy when its leader has not been heard since that copy's broker fell silent.
  const down = (broker: string) =>
    h.ok({
      type: 'setLifecycle',
      broker,
      incarnation: 1,
      lifecycle: 'down',
      silentSinceMs: 0,
      unheard: ['b1'],
    });

  expect(await seen()).toEqual({ cause: null, inSync: 3, refusing: 0, ledAlone: 0 });
  down('b3');
  expect(await seen()).toEqual({ cause: null, inSync: 2, refusing: 0, ledAlone: 0 });
  down('b2');
  expect(await seen()).toEqual({ cause: 'too_few_in_sync', inSync: 1, refusing: 1, ledAlone: 1 });
  expect(await countReplication(h.state, clock)).toMatchObject([{ short: 1, shortButComplete: 1 }]);
  expect(h.state.assignments.get('stream:orders/0').inSync).toEqual(all);
});
