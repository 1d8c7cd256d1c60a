// The form of a state that every release from 0.3.0 on can read. Backups carry it for their clients (src/backup/file.ts).
import { hasReached } from '../../../placement/model/features.ts';
import { asOf, policyFields, stopFields } from '../../../placement/model/index.ts';
import { ADDED_EVENTS, historyFields, type HistoryRow } from '../tables/history-row.ts';
import { tokenRowFields } from '../tables/tokens.ts';
import { assignmentRowFields, brokerRowFields, originFields, resourceRowFields } from '../types.ts';
import type { Captured } from './parts.ts';

/** The newest cluster version of release 0.3.0. */
const BASELINE = 4;

export function isAboveBaseline({ header }: Captured): boolean {
  return hasReached(header, BASELINE + 1);
}

/** Leaves out the fields of later cluster versions, and the rows that a restore drops anyway. */
export function atBaseline({ header, ...rows }: Captured): Captured {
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
