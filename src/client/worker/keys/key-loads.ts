import { FAILED_KEYS } from '../../../../placement/service/failed-keys.ts';
import { TIMES } from '../../../../placement/service/times.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { KeyLoadsMessage } from '../../../protocol/index.ts';
import { reportedErrorOf } from '../../session/unserved-report.ts';
import type { RequestOutcome } from '../request-counts.ts';

/** A load succeeds if it returns within this time, or within `loadMs`. It fails once it has been open for half as long, ms. */
const LIMIT_MS = 2 * TIMES.verdictMs;
/** The most failed keys that are remembered, so that a long outage takes no further memory. */
const MOST_FAILED_KEYS = 1_000;

interface NewKeyLoad {
  readonly key: string;
  readonly shard: number;
  readonly limitMs: number | undefined;
}

/** One call of `load`. */
interface KeyLoad extends NewKeyLoad {
  readonly limitMs: number;
  readonly beganAtMs: number;
  hasEnded: boolean;
}

/**
 * Remembers the last success in loading one resource's keys on this worker, and the keys that have failed since.
 * It interprets no error: a missing document, a bad key and a store that is away all count alike.
 */
export class KeyLoadTracker {
  /** When a load last returned a value, however late. */
  valueAtMs = -Infinity;
  readonly #clock: Clock;
  /** The loads that are open, and have not failed yet; the oldest first. */
  readonly #open = new Set<KeyLoad>();
  /** For each key, its first failed load since the last success of any key. */
  readonly #failed = new Map<string, KeyLoad>();
  #lastSuccess: { readonly atMs: number; readonly tookMs: number } | null = null;
  #lastFailure: { readonly atMs: number; readonly shard: number; readonly error: string } | null = null;
  #mostFailedKeys = 0;
  #firstLoadAtMs: number | null = null;
  /** Whether a failed key has got a status from 500 on, or has taken its whole time, since the last success. */
  #hasFailedCaller = false;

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
   * Whether the release's trial must go on. That is so while no load has returned a value, and either the
   * first load began recently or the loads of several keys are open or have failed.
   */
  get isInDoubt(): boolean {
    if (this.valueAtMs > -Infinity || this.#firstLoadAtMs === null) return false;
    const keys = new Set([...this.#failed.keys(), ...Array.from(this.#open, ({ key }) => key)]);
    return this.#agoMs(this.#firstLoadAtMs) < TIMES.verdictMs || keys.size >= FAILED_KEYS.few;
  }

  /**
   * Records the start of a load. Returns the functions that record how it ends. A load is unwanted once its shard
   * has left, and then never counts as failed. Otherwise a slow release would stay halted for good.
   */
  begin({ key, shard, limitMs = LIMIT_MS }: NewKeyLoad): {
    returned(isWanted: boolean): void;
    threw(cause: unknown, isWanted: boolean): void;
  } {
    const load: KeyLoad = { key, shard, limitMs, beganAtMs: this.#clock.now(), hasEnded: false };
    this.#firstLoadAtMs ??= load.beganAtMs;
    this.#open.add(load);
    return {
      returned: (isWanted) => {
        const tookMs = this.#end(load);
        this.valueAtMs = this.#clock.now();
        if (tookMs < limitMs) this.#succeed(tookMs);
        else if (isWanted) this.#fail(load, `load has taken ${tookMs} ms`);
      },
      threw: (cause, isWanted) => {
        this.#end(load);
        if (isWanted) this.#fail(load, reportedErrorOf(cause, key));
      },
    };
  }

  /** Records the end of a request for a key. */
  answered(key: string, answer: RequestOutcome): void {
    if (answer === 'failed' && this.#failed.has(key)) this.#hasFailedCaller = true;
  }

  /** Forgets the open and failed loads of a shard that has left this worker or is restarting. */
  forgetShard(shard: number): void {
    for (const load of this.#open) if (load.shard === shard) this.#open.delete(load);
    for (const [key, load] of this.#failed) if (load.shard === shard) this.#failed.delete(key);
    if (this.#open.size + this.#failed.size === 0) this.#firstLoadAtMs = null;
  }

  /** Returns what a heartbeat says about the resource, or `null` if no load has succeeded or failed yet. */
  report(resource: string): KeyLoadsMessage | null {
    this.#failLateLoads();
    const success = this.#lastSuccess;
    const failed = this.#describeFailures();
    if (success === null && failed === null) return null;
    const loaded = success && { agoMs: this.#agoMs(success.atMs), tookMs: success.tookMs };
    return { resource, ...(loaded && { loaded }), ...(failed && { failed }) };
  }

  #describeFailures(): NonNullable<KeyLoadsMessage['failed']> | null {
    if (this.#lastFailure === null) return null;
    const { atMs, shard, error } = this.#lastFailure;
    const inARow = [...this.#failed.values()];
    // Later callers of a key wait for its hanging load and start no new one. So the hanging load itself must
    // keep counting as a failure.
    const hangs = inARow.some((load) => !load.hasEnded && this.#isOverdue(load));
    return {
      shard,
      error,
      agoMs: hangs ? 0 : this.#agoMs(atMs),
      firstAgoMs: this.#agoMs(Math.min(atMs, ...inARow.map(({ beganAtMs }) => beganAtMs))),
      keys: inARow.length,
      ...(!this.hasLoaded && { mostKeys: this.#mostFailedKeys }),
      failsCallers: this.#hasFailedCaller || hangs,
    };
  }

  /** Returns how long the load took. */
  #end(load: KeyLoad): number {
    load.hasEnded = true;
    this.#open.delete(load);
    return this.#agoMs(load.beganAtMs);
  }

  #succeed(tookMs: number): void {
    this.#lastSuccess = { atMs: this.#clock.now(), tookMs };
    this.#failed.clear();
    this.#hasFailedCaller = false;
  }

  #fail(load: KeyLoad, error: string): void {
    this.#lastFailure = { atMs: this.#clock.now(), shard: load.shard, error };
    this.#hasFailedCaller ||= this.#isOverdue(load);
    if (this.#failed.size < MOST_FAILED_KEYS && !this.#failed.has(load.key)) this.#failed.set(load.key, load);
    this.#mostFailedKeys = Math.max(this.#mostFailedKeys, this.#failed.size);
  }

  #failLateLoads(): void {
    for (const load of this.#open) {
      const lateMs = Math.round(load.limitMs / 2);
      if (this.#agoMs(load.beganAtMs) < lateMs) continue;
      this.#open.delete(load);
      this.#fail(load, `load has not returned within ${lateMs} ms`);
    }
  }

  #isOverdue({ beganAtMs, limitMs }: KeyLoad): boolean {
    return this.#agoMs(beganAtMs) >= limitMs;
  }

  #agoMs(atMs: number): number {
    return Math.round(this.#clock.now() - atMs);
  }
}
