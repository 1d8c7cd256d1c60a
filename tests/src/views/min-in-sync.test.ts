import { expect, it } from 'vitest';
import { countBelowMinInSync } from '../../../src/views/index.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

it('shards below a minInSync of more than one are counted', async () => {
  const state = new HandState();
  for (const id of ['b1', 'b2']) state.broker(id);
  state.stream('a', 1, { minInSync: 1 });
  state.stream('z', 1, { minInSync: 2 });
  state.shard('stream:z/0', ['b1']);
  state.stream('s', 20, { minInSync: 2 });
  state.shard('stream:a/0', ['b1'], { inSync: [] });
  state.shard('stream:s/0', ['b1', 'b2']);
  for (const n of [10, 9, 11]) state.shard(`stream:s/${n}`, ['b1', 'b2'], { inSync: ['b1'] });
  expect(await countBelowMinInSync(state.view, new VirtualClock())).toEqual({
    count: 4,
    byResource: new Map([
      ['stream:s', 3],
      ['stream:z', 1],
    ]),
  });
});
