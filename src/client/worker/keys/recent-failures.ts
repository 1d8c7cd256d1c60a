import { TIMES } from '../../../../placement/service/times.ts';
import { MAX_FAILED_SHARDS, type FailedKeysMessage } from '../../../protocol/index.ts';

/** How many failed keys are remembered. More would not change any verdict. */
export const MOST_FAILED_KEYS = 1_000;

/**
 * The keys whose loads have failed lately. Each success removes one of its shard, so stray bad keys do not add up,
 * whereas a tenant whose keys are most of the loads does.
 */
export class RecentFailures {
  /** The least recent key comes first. */
  readonly #keys = new Map<
    string,
    { readonly shard: number; readonly atMs: number; readonly countedAtMs: number }
  >();
  #total = 0;

  /** How many keys have failed in all. A key counts again only after a while, so that a busy one does not outweigh the rest. */
  get total(): number {
    return this.#total;
  }

  failed(key: string, shard: number, atMs: number): void {
    const countedAtMs = this.#keys.get(key)?.countedAtMs ?? -Infinity;
    const counts = atMs - countedAtMs >= TIMES.verdictMs;
    if (counts) this.#total++;
    this.#keys.delete(key);
    this.#keys.set(key, { shard, atMs, countedAtMs: counts ? atMs : countedAtMs });
    const [oldest] = this.#keys.keys();
    if (this.#keys.size > MOST_FAILED_KEYS) this.#keys.delete(oldest!);
  }

  succeeded(key: string, shard: number): void {
    if (this.#keys.delete(key)) return;
    for (const [other, failure] of this.#keys)
      if (failure.shard === shard) return void this.#keys.delete(other);
  }

  /** Forgets the old failures, and returns how many keys are left. */
  count(nowMs: number): number {
    for (const [key, { atMs }] of this.#keys) {
      if (nowMs - atMs < TIMES.lastRetryMs) break;
      this.#keys.delete(key);
    }
    return this.#keys.size;
  }

  report(nowMs: number): FailedKeysMessage {
    const keys = this.count(nowMs);
    const shards = new Set([...this.#keys.values()].reverse().map(({ shard }) => shard));
    return { keys, shards: [...shards].slice(0, MAX_FAILED_SHARDS) };
  }
}
