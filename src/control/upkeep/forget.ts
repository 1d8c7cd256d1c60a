import { isAbsent, keepsRecords, MAX_BROKERS } from '../../command/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { longestSilenceUntilFreeMs } from '../leases/long-leases.ts';
import type { BrokerTimings } from '../leases/timings.ts';

/** How long a broker that is down or has left stays listed once no assignment names it, ms of cluster time. */
export const FORGET_BROKER_AFTER_MS = 3_600_000;
/**
 * With more brokers than this, a broker that is gone is forgotten as soon as its last lease must have ended.
 */
const CROWDED_BROKERS = MAX_BROKERS * 0.75;
/** The most brokers that one call returns, because each becomes an entry of the log. */
export const MAX_FORGOTTEN_AT_ONCE = 64;

/**
 * Returns the brokers to forget: those that have been gone for `FORGET_BROKER_AFTER_MS`, that no operator has
 * marked, and that no assignment names. Without this, processes that register under random names would fill
 * the cluster's limit, and no new broker could register.
 *
 * @param nowMs - cluster time, ms
 * @returns at most `MAX_FORGOTTEN_AT_ONCE` rows, in no order
 */
export function brokersToForget(
  state: Pick<StateView, 'brokers' | 'copies'> & Partial<Pick<StateView, 'origin' | 'longestLeaseMs'>>,
  nowMs: number,
  timings: BrokerTimings,
): readonly BrokerRow[] {
  const isCrowded = state.brokers.size > CROWDED_BROKERS;
  const afterMs = isCrowded ? longestSilenceUntilFreeMs(timings, state) : FORGET_BROKER_AFTER_MS;
  const found: BrokerRow[] = [];
  for (const row of state.brokers.values()) {
    if (found.length === MAX_FORGOTTEN_AT_ONCE) break;
    const isGone = row.lifecycle === 'down' || row.lifecycle === 'left';
    // A marked broker is kept, because its drain, eviction, modes and overrides must still apply when it
    // returns.
    const isMarked =
      row.drain || (row.maintenance ?? row.cordon ?? row.registered ?? row.evicted) !== undefined;
    // After a restore, an absent broker is kept, because it may have copies that no assignment names.
    if (state.origin?.restore !== undefined && isAbsent(row) && keepsRecords(row)) continue;
    // A broker that keeps copies aside is not forgotten, so that health can still name those copies.
    if (row.kept !== undefined) continue;
    if (isGone && !isMarked && !state.copies.has(row.id) && forgetAtMs(row, afterMs) <= nowMs)
      found.push(row);
  }
  return found;
}

/** Returns when a gone broker is forgotten if no assignment names it, cluster time in ms. */
export function forgetAtMs(row: BrokerRow, afterMs = FORGET_BROKER_AFTER_MS): number {
  return (row.downSinceMs ?? row.registeredAtMs) + afterMs;
}
