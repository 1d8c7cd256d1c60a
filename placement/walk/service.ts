import { arrivalsOf, isLive, type Arrivals, type Assignment, type Broker } from '../model/index.ts';
import { deployAmong, isSound, type Deploy } from '../service/index.ts';
import type { Cluster } from './cluster.ts';

/** No hold lets a worker keep more than this many equal shares. */
const MOST_SHARES = 2;
/** How long after its registration a worker's trial may keep stopping workers waiting, ms. */
const VERDICT_MS = 5_000;

/** What a service reads of its pass. */
interface PassSoFar {
  readonly cluster: Cluster;
  readonly nowMs: number;
  readonly written: ReadonlyMap<string, Assignment>;
  gained(resource: string, id: string): number;
  isHeard(id: string): boolean;
}

/** A resource and its workers, as one pass sees them. */
export class Service {
  readonly resource: string;
  /** Including those that are gone. Empty for a resource of brokers. */
  readonly workers: readonly Broker[];
  readonly deploy: Deploy | null;
  /** Until when a stopping worker keeps its shards for a release on trial, so that they move once; cluster time in ms. */
  readonly verdictDueAtMs: number;
  readonly #pass: PassSoFar;
  #arrivals: Arrivals | null = null;
  #sharing: { readonly workers: ReadonlySet<Broker>; readonly weight: number } | null = null;

  constructor(pass: PassSoFar, resource: string) {
    this.#pass = pass;
    this.resource = resource;
    this.workers = pass.cluster.workersOf.get(resource) ?? [];
    this.deploy = deployAmong(this.workers, pass.nowMs);
    this.verdictDueAtMs = this.workers
      .filter((worker) => worker.untried === true && isLive(worker) && worker.damping === undefined)
      .reduce((latest, { registeredAtMs }) => Math.max(latest, registeredAtMs + VERDICT_MS), 0);
  }

  /** From when a broker gets shards for balance, cluster time in ms. A layout that an operator has asked for does not wait. */
  balancesAtMs(broker: Broker): number {
    const { cluster, nowMs } = this.#pass;
    if (cluster.facts.layout?.because.some(({ event }) => event === 'rebalance') === true) return 0;
    this.#arrivals ??= arrivalsOf(cluster.resources.get(this.resource)!, this.workers, {
      ...cluster.facts,
      nowMs,
    });
    return this.#arrivals.balancesAtMs(broker);
  }

  /** The shards that a worker owns once the moves in flight, and the steps of this pass, have finished. */
  shardsOf(id: string): number {
    return this.#pass.cluster.leadershipsIn(this.resource, id) + this.#pass.gained(this.resource, id);
  }

  /** A worker's equal share of the shards, by weight; 0 if it has no part in them. */
  shareOf(worker: Broker): number {
    const { workers, weight } = (this.#sharing ??= this.#whoShares());
    const { shards = 0 } = this.#pass.cluster.resources.get(this.resource) ?? {};
    return workers.has(worker) ? (shards * worker.weight) / weight : 0;
  }

  /** The most shards that a worker may keep while a sound one has less than its share. */
  boundOf(worker: Broker): number {
    return Math.max(1, Math.floor(MOST_SHARES * this.shareOf(worker)));
  }

  /** Yields the rows that could start a move now. It reads every row of the resource. */
  *movable(): Iterable<Assignment> {
    const { cluster, written } = this.#pass;
    for (let number = (cluster.resources.get(this.resource)?.shards ?? 0) - 1; number >= 0; number--) {
      const row = cluster.assignments.get(`${this.resource}/${number}`);
      if (row?.state !== 'active' || row.move !== null || written.has(row.shard)) continue;
      if (cluster.leaderServes(row) && this.#pass.isHeard(row.leader)) yield row;
    }
  }

  /** The sound workers, and the others that have shards. Where zones are preferred, only those of the best zone. */
  #whoShares(): { workers: Set<Broker>; weight: number } {
    const { cluster } = this.#pass;
    const zones = cluster.resources.get(this.resource)?.leaderZones ?? cluster.facts.policy.leaderZones ?? [];
    const staying = this.workers.filter(
      (worker) =>
        isLive(worker) &&
        worker.shutdown === undefined &&
        (isSound(worker) || cluster.leadershipsIn(this.resource, worker.id) > 0),
    );
    const best = zones.find((zone) => staying.some((worker) => worker.zone === zone));
    const workers = best === undefined ? staying : staying.filter(({ zone }) => zone === best);
    return { workers: new Set(workers), weight: workers.reduce((sum, { weight }) => sum + weight, 0) };
  }
}
