// The three proofs that a lease is over before its broker counts as silent: the process has announced its
// death, its connection has closed and the lease has run out, or its successor has seen it end
// (docs/internals/workers.md). None of these is a guess.
import { hasDeparted, isServing, splitShard } from '../../../placement/model/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { RegisterParams } from '../../node/index.ts';
import { storeOf, type BrokerRow, type StateView } from '../../state/index.ts';
import type { Liveness } from './liveness.ts';

export type LeaseOver = NonNullable<CommandOf<'setLifecycle'>['leaseOver']>;

/**
 * Returns a proof that the lease of a broker with a closed connection is over, if there is one. The proof is
 * the broker's last message, or the time that has passed.
 */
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
  // If the successor has the same data directory, it goes on as the leader, so no failover needs a proof.
  if (!needsProof(state, row) || storeOf(row, broker) === 'same') return undefined;
  const isProven = predecessor !== undefined && predecessor === liveness.processOf(row);
  return isProven ? { proof: 'restarted', error: '' } : undefined;
}

/**
 * Whether every other in-sync copy of the dead broker's shards has been heard since that broker died. The
 * check is needed because a broker that is down leaves the in-sync sets. If another copy failed at the same
 * time, the dead broker may be the only copy that returns.
 */
function isOutlived(state: StateView, liveness: Liveness, dead: BrokerRow): boolean {
  const isAccountedFor = (id: string): boolean => {
    const row = state.brokers.get(id);
    return id === dead.id || row === undefined || !isServing(row) || liveness.hasOutlived(row, dead);
  };
  if (state.copies.keys().every(isAccountedFor)) return true;
  for (const shard of state.shardsOn(dead.id)) {
    const { inSync = [] } = state.assignments.get(shard) ?? {};
    if (!inSync.every(isAccountedFor) && state.resources.get(splitShard(shard).resource)?.durable !== false)
      return false;
  }
  return true;
}

/**
 * Whether a proof of death would speed up a failover. That includes a broker that is already down for the
 * sake of its non-exclusive shards, while its other shards wait for the lease.
 */
function needsProof(state: StateView, row: BrokerRow): boolean {
  if (row.imported || hasDeparted(row)) return false;
  return isServing(row) || (row.leaseOver !== true && state.copies.has(row.id));
}
