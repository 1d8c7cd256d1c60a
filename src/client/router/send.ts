import { SHARD_CAUSES } from '../../../placement/model/shard/condition.ts';
import { EvenkeelError, noResource } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import { hasCode } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { deadlineFor } from '../../protocol/index.ts';
import { mayHaveBegun } from '../begun.ts';
import { DISCONNECTED, NOT_CONNECTED } from '../connection-errors.ts';
import type { Owner } from '../owner.ts';
import { discard, misdirectedAnswer, ownerInError, ownerInResponse } from './answers.ts';
import type { RouteWatch } from './route-watch.ts';
import type { Target } from './routes.ts';

/** The pauses before the same target is tried again. A change of the route ends a pause. */
const BACKOFF = { firstMs: 5, maxMs: 250 };
/** After this long without success, the router suspects that its routes are stale, and tries another node. */
const SUSPECT_MS = 1_000;
/** Errors of a request that has had no effect. */
const REFUSED = ['unavailable', ...NOT_CONNECTED];
/** Errors of a request that may have taken effect. */
const BROKEN = [...DISCONNECTED, 'unreachable', 'outcome_unknown'];

/** A shared controller for attempts that are never aborted, since creating a signal is slow. */
const NEVER_ABORTED = new AbortController();

/** The options of `send`. */
export interface SendOptions {
  /** How long all attempts together may take, ms; by default 18,000, or more under longer leases. */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether the request may safely take effect twice. It is then also repeated if its connection breaks, or
   * if the shard gets another leader before the answer.
   */
  readonly idempotent?: boolean | undefined;
  /** Aborting this signal ends the call, which rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

interface SendingOptions extends SendOptions {
  /**
   * Whether each attempt is awaited to its end, and never abandoned. `timeoutMs` then only limits when the
   * last attempt may begin.
   */
  readonly awaitsAttempts?: boolean;
  /** Whether an owner that is handing the shard over is tried too. */
  readonly orLeaving?: boolean;
  /** While this returns `true`, the call fails at once if the resource has no workers. */
  readonly needsWorker?: () => boolean;
}

/** Makes one request to a target. The signal aborts if the router gives the attempt up. */
export type Attempt<T> = (target: Target, signal: AbortSignal) => T | Promise<T>;

export interface SendHost {
  readonly clock: Clock;
  readonly watch: RouteWatch;
  /** The callbacks to run when the routes change, and when the router closes. */
  readonly listeners: Set<() => void>;
  readonly isClosed: () => boolean;
}

/** One call of `send`. */
export class Sending {
  readonly #host: SendHost;
  readonly #resource: string;
  readonly #key: string;
  readonly #options: SendingOptions;
  /** Checks whether the present wait is over. */
  #recheck = (): void => {};
  #isLate = false;
  #timeoutMs = 0;
  #deadline: Timer | null = null;

  constructor(host: SendHost, resource: string, key: string, options: SendingOptions) {
    this.#host = host;
    this.#resource = resource;
    this.#key = key;
    this.#options = options;
  }

  async run<T>(attempt: Attempt<T>): Promise<T> {
    const { clock, listeners } = this.#host;
    const { signal } = this.#options;
    const recheck = (): void => this.#recheck();
    this.#extendDeadline();
    listeners.add(recheck);
    signal?.addEventListener('abort', recheck);
    try {
      return await this.#retry(attempt);
    } finally {
      if (this.#deadline !== null) clock.clearTimeout(this.#deadline);
      listeners.delete(recheck);
      signal?.removeEventListener('abort', recheck);
    }
  }

  /**
   * Sets the deadline, and moves it when it expires if the cluster's leases have grown meanwhile. The default
   * deadline depends on them.
   */
  #extendDeadline(): void {
    const { clock, watch } = this.#host;
    const moreMs = (this.#options.timeoutMs ?? deadlineFor(watch.failoverMs)) - this.#timeoutMs;
    if (moreMs <= 0 && this.#deadline !== null) {
      this.#isLate = true;
      return this.#recheck();
    }
    this.#timeoutMs += moreMs;
    this.#deadline = clock.setTimeout(() => this.#extendDeadline(), moreMs);
  }

  async #retry<T>(attempt: Attempt<T>): Promise<T> {
    const { clock, watch, isClosed } = this.#host;
    const backoff = new Backoff(BACKOFF);
    const beganAtMs = clock.now();
    let failure: Failure = { why: 'nobody serves its shard', isUncertain: false };
    for (;;) {
      this.#options.signal?.throwIfAborted();
      if (this.#isLate) throw this.#late(failure);
      if (isClosed()) throw new EvenkeelError('refused', 'the router is closed');
      if (watch.covers(this.#resource) && !watch.routes.has(this.#resource)) throw noResource(this.#resource);
      let target = this.#target();
      if (target === null) this.#checkWorthWaiting(failure);
      if (target !== null) {
        const outcome = await this.#try(attempt, target);
        if ('value' in outcome) return outcome.value;
        failure = { ...outcome, isUncertain: failure.isUncertain || outcome.isUncertain };
        target = this.#learn(target, outcome.owner);
      }
      if (clock.now() - beganAtMs >= SUSPECT_MS) watch.suspect();
      await this.#pause(backoff.next(), target);
    }
  }

  /**
   * Corrects the routes after a failed attempt. Returns the target that should be tried again only after a
   * pause.
   */
  #learn(failed: Target, owner: Owner | null = null): Target | null {
    const { routes } = this.#host.watch;
    if (owner !== null && routes.redirect(this.#resource, failed, owner)) return failed;
    // After a failed hint the watch's target also waits for the pause, since it would only give the same hint
    // again.
    return routes.undoRedirect(this.#resource, failed) ? this.#target() : failed;
  }

  /**
   * Makes one attempt. It returns a failure if another attempt is safe, and otherwise rejects with the
   * attempt's error.
   */
  async #try<T>(attempt: Attempt<T>, target: Target): Promise<{ value: T } | Failure> {
    const { idempotent = false, awaitsAttempts = false } = this.#options;
    const controller = awaitsAttempts ? NEVER_ABORTED : new AbortController();
    const hasMoved = (): boolean => (this.#target()?.leader ?? target.leader) !== target.leader;
    const answer = (async () => ({ value: await attempt(target, controller.signal) }))();
    try {
      const outcome = await (awaitsAttempts
        ? answer
        : Promise.race([answer, this.#until(() => idempotent && hasMoved())]));
      if (outcome === undefined) {
        controller.abort();
        return { why: `${target.leader} has not answered`, isUncertain: true };
      }
      return notTheOwner(outcome.value, target) ?? outcome;
    } catch (cause) {
      const hasBegun = mayHaveBegun(cause);
      const refusal = hasBegun ? null : notTheOwner(cause, target);
      if (refusal !== null) return refusal;
      if (target.address === '' && hasCode(cause, ['ERR_INVALID_URL'])) throw noAddress(target, cause);
      const isRefused = !hasBegun && hasCode(cause, REFUSED);
      if (!isRefused && !(idempotent && hasCode(cause, [...REFUSED, ...BROKEN]))) throw cause;
      return {
        why: `${target.leader}: ${String(cause)}`,
        isUncertain: !isRefused,
        cause,
        owner: ownerInError(cause),
      };
    }
  }

  /** Waits for `ms`, or until the route differs from the one that was tried. */
  async #pause(ms: number, tried: Target | null): Promise<void> {
    const { clock, isClosed } = this.#host;
    let isOver = false;
    const timer = clock.setTimeout(() => {
      isOver = true;
      this.#recheck();
    }, ms);
    await this.#until(() => isOver || isClosed() || this.#target()?.epoch !== tried?.epoch);
    clock.clearTimeout(timer);
  }

  /** Resolves once the condition holds, the time is up, or the caller aborts. */
  #until(holds: () => boolean): Promise<undefined> {
    return new Promise((resolve) => {
      this.#recheck = () => {
        if (this.#isLate || this.#options.signal?.aborted === true || holds()) resolve(undefined);
      };
      this.#recheck();
    });
  }

  #target(): Target | null {
    return this.#host.watch.routes.find(this.#resource, this.#key, this.#options.orLeaving);
  }

  #checkWorthWaiting({ isUncertain }: Failure): void {
    const { routes } = this.#host.watch;
    const shardCause = routes.causeOf(this.#resource, this.#key);
    const data = { ...(isUncertain && { outcome: 'unknown' }), shardCause };
    if (shardCause === 'parked') {
      const message = `the shard of this key of ${this.#resource} is parked: see evenkeel cluster health`;
      throw new EvenkeelError('unavailable', message, data);
    }
    if (shardCause !== null && this.#options.needsWorker?.() === true && !routes.hasWorkers(this.#resource))
      throw new EvenkeelError('unavailable', `no worker of ${this.#resource} runs`, data);
  }

  #late({ why, isUncertain, cause }: Failure): EvenkeelError {
    const shardCause = this.#host.watch.routes.causeOf(this.#resource, this.#key);
    const because = shardCause === null ? '' : `; ${SHARD_CAUSES[shardCause].says}`;
    const message = `the request for a key of ${this.#resource} did not succeed within ${this.#timeoutMs} ms: ${why}${because}`;
    const data = { ...(isUncertain && { outcome: 'unknown' }), ...(shardCause && { shardCause }) };
    const error = new EvenkeelError('deadline_exceeded', message, data);
    if (cause !== undefined) error.cause = cause;
    return error;
  }
}

interface Failure {
  readonly why: string;
  /** Whether the request may have taken effect. */
  readonly isUncertain: boolean;
  readonly cause?: unknown;
  /** The newer owner that the target has named. */
  readonly owner?: Owner | null;
}

/**
 * Returns a failure if the attempt has returned or thrown a response with status 421, and otherwise `null`.
 */
function notTheOwner(outcome: unknown, { leader }: Target): Failure | null {
  const response = misdirectedAnswer(outcome);
  if (response === null) return null;
  unawaited(discard(response));
  return { why: `${leader} does not serve its shard`, isUncertain: false, owner: ownerInResponse(response) };
}

function noAddress({ leader }: Target, cause: unknown): EvenkeelError {
  const message = `${leader} owns the key, but has registered no address: give joinCluster the option address`;
  return Object.assign(new EvenkeelError('invalid_argument', message), { cause });
}
