import { compareShards, splitShard } from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';

/** Counts the shards that have a `minInSync` above 1 and fewer copies in sync, and names the first. */
export const countBelowMinInSync = perRevisionInSlices(async (state, clock) => {
  const below = { count: 0, first: '' };
  const demanding = [...state.resources].filter(([, { minInSync = 1 }]) => minInSync > 1);
  const needed = new Map(demanding.map(([key, { minInSync }]) => [key, minInSync]));
  await inSlices(needed.size === 0 ? [] : state.assignments.list(), clock, ({ shard, inSync }) => {
    if (inSync.length >= (needed.get(splitShard(shard).resource) ?? 0)) return;
    if (below.count++ === 0 || compareShards(shard, below.first) < 0) below.first = shard;
  });
  return below;
});
