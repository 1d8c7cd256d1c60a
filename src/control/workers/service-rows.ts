import { worksOn } from '../../../placement/model/broker/workers.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../../state/index.ts';

/** Returns the workers of a resource, including those that are gone. */
export function workersOf({ brokers }: StateView, resource: string): BrokerRow[] {
  return [...brokers.values()].filter(({ labels }) => worksOn(labels, resource));
}

/** Whether some placed shard of the resource fits. */
export function hasShard(state: StateView, resource: string, fits: (row: AssignmentRow) => boolean): boolean {
  const { shards = 0 } = state.resources.get(resource) ?? {};
  for (let number = 0; number < shards; number++) {
    const row = state.assignments.get(`${resource}/${number}`);
    if (row !== undefined && fits(row)) return true;
  }
  return false;
}
