import { expect, it } from 'vitest';
import { inShardOrder } from '../../../../src/state/index.ts';
import { drained } from '../../../support/drained.ts';
import { assignmentRow } from '../../../support/rows.ts';

it('sorts shards by resource and number, not as text, and yields between steps', () => {
  const shards = ['stream:b/2', 'stream:b/10', 'stream:a/1', 'cache:z/0', 'stream:b/0'];
  const rows = shards.map((shard) => assignmentRow(shard, ['b1']));
  const sorted = ['cache:z/0', 'stream:a/1', 'stream:b/0', 'stream:b/2', 'stream:b/10'];
  expect(drained(inShardOrder(rows)).map(({ shard }) => shard)).toEqual(sorted);
  const steps = inShardOrder(rows, 2);
  let count = 0;
  while (steps.next().done !== true) count++;
  expect(count).toBeGreaterThan(2);
});
