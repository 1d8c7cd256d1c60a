import { isLive, type Broker } from '../model/index.ts';
import type { Deploy } from './deploy.ts';
import type { PassView } from './pass-view.ts';
import { isTrusted } from './tiers.ts';

/** No worker keeps more than this many times its equal share, whatever the tiers of the workers are. */
const MOST_SHARES = 2;
/** The number of a resource's shards that all workers of a release on trial may have together. */
export const TRIAL_QUOTA = 1;

interface Counted {
  readonly resource: string;
  readonly workers: readonly Broker[];
  readonly deploy: Deploy | null;
  shardsOf(id: string): number;
}

/** How many shards of a service each worker may have. */
export class Quotas {
  readonly #pass: PassView;
  readonly #service: Counted;
  #sharing: { readonly workers: ReadonlySet<Broker>; readonly weight: number } | null = null;

  constructor(pass: PassView, service: Counted) {
    this.#pass = pass;
    this.#service = service;
  }

  /**
   * Whether the worker has too many shards, and should give some up. A damped worker keeps only its share,
   * and a cordoned worker keeps all that it has.
   */
  isOver(worker: Broker): boolean {
    const share = this.#shareOf(worker);
    const most = worker.damping === undefined ? this.#boundOf(worker) : Math.ceil(share);
    return share > 0 && worker.cordon === undefined && this.#service.shardsOf(worker.id) > most;
  }

  isUnder(worker: Broker): boolean {
    return this.#service.shardsOf(worker.id) < this.#shareOf(worker) && this.#pass.hasCapacity(worker.id);
  }

  /**
   * Returns how many more shards the worker may take over. There is a limit only during a deploy, because
   * only a deploy prefers a worker so strongly that it could exceed its bound.
   */
  roomOn(id: string): number {
    if (this.#service.deploy === null) return Infinity;
    return Math.max(0, this.#boundOf(this.#pass.cluster.brokers.get(id)!) - this.#service.shardsOf(id));
  }

  /** A worker's equal share of the shards, by weight; 0 if it has no part in them. */
  #shareOf(worker: Broker): number {
    const { workers, weight } = (this.#sharing ??= this.#whoShares());
    const { shards = 0 } = this.#pass.cluster.resources.get(this.#service.resource) ?? {};
    return workers.has(worker) ? (shards * worker.weight) / weight : 0;
  }

  /** The most shards that a worker may keep while a healthy worker has less than its share. */
  #boundOf(worker: Broker): number {
    return Math.max(1, Math.floor(MOST_SHARES * this.#shareOf(worker)));
  }

  /**
   * Returns the workers that share the shards: the healthy workers, and any other worker that has shards. If
   * the resource has leader zones, only the workers of the best zone count.
   */
  #whoShares(): { workers: Set<Broker>; weight: number } {
    const { cluster } = this.#pass;
    const zones =
      cluster.resources.get(this.#service.resource)?.leaderZones ?? cluster.facts.policy.leaderZones ?? [];
    const staying = this.#service.workers.filter(
      (worker) =>
        isLive(worker) &&
        worker.shutdown === undefined &&
        (isTrusted(worker) || cluster.leadershipsIn(this.#service.resource, worker.id) > 0),
    );
    const best = zones.find((zone) => staying.some((worker) => worker.zone === zone));
    const workers = best === undefined ? staying : staying.filter(({ zone }) => zone === best);
    return { workers: new Set(workers), weight: workers.reduce((sum, { weight }) => sum + weight, 0) };
  }
}
