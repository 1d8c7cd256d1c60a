// Coarse codes and counts of shards with problems, which are derived from the rows alone.
import { isServing, rowCause, splitShard, type ShardCause } from '../../placement/model/index.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../state/index.ts';
import { copiesInSync } from './in-sync.ts';

export const SHARD_PROBLEMS = [
  'leader_gone',
  'leader_out_of_sync',
  'opening',
  'fenced',
  'too_few_in_sync',
  'handler_failed',
  'see_condition',
] as const;
export type ShardProblem = (typeof SHARD_PROBLEMS)[number];

const PROBLEMS: Partial<Record<ShardCause, ShardProblem>> = {
  owner_lacks_records: 'leader_out_of_sync',
  opening: 'opening',
  fenced: 'fenced',
  handler_fails: 'handler_failed',
  copy_failed: 'see_condition',
  parked: 'see_condition',
};

/** Returns why a placed shard has no serving leader, or null. */
export function unservedReason(row: AssignmentRow, leader: BrokerRow | undefined): ShardProblem | null {
  if (!isServing(leader)) return 'leader_gone';
  const cause = rowCause(row);
  return cause && (PROBLEMS[cause] ?? null);
}

/** Returns the worst thing about a placed shard, or null if it has a serving leader and all its copies in sync. */
export function shardProblem(state: StateView, row: AssignmentRow): ShardProblem | null {
  const wanted = state.resources.get(splitShard(row.shard).resource)?.replicationFactor ?? 0;
  return (
    unservedReason(row, state.brokers.get(row.leader)) ??
    (copiesInSync(row, state.brokers).length < wanted ? 'too_few_in_sync' : null)
  );
}
