// Converts a state to the form that every release from 0.3.0 on can read. Backups carry that form for older
// clients (src/backup/file.ts).
import { hasReached } from '../../../placement/model/features.ts';
import { asOf, MAX_COUNTER, policyFields, stopFields } from '../../../placement/model/index.ts';
import { ADDED_EVENTS, historyFields, type HistoryRow } from '../tables/history-row.ts';
import { tokenRowFields } from '../tables/tokens.ts';
import { assignmentRowFields, brokerRowFields, originFields, resourceRowFields } from '../types.ts';
import type { Captured } from './parts.ts';

/** The newest cluster version of release 0.3.0. */
const BASELINE = 4;

export function isAboveBaseline({ header }: Captured): boolean {
  return hasReached(header, BASELINE + 1);
}

/**
 * Returns the rows in the form of 0.3.0, which the CLIs of 0.3.0 and 0.4.0 take for the whole state. If that
 * form loses something that a restore needs, a counter is set to its limit. That is the only way to make
 * those CLIs store the file but refuse to restore it.
 */
export function atBaseline(rows: Captured): Captured {
  const known = withoutLaterFields(rows);
  const { policy, origin, longLeasesUntilMs, timeMs } = rows.header;
  // Dropping `balanceTotals: false` loses nothing, since those releases plan that way and the next upgrade
  // sets it again.
  const isKept = ([key, value]: [string, unknown]): boolean =>
    key in known.header.policy || (key === 'balanceTotals' && value === false);
  const isEnough =
    Object.entries(policy).every(isKept) &&
    origin.stranded === undefined &&
    longLeasesUntilMs <= timeMs &&
    known.resources.every((row, i) => row === rows.resources[i]) &&
    known.assignments.every((row, i) => row === rows.assignments[i]);
  return isEnough ? known : { ...known, header: { ...known.header, incarnationFloor: MAX_COUNTER } };
}

/**
 * Returns the rows without the fields that 0.3.0 does not know, and without the rows that a restore drops
 * anyway.
 */
function withoutLaterFields({ header, ...rows }: Captured): Captured {
  return {
    header: {
      ...header,
      clusterVersion: BASELINE,
      policy: asOf(BASELINE, policyFields)(header.policy),
      origin: asOf(BASELINE, originFields)(header.origin),
      stops: header.stops.map(asOf(BASELINE, stopFields)),
      layout: null,
      events: [],
      longLeasesUntilMs: 0,
      longestLeaseMs: 0,
    },
    brokers: rows.brokers.map(asOf(BASELINE, brokerRowFields)),
    resources: rows.resources.map(asOf(BASELINE, resourceRowFields)),
    assignments: rows.assignments.map(asOf(BASELINE, assignmentRowFields)),
    tokens: rows.tokens.map(asOf(BASELINE, tokenRowFields)),
    history: rows.history.map(asOf(BASELINE, historyFields)).map(knownEvent),
    layoutParts: [],
    sessions: [],
    answers: [],
    imports: [],
  };
}

/**
 * Turns an event that 0.3.0 does not know into `omitted`. Its id and time stay, since clients use them to
 * tell whether one backup continues another.
 */
function knownEvent(row: HistoryRow): HistoryRow {
  return row.event in ADDED_EVENTS
    ? { ...row, event: 'omitted', detail: ['omitted', '1'], because: [] }
    : row;
}
