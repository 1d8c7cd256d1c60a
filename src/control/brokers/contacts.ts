import type { BrokerContacts } from '../../node/index.ts';
import type { StateView } from '../../state/index.ts';
import type { LeaderTerm } from '../leader-term.ts';

/** Returns what this leader has heard of the brokers that should be running. */
export function brokerContacts(leaderTerm: LeaderTerm, state: StateView): BrokerContacts {
  const { liveness } = leaderTerm;
  const brokers = [...state.brokers.values()]
    .filter(({ lifecycle, imported }) => !imported && (lifecycle === 'live' || lifecycle === 'draining'))
    .map((row) => ({
      id: row.id,
      connected: liveness.sessionLives(row),
      heardAgoMs: Math.round(liveness.silentForMs(row.id, row.incarnation)),
    }));
  return { nowMs: leaderTerm.nowMs(), brokers };
}
