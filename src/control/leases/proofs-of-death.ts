// The three proofs that a lease is over before its broker counts as silent (docs/internals/crashes.md). Nothing here is a guess.
import { hasDeparted, hasFeature, isServing, splitShard } from '../../../placement/model/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { RegisterParams } from '../../node/index.ts';
import { storeOf, type BrokerRow, type StateView } from '../../state/index.ts';
import type { Liveness } from './liveness.ts';

export type LeaseOver = NonNullable<CommandOf<'setLifecycle'>['leaseOver']>;

/** Returns the proof for a broker whose connection has closed: its last message, or the time that has passed. */
export function proofAfterClose(
  state: StateView,
  liveness: Liveness,
  row: BrokerRow,
  nowMs: number,
): LeaseOver | undefined {
  const error = liveness.diedOf(row);
  const isProven = error !== undefined || (liveness.hasRunOut(row) && nowMs >= state.longLeasesUntilMs);
  if (!isProven || !needsProof(state, row) || !isOutlived(state, liveness, row)) return undefined;
  return error === undefined ? { proof: 'ranOut', error: '' } : { proof: 'died', error };
}

export function proofBySuccessor(
  state: StateView,
  liveness: Liveness,
  row: BrokerRow,
  { broker, predecessor }: RegisterParams,
): LeaseOver | undefined {
  // With the same store, the successor goes on as leader, and nothing fails over.
  if (!needsProof(state, row) || storeOf(row, broker) === 'same') return undefined;
  const isProven = predecessor !== undefined && predecessor === liveness.processOf(row);
  return isProven ? { proof: 'restarted', error: '' } : undefined;
}

/** A broker that is down leaves the in-sync sets. If another copy has failed with it, it may be the only one to return. */
function isOutlived(state: StateView, liveness: Liveness, dead: BrokerRow): boolean {
  const isAccountedFor = (id: string): boolean => {
    const row = state.brokers.get(id);
    return id === dead.id || row === undefined || !isServing(row) || liveness.hasOutlived(row, dead);
  };
  for (const shard of state.shardsOn(dead.id)) {
    const { inSync = [] } = state.assignments.get(shard) ?? {};
    if (!inSync.every(isAccountedFor) && state.resources.get(splitShard(shard).resource)?.durable !== false)
      return false;
  }
  return true;
}

/** A broker may be down already, for the sake of its non-exclusive shards, while its other shards wait. */
function needsProof(state: StateView, row: BrokerRow): boolean {
  if (!hasFeature(state, 'quickFailovers') || row.imported || hasDeparted(row)) return false;
  return isServing(row) || (row.leaseOver !== true && state.copies.has(row.id));
}
