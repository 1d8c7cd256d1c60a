import { FAILED_KEYS } from '../../../../placement/service/failed-keys.ts';
import { TIMES } from '../../../../placement/service/times.ts';
import type { Clock } from '../../../platform/clock.ts';
import { describeThrown } from '../../../platform/thrown.ts';
import type { KeyLoadsMessage } from '../../../protocol/index.ts';
import { firstLineOf } from '../../session/unserved-report.ts';
import type { RequestOutcome } from '../request-counts.ts';
import { FailingShards } from './failing-shards.ts';
import { KeyLoadPace } from './key-load-pace.ts';
import { KeyLoadTimes, type TimedKeyLoad } from './key-load-times.ts';
import { MissingDocuments } from './missing-documents.ts';
import { MOST_FAILED_KEYS, RecentFailures } from './recent-failures.ts';
import { isMistake, isStoreAway } from './store-errors.ts';

/** A caller who has waited this long for a load suffers, unless `loadMs` gives another time, ms. */
const SLOW_MS = 10_000;
/** A load counts as failed once it has used this fraction of that time. A release's trial cannot wait for all of it. */
const LATE_PART = 0.3;
/** An error after this long, or after this fraction of `loadMs`, comes from a time limit and not from a missing document. */
const TIMED_OUT = { ms: 3_000, part: 0.9 };
/**
 * A late load goes on failing while a caller waits for it, so its failure is reported as at most this old, ms. That is
 * less than an experiment takes, whose verdict needs a failure after the moved shard's first load.
 */
const AWAITED_AGE_MS = 3_000;

interface NewKeyLoad {
  readonly key: string;
  readonly shard: number;
  readonly limitMs: number | undefined;
  readonly isAwaited?: () => boolean;
}

/** One call of `load`. */
interface KeyLoad extends TimedKeyLoad {
  /** Whether a caller waits for the key now. */
  readonly isAwaited: () => boolean;
  /** What the load has thrown. */
  error: string | null;
  /** Whether that error is one of a connection or a time limit. */
  isUnreachable: boolean;
  /** Whether that error is a known fault of the store or the program, and so cannot mean that a document is missing. */
  isKnownFault: boolean;
  /** Whether the route has said that the document is missing, and the error allows for that. */
  seemsMissing: boolean;
  thrownAfterMs: number | null;
}

/**
 * Tracks the successes and failures of loading one resource's keys on this worker. The cluster compares them
 * with those of the other workers.
 *
 * A load that throws looks the same for a store that is down and for a document that does not exist. A good
 * answer proves nothing, since GraphQL puts its errors into such answers, and some routes say 404 for any error. So
 * the failure counts, and an experiment decides. A worker that has never loaded a key in time may be blamed without an experiment,
 * so there an answer that the document is missing excuses a few failures.
 *
 * A failure is *certain* if the load is late, its store is away, its error shows a mistake, or its request has failed.
 * Certain failures are also counted apart, since the missing documents of the other workers would hide them. So are those that the store has
 * left *unanswered*, since corrupt values would hide them.
 */
export class KeyLoadTracker {
  /** Whether the cluster compares the times of loads. If not, an overdue value must not count as a success, or it would hide a slow worker. */
  isCompared = true;
  readonly #clock: Clock;
  /** The loads that are not late yet, and are under way or wait for the answer to their request; the oldest first. */
  readonly #pending = new Map<string, KeyLoad>();
  /** The loads that are late, and that a caller still waits for. Callers join such a load, so no new load shows that the key still fails. */
  readonly #late = new Map<string, KeyLoad>();
  /**
   * For each key, its first failed load since the last success of any key. Keys of shards that have left are
   * forgotten.
   */
  readonly #failedKeys = new Map<string, KeyLoad>();
  readonly #recent = new RecentFailures();
  readonly #certain = new RecentFailures();
  readonly #unanswered = new RecentFailures();
  readonly #missing = new MissingDocuments();
  readonly #shards = new FailingShards();
  readonly #pace = new KeyLoadPace();
  readonly #times = new KeyLoadTimes();
  #lastSuccess: { readonly atMs: number; readonly tookMs: number } | null = null;
  #lastFailure: { readonly load: KeyLoad; readonly error: string } | null = null;
  #firstLoadAtMs: number | null = null;
  #latePart = LATE_PART;
  #hasLoadedInTime = false;
  /** Whether a load has cost a caller its answer, since the last success. */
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

  get hasLoadedInTime(): boolean {
    return this.#hasLoadedInTime;
  }

  /**
   * Whether loads have been tried without any success, and it is too early to pass the worker or too many
   * keys have failed. Its trial must then go on.
   */
  get isInDoubt(): boolean {
    if (this.hasLoaded || this.#firstLoadAtMs === null) return false;
    this.#noteLateLoads();
    const isTooEarly = this.#clock.now() - this.#firstLoadAtMs < TIMES.verdictMs;
    const failed = [...this.#failedKeys.values()].filter(({ seemsMissing }) => !seemsMissing);
    return isTooEarly || failed.length >= FAILED_KEYS.few;
  }

  /** Records the start of a load. Returns the functions that record how it ends. A value is unwanted once its shard has left. */
  begin({ key, shard, limitMs = SLOW_MS, isAwaited = () => false }: NewKeyLoad): {
    succeeded(isWanted?: boolean): void;
    failed(cause: unknown, hasRequest: boolean): void;
  } {
    const load: KeyLoad = {
      key,
      shard,
      limitMs,
      isAwaited,
      beganAtMs: this.#clock.now(),
      error: null,
      isUnreachable: false,
      isKnownFault: false,
      seemsMissing: false,
      thrownAfterMs: null,
    };
    this.#pace.count('begun', load.beganAtMs);
    this.#firstLoadAtMs ??= load.beganAtMs;
    this.#pending.delete(key);
    this.#pending.set(key, load);
    return {
      succeeded: (isWanted = true) => this.#succeeded(load, isWanted),
      failed: (cause, hasRequest) => {
        if (this.#late.get(key) === load) this.#late.delete(key);
        this.#pace.count('ended', this.#clock.now());
        load.error = firstLineOf(describeThrown(cause));
        load.isUnreachable = isStoreAway(cause);
        load.isKnownFault = load.isUnreachable || isMistake(cause);
        load.thrownAfterMs = this.#agoMs(load.beganAtMs);
        if (!hasRequest && this.#failsCaller(load)) this.#hasFailedCaller = true;
        if (!hasRequest || this.#pending.get(key) !== load) this.#failed(load, load.error);
      },
    };
  }

  /** Records that a caller asks for a key without a value. If its load is late, the key has failed once more. */
  asked(key: string): void {
    const load = this.#late.get(key);
    if (load === undefined) return;
    this.#shards.failed(load.shard);
    for (const failures of [this.#recent, this.#certain, this.#unanswered])
      failures.failed(key, load.shard, this.#clock.now());
  }

  /** Records the end of a request for a key. */
  answered(key: string, answer: RequestOutcome): void {
    const load = this.#pending.get(key);
    const awaited = load ?? this.#failedKeys.get(key);
    if (awaited !== undefined && this.#failsCaller(awaited, answer)) this.#hasFailedCaller = true;
    if (load === undefined || load.error === null) return;
    load.seemsMissing = answer === 'missing' && !load.isKnownFault;
    const mayBeExcused = load.seemsMissing && !this.hasLoadedInTime;
    if (mayBeExcused && this.#missing.excuse(key, load.shard, this.#clock.now())) this.#pending.delete(key);
    else this.#failed(load, load.error, answer);
  }

  /**
   * Called when the cluster has blamed this worker for its loads. From now on a load gets its whole time
   * limit, so that a merely slow store can pass the next trial.
   */
  noteBlame(): void {
    if (this.hasTried) this.#latePart = 1;
    if (this.#lastFailure?.load.seemsMissing === true) this.#missing.disbelieve();
  }

  /** Forgets the pending and failed loads of a shard that has left this worker or is restarting. */
  forgetShard(shard: number): void {
    this.#noteLateLoads();
    for (const loads of [this.#pending, this.#late, this.#failedKeys])
      for (const [key, load] of loads) if (load.shard === shard) loads.delete(key);
    this.#times.forgetShard(shard);
    this.#shards.forget(shard);
    if (this.#pending.size + this.#failedKeys.size === 0) this.#firstLoadAtMs = null;
  }

  /**
   * Returns what a heartbeat says about the resource, or `null` if no load has ended yet.
   *
   * @param countShards - returns how many of its shards the worker owns
   * @param hasUnsaved - returns whether a shard has values to save
   */
  report(
    resource: string,
    countShards: () => number,
    hasUnsaved: (shard: number) => boolean = () => false,
  ): KeyLoadsMessage | null {
    this.#noteLateLoads();
    const [success, failed] = [this.#lastSuccess, this.#describeFailures(hasUnsaved)];
    if (success === null && failed === null) return null;
    const loaded = success && {
      agoMs: this.#agoMs(success.atMs),
      tookMs: Math.round(success.tookMs),
      meanMs: this.#times.meanMs,
      ...(!this.#hasLoadedInTime && { quickestMs: this.#times.quickestMs }),
    };
    const counts = { shards: countShards(), failed: this.#recent.total, certain: this.#certain.total };
    const overdue = this.#times.describeOverdue(this.#clock.now());
    return {
      resource,
      counts,
      ...(loaded && { loaded }),
      ...(failed && { failed }),
      ...(overdue && { overdue }),
    };
  }

  #describeFailures(hasUnsaved: (shard: number) => boolean): NonNullable<KeyLoadsMessage['failed']> | null {
    if (this.#lastFailure === null) return null;
    const [{ load, error }, inARow] = [this.#lastFailure, [...this.#failedKeys.values()]];
    const hangs = (each: KeyLoad): boolean =>
      each.error === null && this.#agoMs(each.beganAtMs) >= each.limitMs;
    const goesOn = inARow.some(({ key }) => this.#late.has(key));
    const emptyShard =
      inARow.length >= FAILED_KEYS.many ? this.#shards.findEmpty(load.shard, hasUnsaved) : undefined;
    return {
      agoMs: Math.min(this.#agoMs(load.beganAtMs), goesOn ? AWAITED_AGE_MS : Infinity),
      firstAgoMs: this.#agoMs(Math.min(load.beganAtMs, ...inARow.map(({ beganAtMs }) => beganAtMs))),
      keys: inARow.length,
      shard: load.shard,
      error,
      recent: this.#recent.report(this.#clock.now()),
      certain: this.#certain.report(this.#clock.now()),
      unanswered: this.#unanswered.report(this.#clock.now()),
      failsCallers: this.#hasFailedCaller || inARow.some(hangs),
      ...(emptyShard !== undefined && { emptyShard }),
    };
  }

  #agoMs(atMs: number): number {
    return Math.round(this.#clock.now() - atMs);
  }

  #succeeded(load: KeyLoad, isWanted: boolean): void {
    const atMs = this.#clock.now();
    for (const loads of [this.#pending, this.#late]) loads.delete(load.key);
    this.#pace.count('ended', atMs);
    this.#times.record(load, atMs, isWanted);
    const isOverdue = atMs - load.beganAtMs >= load.limitMs;
    // A backlog that grows still yields values, but too late to show that the store works. Their callers get them all the same.
    if (isOverdue && (!this.isCompared || (this.hasLoaded && this.#pace.isFallingBehind))) return;
    this.#hasLoadedInTime ||= !isOverdue;
    for (const failures of [this.#recent, this.#certain, this.#unanswered])
      failures.succeeded(load.key, load.shard);
    this.#failedKeys.clear();
    this.#hasFailedCaller = false;
    this.#lastSuccess = { atMs, tookMs: atMs - load.beganAtMs };
    if (this.hasLoadedInTime && this.#lastFailure?.load === load) this.#lastFailure = null;
  }

  #failed(load: KeyLoad, error: string, answer?: RequestOutcome): void {
    const { key, shard, beganAtMs } = load;
    if (this.#pending.get(key) === load) this.#pending.delete(key);
    if (beganAtMs >= (this.#lastFailure?.load.beganAtMs ?? -Infinity)) this.#lastFailure = { load, error };
    const isAfterSuccess = beganAtMs >= (this.#lastSuccess?.atMs ?? -Infinity);
    const first = this.#failedKeys.get(key);
    // A key seems missing only while every failure of it says so.
    if (first !== undefined) first.seemsMissing &&= load.seemsMissing;
    else if (isAfterSuccess && this.#failedKeys.size < MOST_FAILED_KEYS) this.#failedKeys.set(key, load);
    this.#shards.failed(shard);
    this.#recent.failed(key, shard, this.#clock.now());
    const isUnanswered = load.error === null || this.#hasTimedOut(load) || load.isUnreachable;
    if (isUnanswered) this.#unanswered.failed(key, shard, this.#clock.now());
    if (isUnanswered || load.isKnownFault || answer === 'failed')
      this.#certain.failed(key, shard, this.#clock.now());
  }

  /** Whether a load that has not succeeded has cost the caller its answer. A missing document costs nothing. */
  #failsCaller(load: KeyLoad, answer?: RequestOutcome): boolean {
    return answer === 'failed' || load.isKnownFault || (answer !== 'missing' && this.#hasTimedOut(load));
  }

  #hasTimedOut({ thrownAfterMs, beganAtMs, limitMs }: KeyLoad): boolean {
    return (thrownAfterMs ?? this.#agoMs(beganAtMs)) >= Math.min(TIMED_OUT.ms, TIMED_OUT.part * limitMs);
  }

  #noteLateLoads(): void {
    for (const [key, { isAwaited }] of this.#late) if (!isAwaited()) this.#late.delete(key);
    for (const load of this.#pending.values()) {
      const lateMs = Math.round(this.#latePart * load.limitMs);
      if (this.#clock.now() - load.beganAtMs < lateMs) break;
      if (load.error === null && load.isAwaited()) this.#late.set(load.key, load);
      this.#failed(load, load.error ?? `load has not returned within ${lateMs} ms`);
    }
  }
}
