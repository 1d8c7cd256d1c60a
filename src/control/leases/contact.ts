import { EvenkeelError } from '../../errors.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import type { ParamsOf, SessionParams } from '../../node/index.ts';
import type { LeaderTerm } from '../leader-term.ts';
import { proofAfterClose } from './proofs-of-death.ts';

/**
 * The `error.data` that a broker gets on a connection that a newer connection of the same registration has
 * replaced.
 */
const REPLACED = { replaced: true } as const;

/**
 * Records that a broker's connection has closed, as reported by the node that had the connection. If that
 * proves the lease over, the broker is declared down at once.
 */
export function disconnected(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: ParamsOf<'broker.disconnected'>,
): void {
  const { broker, incarnation, session, byBroker, diedOf } = params;
  if (byBroker === true) leaderTerm.outages.lostConnections.note(params);
  leaderTerm.leases.liveness.disconnected(broker, incarnation, session, diedOf);
  leaderTerm.outages.witnesses.judgeSoon();
  const row = state.brokers.get(broker);
  const leaseOver = row && proofAfterClose(state, leaderTerm.leases.liveness, row, leaderTerm.nowMs());
  // If this declaration fails, the next tick tries again.
  if (leaseOver) leaderTerm.declare(broker, row.incarnation, 'down', { leaseOver }).catch(() => {});
}

/**
 * Counts a broker's request as a sign of life.
 *
 * @returns the row of the broker that sent the request
 * @throws EvenkeelError `broker_connected` if a newer connection has replaced the request's connection
 */
export function recordContact(leaderTerm: LeaderTerm, state: StateView, params: SessionParams): BrokerRow {
  const row = currentRow(state, params.broker, params.incarnation);
  if (!leaderTerm.leases.liveness.heard(params.broker, params.incarnation, params.session)) {
    throw new EvenkeelError(
      'broker_connected',
      `a newer connection of broker ${params.broker} has replaced this one`,
      REPLACED,
    );
  }
  return row;
}

/**
 * Returns the broker's row. Throws unless the given incarnation is the newest, and is neither down nor left.
 */
export function currentRow(state: StateView, broker: string, incarnation: number): BrokerRow {
  const row = state.brokers.get(broker);
  // An imported row comes from a cluster file: no process has registered for it yet.
  if (row === undefined || row.incarnation < incarnation || row.imported) {
    throw new EvenkeelError(
      'must_register',
      `incarnation ${incarnation} of broker ${broker} is unknown; register without an incarnation`,
    );
  }
  if (row.incarnation > incarnation) {
    throw new EvenkeelError(
      'stale_incarnation',
      `broker ${broker} has registered again: incarnation ${row.incarnation} replaced ${incarnation}`,
    );
  }
  if (row.lifecycle === 'down' || row.lifecycle === 'left') {
    throw new EvenkeelError(
      'must_register',
      `incarnation ${incarnation} of broker ${broker} is ${row.lifecycle}; register without an incarnation`,
    );
  }
  return row;
}
