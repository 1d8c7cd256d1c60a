import type { ShardLogs } from '../../../../src/client/kit/index.ts';

/** Stands in for a cluster that lets the broker give up every copy. */
export const discardsOf = (records: ShardLogs) => ({
  mustKeep: async () => false,
  drop: (shard: string, keep: boolean) => records.removeShard(shard, keep),
});

/** Stands in for the notes of a broker that has acknowledged nothing. */
export const NO_CATALOG = {
  noteAcknowledged() {},
  noteDropped() {},
  acknowledgedEnd: () => 0,
  hasLostRecords: () => false,
};
