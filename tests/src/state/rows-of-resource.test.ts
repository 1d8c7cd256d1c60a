import { expect, it } from 'vitest';
import { ShardMap } from '../../../src/state/index.ts';
import { PreviousShards } from '../../../src/state/view/previous-rows.ts';

it('a frozen view lists the rows that a resource had before the writes', () => {
  const now = new ShardMap<string>();
  for (const shard of ['stream:a/70', 'stream:b/0', 'stream:a/1']) now.set(shard, shard);
  const frozen = new PreviousShards(now);
  for (const shard of ['stream:a/70', 'stream:a/2', 'stream:b/0']) frozen.keep(shard, now.get(shard));
  now.delete('stream:a/70');
  now.delete('stream:b/0');
  now.set('stream:a/2', 'new');
  const keys = ['stream:a', 'stream:b'];
  expect(keys.map((key) => now.listOf(key))).toEqual([['stream:a/1', 'new'], []]);
  expect(keys.map((key) => frozen.listOf(key))).toEqual([['stream:a/1', 'stream:a/70'], ['stream:b/0']]);
});
