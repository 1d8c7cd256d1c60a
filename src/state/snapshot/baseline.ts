// The form of a state that every release from 0.3.0 on can read. Backups carry it for their clients (src/backup/file.ts).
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
 * Returns the rows in the form of 0.3.0. The CLIs of 0.3.0 and 0.4.0 take that form for the whole state. If it lacks something that
 * a restore keeps, it gets a counter at its limit: that is the one thing for which they refuse to restore a file that they store.
 */
export function atBaseline(rows: Captured): Captured {
  const known = withoutLaterFields(rows);
  const { policy, origin, longLeasesUntilMs, timeMs } = rows.header;
  // Those releases plan as `balanceTotals: false` does, and the next upgrade sets it again.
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

/** It also leaves out the rows that a restore drops. */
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

/** A later kind of event keeps its number and time, by which clients tell whether one backup continues another. */
function knownEvent(row: HistoryRow): HistoryRow {
  return row.event in ADDED_EVENTS
    ? { ...row, event: 'omitted', detail: ['omitted', '1'], because: [] }
    : row;
}
