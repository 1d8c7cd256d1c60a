export { durationText } from './duration.ts';
export { countLevels, countSpreads } from './levels.ts';
export { countLoads, type Load } from './loads.ts';
export { MOVE_RESULTS, moveResult, type MoveResult } from './move-result.ts';
export { inSlices, inTurns, perRevisionInSlices } from './per-revision.ts';
export { countReplication, sumReplication, type ReplicationRow } from './replication.ts';
export { SHARD_PROBLEMS, shardProblem, type ShardProblem } from './unserved.ts';
export { MoveCount, type MoveTotals } from './move-totals.ts';
export { completeFrom, filterHistory, type HistoryFilter } from './history.ts';
