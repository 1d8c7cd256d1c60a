export { drainLines, ledAloneText, modeLines } from './broker-modes.ts';
export { countCauses, sumConditions, type CauseCount } from './condition-counts.ts';
export { Conditions, type ShardCondition } from './conditions.ts';
export { listDeploys, type DeployRow } from './deploys.ts';
export { listDue } from './due.ts';
export { durationText } from './duration.ts';
export { countLevels, countSpreads } from './levels.ts';
export { countLoads, emptyLoad, type Load } from './loads.ts';
export {
  countBelowMinInSync,
  countReplication,
  lackingCopies,
  sumReplication,
  type ReplicationRow,
} from './replication.ts';
export { MOVE_RESULTS, moveResult, type MoveResult, MoveCount, type MoveTotals } from './move-totals.ts';
export { perRevision } from './per-revision.ts';
export { SHARD_PROBLEMS, shardProblem, type ShardProblem } from './unserved.ts';
export { completeFrom, filterHistory, type HistoryFilter } from './history.ts';
export { runningList } from './running-count.ts';
export { countRules, type RulesRow } from './rules.ts';
export { sumShardLoad, type LoadedShard, type LoadFigures } from './shard-load.ts';
export { withSentences, wordingFor } from './history-text.ts';
export { areServices } from './services.ts';
export { countZoneFigures, rankShares, withShares } from './shares.ts';
export { STOP_HARMS, stopObstacles } from './stop-cost.ts';
export { findZoneBreaches, type ZoneBreach } from './zones.ts';
export { tradeSentences } from './zone-text.ts';
