import { isFailing, type Broker } from '../../model/index.ts';
import type { Service, ServicePass } from '../service.ts';
import { watchedUntilMs } from './suspects.ts';
import { ownerForSurplus } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import { isTrusted } from '../tiers.ts';
import { TIMES } from '../times.ts';

/**
 * Yields hand-overs from workers over their quota to healthy workers under their share, even during a deploy
 * or a settle time. While all workers are ready this does nothing, because the layout then decides, and may
 * weigh loads.
 *
 * @param settlingSinceMs - the time of the first event that waits for a layout to begin; `Infinity` if there is
 * none
 */
export function* reliefMoves(pass: ServicePass, settlingSinceMs: number): Iterable<ServiceMove> {
  const { cluster, policy } = pass;
  if (policy.paused || policy.approval === 'rebalance') return;
  for (const [key, workers] of cluster.workersOf) {
    if (!cluster.resources.has(key) || !cluster.hasOwnPace(`${key}/0`)) continue;
    const service = pass.service(key);
    // If the shards have loads, the current layout may have left a worker with few shards on purpose. Then
    // only workers that have joined since count as settling.
    const sinceMs =
      cluster.assignments.get(`${key}/0`)?.load === undefined && settlingSinceMs < Infinity
        ? 0
        : settlingSinceMs;
    const isSettling = (to: Broker): boolean =>
      to.registeredAtMs >= sinceMs || service.balancesAtMs(to) > pass.nowMs;
    if (workers.some((worker) => service.tierOf(worker) !== 'ready' || isSettling(worker)))
      yield* relieve(pass, service, isSettling);
  }
}

function* relieve(
  pass: ServicePass,
  service: Service,
  isSettling: (to: Broker) => boolean,
): Iterable<ServiceMove> {
  const { workers, deploy, quotas } = service;
  if (!workers.some((worker) => quotas.isOver(worker))) return;
  // These workers are under their share only because shards fail on them, so they must not take more. Their
  // damping may not be applied yet.
  const failing = new Set(
    Array.from(pass.reports.mayLeave ?? [], (shard) => pass.cluster.failing.get(shard)?.leader),
  );
  const takers = workers.filter((worker) => {
    if (!isTrusted(worker) || failing.has(worker.id) || !quotas.isUnder(worker) || pass.isLate(worker.id))
      return false;
    // No row changes when the worker's grace time ends, so ask for a pass at that time.
    pass.wakeAt(Math.max(worker.registeredAtMs + TIMES.graceMs, pass.nowMs + pass.policy.passIntervalMs));
    return pass.isHeard(worker.id) && pass.nowMs >= worker.registeredAtMs + TIMES.graceMs;
  });
  const hasSlot = (from: string, to: string): boolean =>
    pass.ephemeralSlots.allows(service.resource, { copied: false, from, to });
  /** The workers for which no taker is left in this pass. */
  const stuck = new Set<string>();
  for (const row of takers.length === 0 ? [] : service.movable()) {
    if (pass.ephemeralSlots.isSpent) return;
    const from = pass.cluster.brokers.get(row.leader)!;
    if (
      stuck.has(from.id) ||
      isFailing(row) ||
      !quotas.isOver(from) ||
      watchedUntilMs(pass, row) > pass.nowMs
    )
      continue;
    const isHeld = deploy !== null || service.tierOf(from) !== 'ready';
    const mayTake = (to: Broker): boolean =>
      (isHeld || isSettling(to)) && quotas.isUnder(to) && hasSlot(from.id, to.id) && pass.mayHold(row, to.id);
    const to = ownerForSurplus(service, takers.filter(mayTake));
    if (to === undefined || pass.stopped.by({ row, from: from.id, to: to.id, drops: from.id })) {
      stuck.add(from.id);
      continue;
    }
    yield {
      row,
      to: to.id,
      rule: 'bound',
      detail: `${from.id} has too many shards, and ${to.id} has less than its share`,
    };
  }
}
