import { DEFAULT_POLICY, type Policy } from '../../../placement/model/index.ts';
import {
  ClusterState,
  EMPTY_HEADER,
  hashAssignment,
  type AssignmentRow,
  type BrokerRow,
  type ResourceRow,
} from '../../state/index.ts';
import type { OldImportPart } from './commands.ts';
import { stagePart } from './rules/import.ts';
import { SERVED } from './rules/row.ts';

/** A decoded snapshot of format 1. */
export interface OldSnapshot {
  readonly header: {
    readonly appliedIndex: number;
    readonly revision: number;
    readonly timeMs: number;
    readonly policy: Partial<Policy>;
    readonly policyRevision: number;
    readonly firstRegisteredAtMs: number | null;
    readonly maxGeneration: number;
    readonly incarnationFloor: number;
    readonly phase: number;
  };
  readonly brokers: readonly Omit<BrokerRow, 'starts'>[];
  readonly resources: readonly ResourceRow[];
  readonly assignments: readonly (Omit<AssignmentRow, 'served'> & { readonly moved?: unknown })[];
  /** The sessions, in the order of their last use. */
  readonly sessions: readonly { readonly session: number; readonly floor: number }[];
  readonly answers: readonly { readonly session: number; readonly n: number }[];
  /** The staged parts, with those of the oldest import first. */
  readonly imports: readonly (OldImportPart & { readonly firstIndex: number })[];
}

/** Returns the state in a snapshot of 0.0.0, without its sessions and the notes of its planner. */
export function loadOldSnapshot(snapshot: OldSnapshot): ClusterState {
  const state = new ClusterState();
  for (const row of snapshot.brokers) state.loadBroker({ ...row, starts: null });
  for (const row of snapshot.resources) state.loadResource(row);
  for (const { moved: _moved, ...old } of snapshot.assignments) {
    const row = { ...old, served: SERVED };
    state.loadAssignments([row], hashAssignment(row));
  }
  for (const part of snapshot.imports) stagePart(state, part, part.firstIndex);
  const { phase: _phase, policy, ...header } = snapshot.header;
  state.loadHeader({ ...EMPTY_HEADER, ...header, policy: { ...DEFAULT_POLICY, ...policy } });
  completeHeader(state);
  return state;
}

/**
 * Fills in the parts of the header that 0.0.0 did not have. Its rows have no layout, like those of an import,
 * so the event `imported` asks for one.
 */
export function completeHeader(state: ClusterState): void {
  const event = { serial: state.revision, atMs: state.timeMs, cause: { event: 'imported' } } as const;
  const events = state.resources.size === 0 ? [] : [event];
  state.loadHeader({ ...state.header, events, hashAt: EMPTY_HEADER.hashAt });
}
