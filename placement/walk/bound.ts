import { isFailing, type Broker } from '../model/index.ts';
import { bestOf, standingOf, isSound, successorRank, type Rank } from '../service/index.ts';
import { handOver } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import type { Service } from './service.ts';
import { watchedUntilMs } from './suspects.ts';

/** A worker takes part only this long after it has registered, so that a layout or a deploy comes first, ms. */
const GRACE_MS = 3_000;

/**
 * Keeps the bound that stands above every hold: no worker keeps more than twice its share while a sound one has less than
 * its own. A damped worker keeps only its share. Where nothing holds shards back, the layout decides, and may weigh loads.
 *
 * @param settlingSinceMs the time of the first event that no layout has answered; `Infinity` if there is none
 */
export function keepBound(pass: Pass, settlingSinceMs: number): void {
  const { cluster, policy } = pass;
  if (policy.paused || policy.approval === 'rebalance') return;
  for (const [key, workers] of cluster.workersOf) {
    if (!cluster.resources.has(key) || !cluster.hasOwnPace(`${key}/0`)) continue;
    const service = pass.service(key);
    // If loads count, the standing layout may have left a worker with few shards on purpose.
    const sinceMs =
      cluster.assignments.get(`${key}/0`)?.load === undefined && settlingSinceMs < Infinity
        ? 0
        : settlingSinceMs;
    const isSettling = (to: Broker): boolean =>
      to.registeredAtMs >= sinceMs || service.balancesAtMs(to) > pass.nowMs;
    if (workers.some((worker) => standingOf(worker, service.deploy) !== 'ready' || isSettling(worker)))
      relieve(pass, service, isSettling);
  }
}

function relieve(pass: Pass, service: Service, isSettling: (to: Broker) => boolean): void {
  const { workers, deploy } = service;
  const isOver = (worker: Broker): boolean => {
    const share = service.shareOf(worker);
    const most = worker.damping === undefined ? service.boundOf(worker) : Math.ceil(share);
    return share > 0 && worker.cordon === undefined && service.shardsOf(worker.id) > most;
  };
  const isUnder = (worker: Broker): boolean =>
    service.shardsOf(worker.id) < service.shareOf(worker) && pass.hasCapacity(worker.id);
  if (!workers.some(isOver)) return;
  // They are under their share because shards fail on them. Their damping may not be applied yet.
  const failing = new Set(
    Array.from(pass.reports.mayLeave ?? [], (shard) => pass.cluster.failing.get(shard)?.leader),
  );
  const takers = workers.filter((worker) => {
    if (!isSound(worker) || failing.has(worker.id) || !isUnder(worker) || pass.isLate(worker.id))
      return false;
    // Without this, no row might change until the worker can take part.
    pass.wakeAt(Math.max(worker.registeredAtMs + GRACE_MS, pass.nowMs + pass.policy.passIntervalMs));
    return pass.isHeard(worker.id) && pass.nowMs >= worker.registeredAtMs + GRACE_MS;
  });
  const hasSlot = (from: string, to: string): boolean =>
    pass.ephemeralSlots.allows(service.resource, { copied: false, from, to });
  const rankOf = (to: Broker): Rank => [
    ...successorRank(to, { deploy }),
    service.shardsOf(to.id) / to.weight,
  ];
  /** The workers for which no taker is left in this pass. */
  const stuck = new Set<string>();
  for (const row of takers.length === 0 ? [] : service.movable()) {
    if (pass.ephemeralSlots.isSpent) return;
    const from = pass.cluster.brokers.get(row.leader)!;
    if (stuck.has(from.id) || isFailing(row) || !isOver(from) || watchedUntilMs(pass, row) > pass.nowMs)
      continue;
    const isHeld = deploy !== null || standingOf(from, deploy) !== 'ready';
    const mayTake = (to: Broker): boolean =>
      (isHeld || isSettling(to)) && isUnder(to) && hasSlot(from.id, to.id) && pass.mayHold(row, to.id);
    const to = bestOf(takers.filter(mayTake), rankOf);
    if (to === undefined || pass.stopped.by({ row, from: from.id, to: to.id, drops: from.id })) {
      stuck.add(from.id);
      continue;
    }
    const why = byRule('bound', `${from.id} has too many shards, and ${to.id} has less than its share`);
    handOver(pass, row, { to: to.id, reason: 'balance' }, why);
  }
}
