import { setMaxListeners } from 'node:events';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { isError } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { afterBeginning } from '../begun.ts';
import { shardOf } from '../keys.ts';
import { KeyQueues } from './key-queues.ts';
import { LazySignal } from './lazy-signal.ts';
import type { WorkerMonitor } from './monitor.ts';
import type { ActiveShard, NewShard, OwnedShard, ServedShard, ShardHandlers } from './options.ts';
import { setScope, type Outcome, type RequestScope, type ScopedWork, type ShardScope } from './scopes.ts';

export interface OwnershipHost<Name extends string, State> {
  readonly clock: Clock;
  /** How many the resource has. */
  readonly shards: number;
  readonly handOverMs: number;
  readonly saveMs: number;
  readonly activateMs: number;
  readonly handlers: ShardHandlers<Name, State>;
  readonly monitor: WorkerMonitor<Name>;
  /** Returns whether the worker may serve the shard, by the clock. If it may not, the host interrupts the ownership. */
  readonly confirmRight: () => boolean;
  readonly isSure: () => boolean;
}

interface OwnershipEvents {
  /** `onActivate` or `onShard` has thrown before the end. The ownership is now ending. */
  readonly onFailed: (cause: unknown, ranMs: number) => void;
  /** `onActivate` has not returned in time. The ownership is now ending. */
  readonly onStuck: () => void;
  /** The phase is `ended`. */
  readonly onEnded: () => void;
}

/**
 * - `activating`: `onActivate` runs, and requests wait for it.
 * - `active`: `onShard` and requests run.
 * - `draining`: the shard's signal has aborted. The handlers and the requests under way have `handOverMs` to finish.
 * - `saving`: `onDeactivate` runs. It has `saveMs`, and what draining has left over.
 * - `ended`: only now may the shard get its next owner.
 *
 * Invariants: the phase only advances; a request begins only in `active`, with the right to serve; the signal of the
 * requests aborts before `saving`, and no request succeeds after that.
 */
type Phase = 'activating' | 'active' | 'draining' | 'saving' | 'ended';

/** One unbroken time in which this worker owns a shard, with the handlers and requests that belong to it. */
export class Ownership<Name extends string, State> implements RequestScope, ShardScope {
  /** What `owns` returns. It gets its `state` from `onActivate`. */
  readonly shard: OwnedShard<Name>;
  readonly #host: OwnershipHost<Name, State>;
  readonly #events: OwnershipEvents;
  /** Aborts when the phase becomes `draining`. */
  readonly #owning = new AbortController();
  /** Aborts when the shard no longer waits for its requests. */
  readonly #serving = new LazySignal();
  /** Aborts when another worker may own the shard. */
  readonly #saving = new LazySignal();
  /** The time limit of the phase. */
  readonly #limit: ResettableTimer;
  /** An earlier limit for the requests, while the lease is ending. */
  readonly #hurry: ResettableTimer;
  /** Requests that wait for the end of `activating`. */
  readonly #waiting: (() => void)[] = [];
  readonly #onAbort = new Set<() => void>();
  #queues: KeyQueues | null = null;
  #phase: Phase = 'activating';
  /** Whether `onActivate` or `onShard` has not returned. */
  #isInHandler = false;
  #requests = 0;
  #awaitsRequests = true;
  #isActivated = false;
  #drainingAtMs = 0;

  constructor(
    { resource, shard, epoch }: Pick<OwnedShard<Name>, 'resource' | 'shard' | 'epoch'>,
    host: OwnershipHost<Name, State>,
    events: OwnershipEvents,
  ) {
    this.shard = withSure({ resource, shard, epoch, signal: this.#owning.signal }, host.isSure);
    this.#host = host;
    this.#events = events;
    this.#limit = new ResettableTimer(host.clock);
    this.#hurry = new ResettableTimer(host.clock);
    // Any number of requests may listen.
    setMaxListeners(0, this.#owning.signal);
    setScope(this.shard, this);
  }

  get isOwned(): boolean {
    return this.#phase === 'activating' || this.#phase === 'active';
  }

  get isActive(): boolean {
    return this.#phase === 'active';
  }

  /** @param prepared what `onPrepare` has returned */
  start(prepared: unknown): void {
    this.#isInHandler = true;
    unawaited(this.#runHandlers(prepared === undefined ? this.shard : { ...this.shard, prepared }));
  }

  /** Runs a request once the shard is active. Returns `null`, without a call of `work`, if the ownership ends first. */
  async run<T>(work: ScopedWork<Name, State, T>): Promise<Outcome<T> | null> {
    if (this.#phase === 'activating') await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (!this.isActive || !this.#host.confirmRight()) return null;
    const { monitor } = this.#host;
    const release = this.hold();
    monitor.requestBegan();
    try {
      const value = await work(this.#forRequest(), this);
      this.checkLease();
      return { value, isLate: this.#serving.isAborted };
    } catch (thrown) {
      monitor.requests.add('failed');
      throw afterBeginning(thrown);
    } finally {
      monitor.requestEnded();
      release();
    }
  }

  /** Like `run`, after the earlier calls of this method with the same key. Rejects with `overloaded` if too many wait. */
  async runInOrder<T>(
    key: string,
    maxQueued: number,
    work: ScopedWork<Name, State, T>,
  ): Promise<Outcome<T> | null> {
    const queues = (this.#queues ??= new KeyQueues());
    const turn = queues.enter(key, maxQueued);
    if (turn !== null) await turn;
    try {
      return await this.run(work);
    } finally {
      queues.leave(key);
    }
  }

  hold(onAbort?: () => void): () => void {
    this.#requests++;
    if (onAbort) this.#onAbort.add(onAbort);
    return () => {
      if (onAbort) this.#onAbort.delete(onAbort);
      this.#requests--;
      this.#saveIfDrained();
    };
  }

  checkLease(): void {
    // Without a lease, each question would make the host interrupt all shards again.
    if (!this.#saving.isAborted) this.#host.confirmRight();
  }

  get saveSignal(): AbortSignal {
    return this.#saving.signal;
  }

  hasKey(key: string): boolean {
    return shardOf(key, this.#host.shards) === this.shard.shard;
  }

  /** Ends the ownership in order: `owns` and `run` refuse the shard from now on, and the work under way may finish. */
  end(): void {
    if (!this.isOwned) return;
    this.#enter('draining');
    this.#queues?.dissolve();
    this.#drainingAtMs = this.#host.clock.now();
    this.#limit.set(() => this.#drainTimedOut(), this.#host.handOverMs);
    // The listeners of the signal come before `onDeactivate`.
    const release = this.hold();
    this.#abort(this.#owning);
    release();
  }

  /** The lease is ending. The save waits only this long for the requests. */
  hurry(requestsMs: number): void {
    if (this.#phase !== 'draining' || this.#hurry.isSet || this.#host.handlers.onDeactivate === undefined)
      return;
    this.#hurry.set(() => {
      this.#abort(this.#serving);
      this.#awaitsRequests = false;
      this.#saveIfDrained();
    }, requestsMs);
  }

  /** Ends the ownership, and tells the work under way that another worker may own the shard at any moment. */
  interrupt(): void {
    // A listener of any signal must find that the shard is not owned.
    const release = this.hold();
    this.end();
    if (this.#needsSave && !this.#saving.isAborted) this.#host.monitor.lostBeforeSave(this.shard);
    this.#saving.abort();
    this.#abort(this.#serving);
    release();
  }

  get #active(): ActiveShard<Name, State> {
    return this.shard as ActiveShard<Name, State>;
  }

  get #needsSave(): boolean {
    return this.#isActivated && this.#host.handlers.onDeactivate !== undefined;
  }

  #forRequest(): ServedShard<Name, State> {
    const { resource, shard, epoch, state, signal: leaving } = this.#active;
    // The runner begins the next ownership, since the worker is still meant to serve the shard.
    const reload = (): void => this.end();
    return withSure(
      { resource, shard, epoch, state, signal: this.#serving.signal, leaving, reload },
      this.#host.isSure,
    );
  }

  #abort(controller: AbortController | LazySignal): void {
    controller.abort();
    for (const callback of this.#onAbort) callback();
  }

  #enter(phase: Phase): void {
    this.#phase = phase;
    for (const wake of this.#waiting.splice(0)) wake();
  }

  async #runHandlers(shard: NewShard<Name>): Promise<void> {
    const { clock, handlers, monitor, confirmRight } = this.#host;
    const startedAtMs = clock.now();
    try {
      if (handlers.onActivate !== undefined) {
        this.#limit.set(() => this.#stuck(), this.#host.activateMs);
        Object.assign(this.shard, { state: await handlers.onActivate(shard) });
      }
      this.#isActivated = true;
      // The shard has left without it, but the state must still be freed.
      if (this.#phase === 'ended') await this.#deactivate();
      else if (this.isOwned && confirmRight()) {
        this.#limit.clear();
        this.#enter('active');
        monitor.activated(this.shard, clock.now() - startedAtMs);
        await handlers.onShard?.(this.#active);
      }
    } catch (cause) {
      if (this.isOwned) {
        this.end();
        this.#events.onFailed(cause, clock.now() - startedAtMs);
      } else if (!isAbort(cause)) monitor.handlerFailed(this.shard, 'failed while it stopped', cause);
    }
    this.#isInHandler = false;
    this.#saveIfDrained();
  }

  #stuck(): void {
    this.end();
    this.#events.onStuck();
  }

  #saveIfDrained(): void {
    if (this.#phase === 'draining' && !this.#isInHandler && (this.#requests === 0 || !this.#awaitsRequests))
      this.#save();
  }

  #drainTimedOut(): void {
    this.#host.monitor.drainTimedOut(this.shard, this.#host.handOverMs);
    this.#save();
  }

  #save(): void {
    const { clock, handOverMs, saveMs, monitor } = this.#host;
    this.#enter('saving');
    this.#hurry.clear();
    this.#abort(this.#serving);
    if (!this.#needsSave) return this.#finish();
    const limitMs = saveMs + Math.max(0, this.#drainingAtMs + handOverMs - clock.now());
    this.#limit.set(() => {
      monitor.saveTimedOut(this.shard, Math.round(limitMs));
      this.#finish();
    }, limitMs);
    unawaited(this.#deactivate());
  }

  async #deactivate(): Promise<void> {
    const { handlers, monitor } = this.#host;
    this.checkLease();
    try {
      await handlers.onDeactivate?.(
        withSure({ ...this.#active, signal: this.saveSignal }, this.#host.isSure),
      );
    } catch (cause) {
      if (!isAbort(cause) || !this.#saving.isAborted)
        monitor.lastFailedSave = monitor.handlerFailed(
          this.shard,
          'failed while it stopped, so state may be lost',
          cause,
        );
    }
    this.checkLease();
    this.#finish();
  }

  #finish(): void {
    if (this.#phase === 'ended') return;
    this.#enter('ended');
    this.#limit.clear();
    this.#saving.abort();
    this.#host.monitor.released(this.shard, this.#host.clock.now() - this.#drainingAtMs);
    this.#events.onEnded();
  }
}

function isAbort(thrown: unknown): boolean {
  return isError(thrown) && thrown.name === 'AbortError';
}

function withSure<Shard extends object>(
  shard: Shard,
  isSure: () => boolean,
): Shard & { readonly sure: boolean } {
  return Object.defineProperty(shard, 'sure', { get: isSure, enumerable: true }) as Shard & { sure: boolean };
}
