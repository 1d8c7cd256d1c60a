import { expect, it } from 'vitest';
import type { Resource } from '../../../../placement/model/index.ts';
import { dueMinimums } from '../../../../src/control/upkeep/minimums.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';

const ALL = ['b1', 'b2', 'b3'];

function stateWith(fields: Partial<Resource> = {}): HandState {
  const state = new HandState(...ALL);
  state.shards(2, ALL);
  state.stream('s', 2, { replicationFactor: 3, ...fields });
  return state;
}

it.each<Partial<Resource>>([{}, { replicationFactor: 5 }, { nextMinInSync: 2 }])(
  'a durable stream with three copies in sync and %j gets minInSync 2',
  (fields) => {
    const { view } = stateWith(fields);
    const expectedRevision = view.resources.get('stream:s')?.revision;
    expect(dueMinimums(view, () => true)).toEqual([
      { type: 'alterResource', kind: 'stream', name: 's', expectedRevision, minInSync: 2 },
    ]);
  },
);

it.each<Partial<Resource>>([{ minInSync: 1 }, { durable: false }, { replicationFactor: 2 }, { shards: 3 }])(
  'a stream with %j keeps its minimum',
  (fields) => expect(dueMinimums(stateWith(fields).view, () => true)).toEqual([]),
);

it.each<[string, (state: HandState) => unknown]>([
  ['a shard has two copies, as on two brokers', (state) => state.shard('stream:s/1', ['b1', 'b2'])],
  ['a copy is not in sync', (state) => state.shard('stream:s/1', ALL, { inSync: ['b1', 'b2'] })],
])('the higher minimum waits while %s', (_, change) => {
  const state = stateWith();
  change(state);
  expect(dueMinimums(state.view, () => true)).toEqual([]);
});

it('the higher minimum waits while a copy in sync is on a broker that is not connected', () => {
  expect(dueMinimums(stateWith().view, ({ id }) => id !== 'b3')).toEqual([]);
});
