import { namedResources, worksOn } from '../../../placement/model/broker/workers.ts';
import { isServing, policyInForce, type BrokerRegistration } from '../../../placement/model/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import type { Liveness } from './liveness.ts';

/** A crash that no worker has followed within this time is not part of a loop, ms. Kubernetes waits five minutes at most. */
const RESTART_WITHIN_MS = 360_000;

/**
 * Returns the worker that has crashed and whose place this registration takes, or `null`. That is the last process of the
 * same id, or else a worker of the same resource: a service that restarts often picks a new id each time. Each crash has
 * one successor, so other workers that join meanwhile get their shards as usual.
 */
export function crashedPredecessor(
  state: StateView,
  liveness: Liveness,
  { id, labels }: BrokerRegistration,
  nowMs: number,
): string | null {
  const resources = namedResources(labels);
  if (resources.length === 0 || policyInForce(state.policy).dampForMs === 0) return null;
  const crashedAtMs = (row: BrokerRow): number | null => {
    if (row.imported || (row.shutdown ?? row.maintenance) !== undefined || row.lifecycle === 'left')
      return null;
    if (isServing(row) && row.id !== id && liveness.sessionLives(row)) return null;
    const atMs = row.downSinceMs ?? nowMs - liveness.silentForMs(row.id, row.incarnation);
    return nowMs - atMs < RESTART_WITHIN_MS ? Math.max(atMs, row.registeredAtMs) : null;
  };
  const own = state.brokers.get(id);
  if (own !== undefined) return crashedAtMs(own) === null ? null : id;
  const peers = [...state.brokers.values()].filter((row) =>
    resources.some(({ resource }) => worksOn(row.labels, resource)),
  );
  const crashes = peers.flatMap((row) => {
    const atMs = crashedAtMs(row);
    return atMs === null ? [] : [{ worker: row.id, atMs }];
  });
  if (crashes.length === 0) return null;
  const joins = peers.map(({ registeredAtMs }) => registeredAtMs).sort((a, b) => b - a);
  // The latest `n` crashes have their successors if `n` workers have joined since the earliest of them.
  const open = crashes.sort((a, b) => b.atMs - a.atMs).find(({ atMs }, n) => (joins[n] ?? 0) <= atMs);
  return open?.worker ?? null;
}
