import {
  isServing,
  policyInForce,
  releaseOf,
  type BrokerRegistration,
} from '../../../placement/model/index.ts';
import { isExpectedToRun, resourcesOf, TIMES } from '../../../placement/service/index.ts';
import type { BrokerRow } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import type { Facts } from './facts.ts';
import { ofKind, type Incident } from './incidents.ts';

/**
 * Finds the crashed worker that a registration replaces, and returns its id with the updated incidents. The
 * predecessor is the last process with the same id, or else a worker of the same resource, because a service
 * that restarts often picks a new id each time. A worker of another release has no predecessor, and starts
 * with a clean record.
 */
export function findCrashedPredecessor(
  { state, nowMs }: Facts,
  incidents: readonly Incident[],
  liveness: Pick<Liveness, 'heardAtMs' | 'silentForMs' | 'unheard'>,
  registration: BrokerRegistration,
): { id: string; incidents: readonly Incident[] } | null {
  const resources = resourcesOf(registration);
  if (resources.length === 0 || policyInForce(state.policy).dampForMs === 0) return null;
  const crashedAtMs = (row: BrokerRow): number =>
    row.downSinceMs ?? nowMs - liveness.silentForMs(row.id, row.incarnation);
  const excused = new Map(
    ofKind(incidents, 'excuse').map(({ worker, incarnation }) => [worker, incarnation]),
  );
  const counts = (row: BrokerRow): boolean =>
    isExpectedToRun(row) &&
    excused.get(row.id) !== row.incarnation &&
    releaseOf(row) === releaseOf(registration) &&
    nowMs - crashedAtMs(row) < TIMES.restartMs;
  const own = state.brokers.get(registration.id);
  if (own !== undefined) return counts(own) ? { id: own.id, incidents } : null;
  const unheard = new Set(liveness.unheard(state.brokers.values()));
  const replaced = new Map(
    ofKind(incidents, 'replacement').map(({ worker, heardAtMs }) => [worker, heardAtMs]),
  );
  const last = [...state.brokers.values()]
    .filter((row) => (!isServing(row) || unheard.has(row.id)) && counts(row))
    .filter((row) => replaced.get(row.id) !== liveness.heardAtMs(row))
    .filter((row) => resourcesOf(row).some((resource) => resources.includes(resource)))
    .sort((a, b) => crashedAtMs(a) - crashedAtMs(b))
    .at(-1);
  if (last === undefined) return null;
  const kept = incidents.filter((each) => each.kind !== 'replacement' || nowMs - each.atMs < TIMES.restartMs);
  return {
    id: last.id,
    incidents: [
      ...kept,
      { kind: 'replacement', worker: last.id, heardAtMs: liveness.heardAtMs(last), atMs: nowMs },
    ],
  };
}
