import { expect, it } from 'vitest';
import { completeFrom, filterHistory } from '../../../src/views/index.ts';
import { historyRow } from '../../support/fakes/hand-state.ts';

/** `a` is renamed to `b`, a new `a` is made, and `b` is renamed to `c`. */
const ROWS = [
  historyRow(1, { resource: 'stream:a', event: 'resource_created', by: 'ann' }),
  historyRow(2, { resource: 'stream:a', shards: [0, 1], brokers: ['b1', 'b2'] }),
  historyRow(3, { resource: 'stream:b' }),
  historyRow(4, { resource: 'stream:a', detail: ['renamedTo', 'b'], revision: 5 }),
  historyRow(5, { resource: 'stream:b', detail: ['renamedFrom', 'a'], revision: 5 }),
  historyRow(6, { resource: 'stream:a', event: 'resource_created', by: 'bob' }),
  historyRow(7, { resource: 'stream:b', shards: [2], brokers: ['b2'] }),
  historyRow(8, { resource: 'stream:c', detail: ['renamedFrom', 'b'] }),
  historyRow(9, { brokers: ['b1'], by: 'ann' }),
];

it.each([
  [{ broker: 'b2' }, [2, 7]],
  [{ event: 'resource_created' }, [1, 6]],
  [{ by: 'ann', broker: 'b1' }, [9]],
  [{ resource: 'stream:a' }, [1, 2, 4, 6]],
  [{ resource: 'stream:c' }, [1, 2, 5, 7, 8]],
  [{ shard: 'stream:c/1' }, [1, 2, 5, 8]],
  [{ resource: 'cache:c' }, []],
])('the history filter %j follows renames back, and passes the events %j', (filter, ids) => {
  expect(filterHistory(ROWS, filter).map(({ id }) => id)).toEqual(ids);
});

it.each([
  [[], undefined],
  [[1, 2, 3], undefined],
  [[2, 3], 2],
  [[1, 3, 6, 7], 6],
])('a history of the events %j is complete from %s', (ids, id) => {
  expect(completeFrom(ids.map((one) => historyRow(one)))?.id).toBe(id);
});
