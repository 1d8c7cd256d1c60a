import { TIMES } from '../../../../placement/service/times.ts';
import type { KeyLoadsMessage } from '../../../protocol/index.ts';
import { MOST_FAILED_KEYS } from './recent-failures.ts';

/** The weight of a load in the mean shrinks by this factor with each later load. */
const FADING = 15 / 16;

export interface TimedKeyLoad {
  readonly key: string;
  readonly shard: number;
  readonly beganAtMs: number;
  readonly limitMs: number;
  /** How many loads had returned a value when this one began. */
  readonly returnedBefore: number;
}

/**
 * Times the loads that return a value, so that the cluster can tell whether another worker would load the keys sooner.
 * A value is *overdue* if its load has used the whole time limit.
 */
export class KeyLoadTimes {
  /** The loads with an overdue value since a value last came in time, the oldest first. */
  readonly #overdue = new Map<string, TimedKeyLoad>();
  #last = { atMs: -Infinity, everyMs: 0 };
  #returned = 0;
  #weight = 0;
  #meanMs = 0;

  get returned(): number {
    return this.#returned;
  }

  /** How long the recent loads take. Each is weighted by its time, so that many quick keys do not hide a slow one. */
  get meanMs(): number {
    return Math.ceil(this.#meanMs);
  }

  /** @param isWanted - `false` if the key's shard has left meanwhile */
  record(load: TimedKeyLoad, atMs: number, isWanted: boolean): void {
    const tookMs = atMs - load.beganAtMs;
    this.#last = { atMs, everyMs: tookMs / (++this.#returned - load.returnedBefore) };
    this.#weight = FADING * this.#weight + tookMs;
    if (tookMs > 0) this.#meanMs += ((tookMs - this.#meanMs) * tookMs) / this.#weight;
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
    if (first === undefined || nowMs - this.#last.atMs >= TIMES.verdictMs) return null;
    const [firstAgoMs, everyMs] = [Math.round(nowMs - first.beganAtMs), Math.floor(this.#last.everyMs)];
    return { keys: this.#overdue.size, firstAgoMs, shard: first.shard, everyMs };
  }
}
