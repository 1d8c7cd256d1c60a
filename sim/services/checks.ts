import { splitShard } from '../../placement/model/index.ts';
import type { StateView } from '../../src/state/index.ts';
import { OwnerChecks } from '../checks/owners.ts';
import { SHARDS, type Fleet } from './fleet.ts';

/** How long a worker may have more than twice its share: a new worker's grace, and a few hand-overs, ms. */
const OVER_BOUND_MS = 10_000;

/** What must hold at every moment of a service's life. */
export class FleetChecks {
  readonly #fleet: Fleet;
  readonly #owners = new OwnerChecks();
  /** For each worker, since when it has had more than twice its share. */
  #overSinceMs = new Map<string, number>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  check(state: StateView, nowMs: number): void {
    const { pods, poison, cured } = this.#fleet;
    this.#owners.check(
      pods.flatMap(({ id, worker }) => (worker?.shards() ?? []).map((own) => ({ ...own, owner: id }))),
    );
    for (const { id, release, worker } of pods)
      if (release.fault !== undefined && worker?.ready === true)
        throw new Error(`unsafe: ${id} is ready, and its release ${release.fault}`);
    for (const { shard, parked } of state.assignments.list())
      if (parked !== undefined && ![...poison, ...cured].includes(splitShard(shard).number))
        throw new Error(`unserved: ${shard} is parked, and is sound`);
    this.#checkBound(state, nowMs);
  }

  /**
   * Returns the shards that no worker serves, apart from poison shards and those whose handlers have failed.
   */
  unserved(state: StateView): number[] {
    const { running, poison } = this.#fleet;
    const owned = new Set(running.flatMap(({ worker }) => worker!.shards().map(({ shard }) => shard)));
    const failing = state.assignments.list().filter(({ failed, epoch }) => failed?.epoch === epoch);
    for (const { shard } of failing) owned.delete(splitShard(shard).number);
    return Array.from({ length: SHARDS }, (_, shard) => shard).filter(
      (shard) => !owned.has(shard) && !poison.has(shard),
    );
  }

  #checkBound(state: StateView, nowMs: number): void {
    const healthy = this.#fleet.running
      .filter(
        ({ id, worker }) => worker!.ready && worker!.state === 'serving' && !state.brokers.get(id)?.damping,
      )
      .map(({ id, worker }) => ({ id, count: worker!.shards().length }));
    const share = SHARDS / healthy.length;
    const hasIdle = healthy.some(({ count }) => count < Math.floor(SHARDS / this.#fleet.pods.length));
    // A shard whose move waits for running work is on its way.
    const waiting = (id: string): number =>
      [...state.moving.values()].filter(({ leader, move }) => leader === id && move?.awaitsWork === true)
        .length;
    const over = healthy.filter(({ id, count }) => hasIdle && count - waiting(id) > 2 * share);
    this.#overSinceMs = new Map(over.map(({ id }) => [id, this.#overSinceMs.get(id) ?? nowMs]));
    for (const [id, sinceMs] of this.#overSinceMs)
      if (nowMs - sinceMs > OVER_BOUND_MS)
        throw new Error(
          `bound: ${id} has over twice its share: ${healthy.map(({ count }) => count).join(' ')}`,
        );
  }
}
