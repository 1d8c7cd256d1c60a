import { computeArrivals, isLive, type Arrivals, type Assignment, type Broker } from '../model/index.ts';
import { deployAmong, type Deploy } from './deploy.ts';
import type { PassView } from './pass-view.ts';
import { Quotas } from './quotas.ts';
import { tierOf, type Tier } from './tiers.ts';
import { TIMES } from './times.ts';

export interface ServicePass extends PassView {
  service(resource: string): Service;
}

/** A resource and its workers, as one pass sees them. */
export class Service {
  readonly resource: string;
  /**
   * The resource's workers, including the workers that are gone. The list is empty for a resource of brokers.
   */
  readonly workers: readonly Broker[];
  readonly deploy: Deploy | null;
  readonly quotas: Quotas;
  /**
   * Until this cluster time (ms), a stopping worker keeps its shards and waits for the verdict on a release
   * on trial. The shards then move only once.
   */
  readonly verdictDueAtMs: number;
  readonly #pass: PassView;
  #arrivals: Arrivals | null = null;

  constructor(pass: PassView, resource: string) {
    this.#pass = pass;
    this.resource = resource;
    this.workers = pass.cluster.workersOf.get(resource) ?? [];
    this.deploy = deployAmong(this.workers, pass.nowMs);
    this.quotas = new Quotas(pass, this);
    this.verdictDueAtMs = this.workers
      .filter((worker) => worker.untried === true && isLive(worker) && worker.damping === undefined)
      .reduce((latest, { registeredAtMs }) => Math.max(latest, registeredAtMs + TIMES.verdictMs), 0);
  }

  tierOf(worker: Broker): Tier {
    return tierOf(worker, this.deploy);
  }

  /**
   * Returns the cluster time (ms) from which a broker gets shards for the sake of balance. There is no wait
   * if an operator has asked for the layout.
   */
  balancesAtMs(broker: Broker): number {
    const { cluster, nowMs } = this.#pass;
    if (cluster.facts.layout?.because.some(({ event }) => event === 'rebalance') === true) return 0;
    this.#arrivals ??= computeArrivals(cluster.resources.get(this.resource)!, this.workers, {
      ...cluster.facts,
      nowMs,
    });
    return this.#arrivals.balancesAtMs(broker);
  }

  /** The shards that a worker owns once the moves in flight, and the steps of this pass, have finished. */
  shardsOf(id: string): number {
    return this.#pass.cluster.leadershipsIn(this.resource, id) + this.#pass.gained(this.resource, id);
  }

  /** Yields the rows that could start a move now. It reads every row of the resource. */
  *movable(): Iterable<Assignment> {
    const { cluster, written, reports } = this.#pass;
    for (let number = (cluster.resources.get(this.resource)?.shards ?? 0) - 1; number >= 0; number--) {
      const row = cluster.assignments.get(`${this.resource}/${number}`);
      if (row?.state !== 'active' || row.move !== null || written.has(row.shard)) continue;
      if (reports.stuckSaves?.has(row.shard) === true || reports.savedLater?.has(row.shard) === true)
        continue;
      if (cluster.leaderServes(row) && this.#pass.isHeard(row.leader)) yield row;
    }
  }
}
