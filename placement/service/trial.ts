import { isFailing, type Assignment, type Broker } from '../model/index.ts';

/** Whether a shard works in the old release, so that its failure would say something about a new one. */
export function suitsTrial(row: Assignment, brokers: ReadonlyMap<string, Broker>): boolean {
  const isOld = (id: string): boolean => brokers.has(id) && brokers.get(id)?.untried !== true;
  const oldFailures = row.failed?.on.filter(isOld).length ?? 0;
  // One past failure is tolerated, because it may have been the fault of that worker.
  return row.parked === undefined && oldFailures <= (isFailing(row) ? 0 : 1);
}
