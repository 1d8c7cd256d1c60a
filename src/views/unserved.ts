import { isFailing, splitShard } from '../../placement/model/index.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../state/index.ts';

/** Why a placed shard has no serving leader now. */
export type UnservedReason = 'leader_gone' | 'leader_out_of_sync' | 'opening' | 'fenced' | 'handler_failed';

/** The reasons that pass without an operator: a hand-over, or a new leader that is opening the shard. */
export const PASSING: ReadonlySet<UnservedReason> = new Set(['opening', 'fenced'] as const);

/**
 * Tells whether clients of a shard are served, as far as the replicated state knows.
 * @returns the reason why not, or null if the leader serves the shard
 */
export function unservedReason(
  row: Pick<AssignmentRow, 'leader' | 'inSync' | 'state' | 'epoch' | 'failed'>,
  lifecycleOf: (broker: string) => BrokerRow['lifecycle'] | undefined,
): UnservedReason | null {
  const { leader, inSync, state } = row;
  const lifecycle = lifecycleOf(leader);
  if (lifecycle !== 'live' && lifecycle !== 'draining') return 'leader_gone';
  if (!inSync.includes(leader)) return 'leader_out_of_sync';
  if (state === 'active') return isFailing(row) ? 'handler_failed' : null;
  return state === 'assigning' ? 'opening' : 'fenced';
}

export const SHARD_PROBLEMS = [
  'leader_gone',
  'leader_out_of_sync',
  'opening',
  'fenced',
  'too_few_in_sync',
  'handler_failed',
] as const;
export type ShardProblem = (typeof SHARD_PROBLEMS)[number];

/** Returns the worst thing about a placed shard, or null if it is served and has all its copies in sync. */
export function shardProblem(state: StateView, row: AssignmentRow): ShardProblem | null {
  const unserved = unservedReason(row, (broker) => state.brokers.get(broker)?.lifecycle);
  const wanted = state.resources.get(splitShard(row.shard).resource)?.replicationFactor ?? 0;
  return unserved ?? (row.inSync.length < wanted ? 'too_few_in_sync' : null);
}
