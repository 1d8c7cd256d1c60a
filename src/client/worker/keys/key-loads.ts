import { FAILED_KEYS } from '../../../../placement/service/failed-keys.ts';
import { TIMES } from '../../../../placement/service/times.ts';
import type { Clock } from '../../../platform/clock.ts';
import { describeThrown } from '../../../platform/thrown.ts';
import type { KeyLoadsMessage } from '../../../protocol/index.ts';
import { firstLineOf } from '../../session/unserved-report.ts';

/** How many failed keys are remembered. More would not change any verdict. */
const MOST_FAILED_KEYS = 1_000;
/**
 * A load counts as failed once it has used this fraction of its time limit. A release's trial cannot wait for
 * the whole limit.
 */
const LATE_PART = 0.3;

/** One call of `load`. */
interface KeyLoad {
  readonly key: string;
  readonly shard: number;
  readonly beganAtMs: number;
  readonly limitMs: number;
}

/**
 * Tracks the successes and failures of loading one resource's keys on this worker. The cluster compares them
 * with those of the other workers.
 */
export class KeyLoadTracker {
  readonly #clock: Clock;
  /** The loads that are under way and not late yet, the oldest first. */
  readonly #pending = new Set<KeyLoad>();
  /**
   * For each key, its first failed load since the last success of any key. Keys of shards that have left are
   * forgotten.
   */
  readonly #failedKeys = new Map<string, KeyLoad>();
  #lastSuccess: { readonly atMs: number; readonly tookMs: number } | null = null;
  #lastFailure: { readonly load: KeyLoad; readonly error: string } | null = null;
  #firstLoadAtMs: number | null = null;
  #latePart = LATE_PART;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get lastError(): string | null {
    return this.#lastFailure?.error ?? null;
  }

  get hasTried(): boolean {
    return this.#lastSuccess !== null || this.#lastFailure !== null;
  }

  /** Whether a load has ever succeeded on this worker. */
  get hasLoaded(): boolean {
    return this.#lastSuccess !== null;
  }

  /**
   * Whether loads have been tried without any success, and it is too early to pass the worker or too many
   * keys have failed. Its trial must then go on.
   */
  get isInDoubt(): boolean {
    if (this.hasLoaded || this.#firstLoadAtMs === null) return false;
    this.#noteLateLoads();
    const isTooEarly = this.#clock.now() - this.#firstLoadAtMs < TIMES.verdictMs;
    return isTooEarly || this.#failedKeys.size >= FAILED_KEYS.few;
  }

  /** Records the start of a load. Returns the functions that record how it ends. */
  begin(attempt: Omit<KeyLoad, 'beganAtMs'>): { succeeded(): void; failed(cause: unknown): void } {
    const load = { ...attempt, beganAtMs: this.#clock.now() };
    this.#firstLoadAtMs ??= load.beganAtMs;
    this.#pending.add(load);
    return { succeeded: () => this.#succeeded(load), failed: (cause) => this.#failed(load, cause) };
  }

  /**
   * Called when the cluster has blamed this worker for its loads. From now on a load gets its whole time
   * limit, so that a merely slow store can pass the next trial.
   */
  noteBlame(): void {
    if (this.hasTried) this.#latePart = 1;
  }

  /** Forgets the pending and failed loads of a shard that has left this worker or is restarting. */
  forgetShard(shard: number): void {
    this.#noteLateLoads();
    for (const load of this.#pending) if (load.shard === shard) this.#pending.delete(load);
    for (const [key, load] of this.#failedKeys) if (load.shard === shard) this.#failedKeys.delete(key);
    if (this.#pending.size + this.#failedKeys.size === 0) this.#firstLoadAtMs = null;
  }

  /** Returns what a heartbeat says about the resource, or `null` if no load has ended yet. */
  report(resource: string): KeyLoadsMessage | null {
    this.#noteLateLoads();
    const [success, failure] = [this.#lastSuccess, this.#lastFailure];
    if (success === null && failure === null) return null;
    const agoMs = (atMs: number): number => Math.round(this.#clock.now() - atMs);
    const beginnings = Array.from(this.#failedKeys.values(), ({ beganAtMs }) => beganAtMs);
    return {
      resource,
      ...(success && { loaded: { agoMs: agoMs(success.atMs), tookMs: Math.round(success.tookMs) } }),
      ...(failure && {
        failed: {
          agoMs: agoMs(failure.load.beganAtMs),
          firstAgoMs: agoMs(Math.min(failure.load.beganAtMs, ...beginnings)),
          keys: beginnings.length,
          shard: failure.load.shard,
          error: failure.error,
        },
      }),
    };
  }

  #succeeded(load: KeyLoad): void {
    const atMs = this.#clock.now();
    this.#pending.delete(load);
    this.#failedKeys.clear();
    this.#lastSuccess = { atMs, tookMs: atMs - load.beganAtMs };
    if (this.#lastFailure?.load === load) this.#lastFailure = null;
  }

  #failed(load: KeyLoad, cause: unknown): void {
    this.#pending.delete(load);
    if (load.beganAtMs >= (this.#lastFailure?.load.beganAtMs ?? -Infinity))
      this.#lastFailure = { load, error: firstLineOf(describeThrown(cause)) };
    const isAfterSuccess = load.beganAtMs >= (this.#lastSuccess?.atMs ?? -Infinity);
    if (isAfterSuccess && !this.#failedKeys.has(load.key) && this.#failedKeys.size < MOST_FAILED_KEYS)
      this.#failedKeys.set(load.key, load);
  }

  #noteLateLoads(): void {
    for (const load of this.#pending) {
      const lateMs = Math.round(this.#latePart * load.limitMs);
      if (this.#clock.now() - load.beganAtMs < lateMs) break;
      this.#failed(load, `load has not returned within ${lateMs} ms`);
    }
  }
}
