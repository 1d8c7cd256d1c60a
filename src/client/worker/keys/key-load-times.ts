import { TIMES } from '../../../../placement/service/times.ts';
import type { KeyLoadsMessage } from '../../../protocol/index.ts';
import { MOST_FAILED_KEYS } from './recent-failures.ts';

/** The weight of a load in the mean shrinks by this factor with each later load. */
const WEIGHT_FADING = 15 / 16;
/**
 * Loads still take as long as an earlier one if their mean is at least the smaller multiple of its time, and a recent load has
 * kept within the larger. A shrinking backlog lowers the mean, and a growing one delays even the quickest load.
 */
const ALIKE = { least: 0.75, most: 1.5 };

export interface TimedKeyLoad {
  readonly key: string;
  readonly shard: number;
  readonly beganAtMs: number;
  readonly limitMs: number;
}

/**
 * Times the loads that return a value, so that the cluster can tell whether another worker would load the keys sooner.
 * A value is *overdue* if its load has used the whole time limit.
 */
export class KeyLoadTimes {
  /** The loads with an overdue value since a value last came in time, the oldest first. */
  readonly #overdue = new Map<string, TimedKeyLoad>();
  /** The first of those values. It `wasQueued` if another value came in the second half of its load. */
  #first = { atMs: Infinity, tookMs: 0, wasQueued: true };
  #sinceFirst = 0;
  #lastAtMs = -Infinity;
  /** When a load last kept within the larger multiple of the first one's time. */
  #keptUpAtMs = -Infinity;
  #needsMs = 0;
  #weight = 0;
  #meanMs = 0;
  #quickestMs = Infinity;

  get quickestMs(): number {
    return Math.floor(this.#quickestMs);
  }

  /** How long the recent loads take. Each is weighted by its time, so that many quick keys do not hide a slow one. */
  get meanMs(): number {
    return Math.ceil(this.#meanMs);
  }

  /** @param isWanted - `false` if the key's shard has left meanwhile */
  record(load: TimedKeyLoad, atMs: number, isWanted: boolean): void {
    const tookMs = atMs - load.beganAtMs;
    if (this.#overdue.size === 0)
      this.#first = { atMs, tookMs, wasQueued: atMs - this.#lastAtMs < tookMs / 2 };
    this.#lastAtMs = atMs;
    this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    if (tookMs <= ALIKE.most * this.#first.tookMs) this.#keptUpAtMs = atMs;
    this.#sinceFirst = this.#overdue.size === 0 ? 0 : this.#sinceFirst + 1;
    this.#weight = WEIGHT_FADING * this.#weight + tookMs;
    if (tookMs > 0) this.#meanMs += ((tookMs - this.#meanMs) * tookMs) / this.#weight;
    this.#needsMs = this.#leastTimeInStore(load, atMs);
    if (tookMs < load.limitMs) this.#overdue.clear();
    else if (isWanted && !this.#overdue.has(load.key) && this.#overdue.size < MOST_FAILED_KEYS)
      this.#overdue.set(load.key, load);
  }

  forgetShard(shard: number): void {
    for (const [key, load] of this.#overdue) if (load.shard === shard) this.#overdue.delete(key);
  }

  /** Describes the overdue values for as long as they keep coming. Those of a store that has only paused soon stop. */
  describeOverdue(nowMs: number): NonNullable<KeyLoadsMessage['overdue']> | null {
    const [first] = this.#overdue.values();
    if (first === undefined || nowMs - this.#lastAtMs >= TIMES.verdictMs) return null;
    const [firstAgoMs, needsMs] = [Math.round(nowMs - first.beganAtMs), Math.floor(this.#needsMs)];
    return { keys: this.#overdue.size, firstAgoMs, shard: first.shard, needsMs };
  }

  /**
   * Estimates how long the store needs for a load at least, without the wait for a connection. That is the mean time between
   * the overdue values. If loads still take as long as one that was not queued, it is the time of that load.
   */
  #leastTimeInStore({ beganAtMs }: TimedKeyLoad, atMs: number): number {
    const first = this.#first;
    const isAlike = this.#meanMs >= ALIKE.least * first.tookMs && atMs - this.#keptUpAtMs < TIMES.verdictMs;
    // A load that began before the first value may have waited, like that one, for a store that had only paused.
    if (isAlike && !first.wasQueued && beganAtMs >= first.atMs) return first.tookMs;
    return Math.min(atMs - beganAtMs, (atMs - first.atMs) / Math.max(1, this.#sinceFirst));
  }
}
