import { isFailing, type Broker, type PendingEvent } from '../../model/index.ts';
import { resourcesOfCause } from '../services.ts';
import type { Service, ServicePass } from '../service.ts';
import { watchedUntilMs } from './suspects.ts';
import { ownerForSurplus } from '../next-owner.ts';
import type { ServiceMove } from '../pass-view.ts';
import { isTrusted } from '../tiers.ts';
import { TIMES } from '../times.ts';

/** The layouts that will follow the stored one. */
interface ComingLayouts {
  /** The events that will replace the layout, and that no layout has read. */
  readonly replacing: readonly PendingEvent[];
  readonly isUnderWay: boolean;
}

/**
 * Yields hand-overs from workers over their quota to healthy workers under their share, even during a deploy
 * or a settle time. At other times the layout decides, and may weigh loads.
 *
 * A layout that does not know of a hand-over would leave the service uneven for good. So a relief chooses its own
 * moves only if another layout is sure to follow. Otherwise it only starts moves of the stored layout early.
 */
export function* reliefMoves(pass: ServicePass, coming: ComingLayouts): Iterable<ServiceMove> {
  const { cluster, policy } = pass;
  if (policy.paused || policy.approval === 'rebalance') return;
  const replacing = coming.replacing.map(({ atMs, cause }) => ({
    atMs,
    keys: resourcesOfCause(cause, cluster.brokers),
  }));
  for (const [key, workers] of cluster.workersOf) {
    if (!cluster.resources.has(key) || !cluster.hasOwnPace(`${key}/0`)) continue;
    const service = pass.service(key);
    // The layout for an event of other resources may cover only those.
    const first = replacing.find(({ keys }) => keys.length === 0 || keys.includes(key));
    const nextSinceMs = first?.atMs ?? Infinity;
    // If the shards have loads, the current layout may have left a worker with few shards on purpose. Then
    // only workers that have joined since count as waiting for the next one.
    const sinceMs =
      cluster.assignments.get(`${key}/0`)?.load === undefined && nextSinceMs < Infinity ? 0 : nextSinceMs;
    const awaitsLayout = (to: Broker): boolean => to.registeredAtMs >= sinceMs;
    const awaitsAims = (to: Broker): boolean =>
      !coming.isUnderWay && (replacing.length > 0 || service.balancesAtMs(to) > pass.nowMs);
    if (
      workers.some(
        (worker) => service.tierOf(worker) !== 'ready' || awaitsLayout(worker) || awaitsAims(worker),
      )
    )
      yield* relieve(pass, service, { awaitsLayout, awaitsAims });
  }
}

/** Why a ready worker gets no shards from the layout yet. */
interface Waits {
  /** Whether the next layout has yet to give it its share. */
  readonly awaitsLayout: (to: Broker) => boolean;
  /** Whether the stored layout's moves to it wait for the service's settle time, or for any event to settle. */
  readonly awaitsAims: (to: Broker) => boolean;
}

function* relieve(
  pass: ServicePass,
  service: Service,
  { awaitsLayout, awaitsAims }: Waits,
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
  const waiting = takers.filter(awaitsLayout);
  const aimedAt = Map.groupBy(takers.filter(awaitsAims), ({ id }): string | undefined => id);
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
    const free = isHeld ? takers : waiting;
    const mayTake = (to: Broker): boolean =>
      quotas.isUnder(to) && hasSlot(from.id, to.id) && pass.mayHold(row, to.id);
    const candidates = free.length > 0 ? free : (aimedAt.get(row.aim?.leader) ?? []);
    const to = ownerForSurplus(service, candidates.filter(mayTake));
    if (to === undefined || pass.stopped.by({ row, from: from.id, to: to.id, drops: from.id })) {
      // The next row may have another aim.
      if (free.length > 0) stuck.add(from.id);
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
