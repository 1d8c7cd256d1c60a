import { TIMES } from '../../../placement/service/index.ts';
import { rowsWithCopyOn, type Change, type StateView } from '../../state/index.ts';

/**
 * Delays the quick failover of a shard whose previous owner also died a moment ago, because the shard may be
 * what kills its owners.
 */
export class CrashWaits {
  readonly #state: StateView;
  readonly #waitMs: number;
  /**
   * For each shard whose owner has died, the cluster time (ms) from which the shard may get another owner.
   */
  readonly #freeAtMs = new Map<string, number>();

  /** @param expiryMs - limits the wait, so that no shard waits longer than it would for a silent owner */
  constructor(state: StateView, expiryMs: number) {
    this.#state = state;
    this.#waitMs = Math.min(TIMES.firstBackOffMs, expiryMs);
  }

  note(change: Change): void {
    if (change.kind !== 'broker' || !change.broker.leaseOver || change.previous?.leaseOver) return;
    const { id, downSinceMs } = change.broker;
    const atMs = downSinceMs ?? 0;
    for (const { shard, leader } of rowsWithCopyOn(this.#state, id)) {
      const isRelapse = atMs - (this.#freeAtMs.get(shard) ?? -Infinity) < TIMES.firstBackOffMs;
      if (leader === id) this.#freeAtMs.set(shard, isRelapse ? atMs + this.#waitMs : atMs);
    }
  }

  /** Returns the shards that are still waiting, each with the end of its wait. */
  at(nowMs: number): Map<string, number> {
    const waits = new Map<string, number>();
    for (const [shard, freeAtMs] of this.#freeAtMs) {
      if (freeAtMs > nowMs) waits.set(shard, freeAtMs);
      else if (nowMs - freeAtMs > TIMES.firstBackOffMs + this.#waitMs) this.#freeAtMs.delete(shard);
    }
    return waits;
  }
}
