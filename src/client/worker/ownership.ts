import { setMaxListeners } from 'node:events';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { isError } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { afterBeginning } from '../begun.ts';
import { KeyQueues } from './key-queues.ts';
import type { WorkerMonitor } from './monitor.ts';
import type { ActiveShard, NewShard, OwnedShard, ServedShard, ShardHandlers, Work } from './options.ts';

export interface OwnershipHost<Name extends string, State> {
  readonly clock: Clock;
  readonly handOverMs: number;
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
 * - `ending`: the shard's signal has aborted. The handlers and the requests under way finish, and then `onDeactivate` runs.
 * - `ended`: all of that is done, or has had `handOverMs`. Only now may the shard get its next owner.
 *
 * Invariants: the phase only advances; a request begins only in `active`, with the right to serve; the limit is set only in `activating` and `ending`.
 */
type Phase = 'activating' | 'active' | 'ending' | 'ended';

/** One unbroken time in which this worker owns a shard, with the handlers and requests that belong to it. */
export class Ownership<Name extends string, State> {
  /** What `owns` returns. It gets its `state` from `onActivate`. */
  readonly shard: OwnedShard<Name>;
  readonly #host: OwnershipHost<Name, State>;
  readonly #events: OwnershipEvents;
  /** Aborts when the phase becomes `ending`. */
  readonly #owning = new AbortController();
  /**
   * Aborts when the worker's right to the shard ends. Requests and `onDeactivate` get it, so that a hand-over lets them
   * finish. It is made for the first of them, because a signal is slow to make and to abort.
   */
  #working: AbortController | null = null;
  #mayWork = true;
  readonly #limit: ResettableTimer;
  /** Requests that wait for the end of `activating`. */
  readonly #waiting: (() => void)[] = [];
  #queues: KeyQueues | null = null;
  #phase: Phase = 'activating';
  /** The handlers and requests that have not returned. */
  #tasks = 0;
  #needsDeactivation = false;
  #endingAtMs = 0;

  constructor(
    { resource, shard, epoch }: Pick<OwnedShard<Name>, 'resource' | 'shard' | 'epoch'>,
    host: OwnershipHost<Name, State>,
    events: OwnershipEvents,
  ) {
    this.shard = withSure({ resource, shard, epoch, signal: this.#owning.signal }, host.isSure);
    this.#host = host;
    this.#events = events;
    this.#limit = new ResettableTimer(host.clock);
  }

  get isOwned(): boolean {
    return this.#phase === 'activating' || this.#phase === 'active';
  }

  get isActive(): boolean {
    return this.#phase === 'active';
  }

  /** @param prepared what `onPrepare` has returned */
  start(prepared: unknown): void {
    this.#tasks++;
    unawaited(this.#runHandlers(prepared === undefined ? this.shard : { ...this.shard, prepared }));
  }

  /** Runs a request once the shard is active. Returns `null`, without a call of `work`, if the ownership ends first. */
  async run<T>(work: Work<Name, State, T>): Promise<{ value: T } | null> {
    if (this.#phase === 'activating') await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (!this.isActive || !this.#host.confirmRight()) return null;
    const { monitor } = this.#host;
    this.#tasks++;
    monitor.requestBegan();
    try {
      return { value: await work(this.#forRequest()) };
    } catch (thrown) {
      throw afterBeginning(thrown);
    } finally {
      monitor.requestEnded();
      this.#taskEnded();
    }
  }

  /** Like `run`, after the earlier calls of this method with the same key. Rejects with `overloaded` if too many wait. */
  async runInOrder<T>(
    key: string,
    maxQueued: number,
    work: Work<Name, State, T>,
  ): Promise<{ value: T } | null> {
    const queues = (this.#queues ??= new KeyQueues());
    const turn = queues.enter(key, maxQueued);
    if (turn !== null) await turn;
    try {
      return await this.run(work);
    } finally {
      queues.leave(key);
    }
  }

  /** Ends the ownership in order: `owns` and `run` refuse the shard from now on, and the work under way may finish. */
  end(): void {
    if (!this.isOwned) return;
    this.#enter('ending');
    this.#queues?.dissolve();
    this.#endingAtMs = this.#host.clock.now();
    this.#limit.set(() => this.#stopWaiting(), this.#host.handOverMs);
    // The listeners of the signal come before `onDeactivate`.
    this.#tasks++;
    this.#owning.abort();
    this.#taskEnded();
  }

  /** Ends the ownership, and tells the work under way that another worker may own the shard at any moment. */
  interrupt(): void {
    // A listener of either signal must find that the shard is not owned.
    this.#tasks++;
    this.end();
    this.#stopWork();
    this.#taskEnded();
  }

  get #active(): ActiveShard<Name, State> {
    return this.shard as ActiveShard<Name, State>;
  }

  #forWork(): ActiveShard<Name, State> {
    if (this.#working === null) {
      this.#working = new AbortController();
      // Any number of requests may listen.
      setMaxListeners(0, this.#working.signal, this.#owning.signal);
      if (!this.#mayWork) this.#working.abort();
    }
    return withSure({ ...this.#active, signal: this.#working.signal }, this.#host.isSure);
  }

  #forRequest(): ServedShard<Name, State> {
    // The runner begins the next ownership, since the worker is still meant to serve the shard.
    return Object.assign(this.#forWork(), { leaving: this.#owning.signal, reload: () => this.end() });
  }

  #stopWork(): void {
    this.#mayWork = false;
    this.#working?.abort();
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
      this.#needsDeactivation = true;
      if (this.isOwned && confirmRight()) {
        this.#limit.clear();
        this.#enter('active');
        monitor.activated(this.shard, clock.now() - startedAtMs);
        await handlers.onShard?.(this.#active);
      }
    } catch (cause) {
      if (this.isOwned) {
        this.end();
        this.#events.onFailed(cause, clock.now() - startedAtMs);
      } else this.#failedWhileEnding(cause);
    }
    this.#taskEnded();
  }

  #stuck(): void {
    this.end();
    this.#events.onStuck();
  }

  #taskEnded(): void {
    if (--this.#tasks > 0 || this.isOwned) return;
    if (this.#needsDeactivation && this.#host.handlers.onDeactivate !== undefined)
      unawaited(this.#deactivate());
    else this.#finish();
  }

  async #deactivate(): Promise<void> {
    this.#needsDeactivation = false;
    this.#tasks++;
    // After a pause of the process, the timer that notices the end of the lease may not have run yet.
    this.#host.confirmRight();
    try {
      await this.#host.handlers.onDeactivate?.(this.#forWork());
    } catch (cause) {
      const { monitor } = this.#host;
      monitor.lastFailedSave = this.#failedWhileEnding(cause) ?? monitor.lastFailedSave;
    }
    this.#taskEnded();
  }

  #failedWhileEnding(cause: unknown): EvenkeelError | null {
    if (isError(cause) && cause.name === 'AbortError') return null;
    return this.#host.monitor.handlerFailed(this.shard, 'failed while it stopped', cause);
  }

  #stopWaiting(): void {
    const { handOverMs, monitor } = this.#host;
    const { resource, shard } = this.shard;
    const message =
      `a handler or request of ${resource}/${shard} has not returned ${handOverMs} ms after its signal aborted; ` +
      'the shard no longer waits for it';
    const error = new EvenkeelError('deadline_exceeded', message, { resource, shard });
    monitor.handOverTimedOut(error);
    if (this.#host.handlers.onDeactivate !== undefined) monitor.lastFailedSave = error;
    this.#finish();
  }

  #finish(): void {
    if (this.#phase === 'ended') return;
    this.#enter('ended');
    this.#limit.clear();
    this.#stopWork();
    this.#host.monitor.released(this.shard, this.#host.clock.now() - this.#endingAtMs);
    this.#events.onEnded();
  }
}

function withSure<Shard extends object>(
  shard: Shard,
  isSure: () => boolean,
): Shard & { readonly sure: boolean } {
  return Object.defineProperty(shard, 'sure', { get: isSure, enumerable: true }) as Shard & { sure: boolean };
}
