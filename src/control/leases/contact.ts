import { EvenkeelError } from '../../errors.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import type { ParamsOf, SessionParams } from '../../node/index.ts';
import type { LeaderTerm } from '../leader-term.ts';
import { proofAfterClose } from './proofs-of-death.ts';

/** `error.data` for a connection that a newer one of the same registration has replaced. */
const REPLACED = { replaced: true } as const;

/** Records that the connection of a session closed, as the node that had it reports. */
export function disconnected(
  leaderTerm: LeaderTerm,
  state: StateView,
  params: ParamsOf<'broker.disconnected'>,
): void {
  const { broker, incarnation, session, byBroker, diedOf } = params;
  if (byBroker === true) leaderTerm.outages.lostConnections.note(params);
  leaderTerm.leases.liveness.disconnected(broker, incarnation, session, diedOf);
  const row = state.brokers.get(broker);
  const leaseOver = row && proofAfterClose(state, leaderTerm.leases.liveness, row, leaderTerm.nowMs());
  // If this fails, the next tick tries again.
  if (leaseOver) leaderTerm.declare(broker, row.incarnation, 'down', { leaseOver }).catch(() => {});
}

/**
 * Counts a broker's request as a sign of life.
 *
 * @returns the row of the incarnation that sent it
 * @throws EvenkeelError `broker_connected` if a newer connection has replaced this one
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

/** Returns the broker's row. Throws unless that incarnation is the newest and neither down nor left. */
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
