// The three proofs that a lease is over before its broker counts as silent (docs/internals/crashes.md). Nothing here is a guess.
import { hasDeparted, hasFeature, isServing } from '../../../placement/model/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { ParamsOf, RegisterParams } from '../../node/index.ts';
import { storeOf, type BrokerRow, type StateView } from '../../state/index.ts';
import type { Liveness } from './liveness.ts';

export type LeaseOver = NonNullable<CommandOf<'setLifecycle'>['leaseOver']>;

export function proofByLastMessage(
  state: StateView,
  { broker, incarnation, diedOf }: ParamsOf<'broker.disconnected'>,
): LeaseOver | undefined {
  const row = state.brokers.get(broker);
  if (diedOf === undefined || row?.incarnation !== incarnation || !needsProof(state, row)) return undefined;
  return { proof: 'died', error: diedOf };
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

export function proofByTime(
  state: StateView,
  liveness: Liveness,
  row: BrokerRow,
  nowMs: number,
): LeaseOver | undefined {
  const isProven = liveness.hasRunOut(row) && nowMs >= state.longLeasesUntilMs;
  return isProven && needsProof(state, row) ? { proof: 'ranOut', error: '' } : undefined;
}

/** A broker may be down already, for the sake of its non-exclusive shards, while its other shards wait. */
function needsProof(state: StateView, row: BrokerRow): boolean {
  if (!hasFeature(state, 'quickFailovers') || row.imported || hasDeparted(row)) return false;
  return isServing(row) || (row.leaseOver !== true && state.copies.has(row.id));
}
