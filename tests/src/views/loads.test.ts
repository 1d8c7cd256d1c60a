import { expect, it } from 'vitest';
import { countLoads, emptyLoad, ledAloneText } from '../../../src/views/index.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

it('the load of a broker counts its leaderships, its copies, those out of sync and those it leads alone', async () => {
  const state = new HandState('b1', 'b2', 'b3');
  state.shard('stream:s/0', ['b1', 'b2']);
  state.shard('stream:s/1', ['removed', 'b2', 'b1'], { leader: 'b1', inSync: ['b1'] });
  state.shard('stream:s/2', ['b2', 'b1'], { inSync: ['b1'] });
  expect(Object.fromEntries(await countLoads(state.view, new VirtualClock()))).toEqual({
    b1: { leaders: 2, copies: 3, outOfSync: 0, ledAlone: { count: 1, shards: ['stream:s/1'] } },
    b2: { leaders: 1, copies: 3, outOfSync: 2, ledAlone: { count: 0, shards: [] } },
    b3: emptyLoad(),
  });
});

it.each([
  [5, ''],
  [6, ' and 1 more'],
])('of %i shards that a broker leads alone, five are named', async (count, more) => {
  const state = new HandState('b1');
  const named = state.shards(count, ['b1']).slice(0, 5);
  const { ledAlone } = (await countLoads(state.view, new VirtualClock())).get('b1')!;
  expect(ledAloneText('b1', ledAlone)).toContain(`b1 still leads ${named.join(', ')}${more}, because`);
});
