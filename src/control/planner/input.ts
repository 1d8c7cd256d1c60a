import type { PlacementSnapshot, Reports } from '../../../placement/model/index.ts';
import type { LayoutProgress, Shown } from '../../../placement/plan/index.ts';
import type { Facts } from '../../../placement/walk/index.ts';
import type { StateView } from '../../state/index.ts';

/** A planner's input besides the state. */
export interface PlanInput {
  /** Only a plan that is shown reads it. */
  readonly shown?: Shown;
  /** Cluster time, whole ms. */
  readonly nowMs: number;
  readonly reports: Reports;
}

/** The input of a pass. */
export interface PassInput extends PlanInput {
  readonly layouts: LayoutProgress;
}

export function factsOf(state: StateView): Facts {
  const { policy, firstRegisteredAtMs, layout, stops, clusterVersion } = state;
  // A refused step needs no new layout. It was refused because of a later change, and a change that matters
  // to the layout raises its own event.
  const events = state.events.filter(({ cause }) => cause.event !== 'row_refused');
  return { policy, firstRegisteredAtMs, layout, events, stops, clusterVersion };
}

/** Returns the planner's input from this node's state. */
export function takeSnapshot(state: StateView, nowMs: number): PlacementSnapshot {
  return {
    nowMs,
    brokers: [...state.brokers.values()],
    resources: [...state.resources.values()],
    assignments: state.assignments.list(),
    ...factsOf(state),
  };
}
