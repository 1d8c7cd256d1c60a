import type { Clock } from '../platform/clock.ts';
import { DueLater, type DueRow } from '../../placement/model/index.ts';
import type { StateView } from '../state/index.ts';
import { inSlices } from '../platform/slices.ts';

/** Lists what follows at a set time if nobody acts. @param nowMs - cluster time. */
export async function listDue(state: StateView, clock: Clock, nowMs: number): Promise<DueRow[]> {
  const { policy, stops } = state;
  const brokers = [...state.brokers.values()];
  const due = new DueLater({ brokers, resources: [...state.resources.values()], policy, stops, nowMs });
  await inSlices(due.needsAssignments ? state.assignments.list() : [], clock, (row) => due.add(row));
  return due.list();
}
