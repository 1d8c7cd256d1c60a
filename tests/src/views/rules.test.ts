import { expect, it } from 'vitest';
import { countRules } from '../../../src/views/index.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

function cluster(): HandState {
  const state = new HandState();
  state.broker('e1', { zone: 'east' });
  state.broker('e2', { zone: 'east', lifecycle: 'draining', drain: true });
  for (const id of ['w1', 'w2', 'w3']) state.broker(id, { zone: 'west' });
  state.stream('plain', 1);
  state.shard('stream:plain/0', ['w1', 'e1']);
  return state;
}

/** For each resource: lacking brokers, misplaced copies, and leaders outside their first zone. */
async function counted({ view }: HandState): Promise<string[]> {
  return (await countRules(view, new VirtualClock())).map((row) => Object.values(row).join(' '));
}

it('a resource with constraints lacks brokers unless enough live ones meet them, and counts copies elsewhere', async () => {
  const state = cluster();
  state.stream('w', 1, { constraints: { zones: ['west'] } });
  state.stream('e', 2, { constraints: { zones: ['east'] } });
  state.shard('stream:e/0', ['w1', 'w2']);
  state.shard('stream:e/1', ['e2', 'w1']);
  expect(await counted(state)).toEqual(['stream:e 1 3 0', 'stream:w 0 0 0']);
});

it('leaders count as elsewhere outside the first zone of their resource, or else of the policy', async () => {
  const state = cluster();
  expect(await counted(state)).toEqual([]);
  state.policy({ leaderZones: ['east', 'west'] });
  state.stream('own', 1, { leaderZones: ['west'], replicationFactor: 9 });
  state.shard('stream:own/0', ['w1', 'e1']);
  expect(await counted(state)).toEqual(['stream:own 0 0 0', 'stream:plain 0 0 1']);
});
