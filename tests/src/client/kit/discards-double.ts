import type { ShardLogs } from '../../../../src/client/kit/index.ts';

/** Stands in for a cluster that lets the broker give up every copy. */
export const discardsOf = (records: ShardLogs) => ({
  mustKeep: async () => false,
  drop: (shard: string, keep: boolean) => records.removeShard(shard, keep),
});
