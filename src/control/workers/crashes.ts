import { namedResources, worksOn } from '../../../placement/model/broker/workers.ts';
import {
  isServing,
  policyInForce,
  releaseOf,
  type BrokerRegistration,
} from '../../../placement/model/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import { TIMES } from '../../../placement/service/index.ts';

/**
 * Returns the worker that has crashed and whose place this registration takes, or `null`. That is the last process of the
 * same id, or else a worker of the same resource: a service that restarts often picks a new id each time. Each crash has
 * one successor, so other workers that join meanwhile get their shards as usual. Another release starts with a clean record.
 */
export function takeCrashedPredecessor(
  state: StateView,
  liveness: Liveness,
  registration: BrokerRegistration,
  nowMs: number,
): string | null {
  const { id, labels } = registration;
  const resources = namedResources(labels);
  if (resources.length === 0 || policyInForce(state.policy).dampForMs === 0) return null;
  const crashedAtMs = (row: BrokerRow): number | null => {
    if (releaseOf(row) !== releaseOf(registration)) return null;
    if (row.imported || (row.shutdown ?? row.maintenance) !== undefined || row.lifecycle === 'left')
      return null;
    const atMs = row.downSinceMs ?? nowMs - liveness.silentForMs(row.id, row.incarnation);
    return nowMs - atMs < TIMES.restartMs ? atMs : null;
  };
  const own = state.brokers.get(id);
  if (own !== undefined) return crashedAtMs(own) === null ? null : id;
  let last: { readonly row: BrokerRow; readonly atMs: number } | null = null;
  const unheard = new Set(liveness.unheard(state.brokers.values()));
  for (const row of state.brokers.values()) {
    if (isServing(row) && !unheard.has(row.id)) continue;
    const atMs = crashedAtMs(row);
    if (atMs === null || atMs < (last?.atMs ?? 0) || liveness.hasSuccessor(row)) continue;
    if (resources.some(({ resource }) => worksOn(row.labels, resource))) last = { row, atMs };
  }
  if (last !== null) liveness.noteSuccessor(last.row);
  return last?.row.id ?? null;
}
