import { setMaxListeners } from 'node:events';
import { Bag } from '../../platform/bag.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { isError } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { afterBeginning } from '../begun.ts';
import { shardOf } from '../keys.ts';
import { KeyQueues } from './key-queues.ts';
import type { KeyLoadTracker } from './keys/key-loads.ts';
import { KeyScope, type HeldKeys, type PendingSaves, type ShardValues } from './keys/key-scope.ts';
import { LazySignal } from './lazy-signal.ts';
import type { WorkerMonitor } from './monitor.ts';
import type { ActiveShard, NewShard, OwnedShard, ServedShard, ShardHandlers } from './options.ts';
import type { RequestOutcome } from './request-counts.ts';
import { RunningWork, type Job } from './running-work.ts';
import type { SaveRecord } from './save-record.ts';
import { setScope, type Admission, type Outcome, type RequestScope, type ScopedWork } from './scopes.ts';
import { shardOfRequest } from './shard-of-request.ts';
import { isPresentWorkAwaited, ShardTickets, type Ticket } from './tickets.ts';

/** How often an ownership looks whether the saves of `stateByKey` have ended, once they outlast its limit, ms. */
const SAVES_POLL_MS = 250;

export interface OwnershipHost<Name extends string, State> {
  readonly clock: Clock;
  /** How many shards the resource has. */
  readonly shards: number;
  readonly handOverMs: number;
  readonly saveMs: number;
  readonly activateMs: number;
  readonly handlers: ShardHandlers<Name, State>;
  readonly monitor: WorkerMonitor<Name>;
  /** The tracker of key loads for the shard's resource. */
  readonly keyLoads: KeyLoadTracker;
  readonly saves: SaveRecord;
  /**
   * Reads the clock, and returns whether the worker may still serve the shard. If not, the host interrupts
   * the ownership.
   */
  readonly confirmRight: () => boolean;
  readonly isSure: () => boolean;
  readonly isExclusive?: () => boolean;
}

interface OwnershipEvents {
  /** Called if `onActivate` or `onShard` throws while the shard is owned. The ownership is then ending. */
  readonly onFailed: (cause: unknown, ranMs: number) => void;
  /** Called if `onActivate` has not returned in time. The ownership is then ending. */
  readonly onStuck: () => void;
  /**
   * Called if the saves of `stateByKey` are stuck, or have outlasted `onDeactivate`. The ownership keeps
   * saving.
   */
  readonly onSavesLinger: () => void;
  /** Called if the ownership is interrupted with unsaved values of `stateByKey`. They are paused, and no longer its own. */
  readonly onUnsaved: (keys: KeyScope) => void;
  /** Called once the phase is `ended`. */
  readonly onEnded: () => void;
}

/**
 * The phases of an ownership, in order. `docs/images/ownership.svg` draws them.
 *
 * - `activating`: `onActivate` runs, and requests wait for it.
 * - `active`: `onShard` and requests run.
 * - `draining`: the shard's signal has aborted. The handlers and the requests under way have `handOverMs` to
 *   finish.
 * - `saving`: `onDeactivate` runs. It has `saveMs`, and what draining has left over. The saves of
 *   `stateByKey` have no such limit: they end when they succeed, when the next ownership takes their values,
 *   or when the ownership is interrupted.
 * - `ended`: only now may the shard get its next owner.
 *
 * Invariants: the phase only advances; a request begins only with the right to serve, and in `active` unless its
 * ticket is taken in `draining`; the signal of the requests aborts before `saving`, and no request succeeds after that.
 */
type Phase = 'activating' | 'active' | 'draining' | 'saving' | 'ended';

/**
 * One unbroken period in which this worker owns a shard, with the handlers and requests that belong to it.
 */
export class Ownership<Name extends string, State> implements RequestScope {
  /** The shard as `owns` returns it. Its `state` is added once `onActivate` has returned. */
  readonly shard: OwnedShard<Name>;
  readonly work: RunningWork;
  readonly #host: OwnershipHost<Name, State>;
  readonly #events: OwnershipEvents;
  /** Aborts when the phase becomes `draining`. */
  readonly #owning = new AbortController();
  /** Aborts when the shard no longer waits for its requests. */
  readonly #serving = new LazySignal();
  /** Aborts when another worker may own the shard. */
  readonly #saving = new LazySignal();
  /** The timer for the time limit of the current phase. */
  readonly #limit: ResettableTimer;
  /**
   * The timer for a shorter limit: on the requests while the lease is ending, or on `onDeactivate` while the
   * next ownership waits.
   */
  readonly #hurry: ResettableTimer;
  /** Requests that wait for the end of `activating`. */
  readonly #waiting: (() => void)[] = [];
  readonly #onAbort = new Bag<() => void>();
  readonly #tickets: ShardTickets;
  #queues: KeyQueues | null = null;
  #keyScope: KeyScope | null = null;
  #phase: Phase = 'activating';
  /** Whether `onActivate` or `onShard` is still running. */
  #isInHandler = false;
  #requests = 0;
  /** How many calls of `state.use` work on a value that must be saved. */
  #uses = 0;
  #awaitsRequests = true;
  #awaitsOthers = false;
  #isActivated = false;
  #hasOnlySaves = false;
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
    this.#tickets = new ShardTickets(host.clock);
    const { clock, handOverMs } = host;
    this.work = new RunningWork({
      clock,
      handOverMs,
      onHold: (isHolding) => {
        if (isHolding) this.#tickets.beginLeaving(handOverMs);
        else if (this.isOwned) this.#tickets.endLeaving();
      },
    });
    // The limit on listeners is lifted, since any number of requests may listen to the signal.
    setMaxListeners(0, this.#owning.signal);
    setScope(this.shard, this);
  }

  get isOwned(): boolean {
    return this.#phase === 'activating' || this.#phase === 'active';
  }

  get isActive(): boolean {
    return this.#phase === 'active';
  }

  /** Whether the shard has work under way that may still call another key. */
  get mayCall(): boolean {
    return this.#host.handlers.onCall !== undefined && !this.#tickets.isIdle && !this.#serving.isAborted;
  }

  get savesOnlyAtEnd(): boolean {
    return this.#host.handlers.onDeactivate !== undefined && this.#wholeState === undefined;
  }

  get isSaving(): boolean {
    return this.#phase === 'saving';
  }

  /** Whether nothing of the ownership is left but the saves of `stateByKey`. */
  get hasOnlySaves(): boolean {
    return this.#hasOnlySaves;
  }

  /** The saves of `stateByKey` that a move of the shard must wait for. */
  get pendingSaves(): PendingSaves | null {
    return this.#keyScope?.pendingSaves ?? null;
  }

  /** The keys of `stateByKey` that this ownership has. */
  get heldKeys(): HeldKeys[] {
    return this.#keyScope?.held ?? [];
  }

  get keyScope(): KeyScope {
    const { keyLoads: loads, saves, handOverMs, saveMs, shards } = this.#host;
    return (this.#keyScope ??= new KeyScope({
      place: this.#host,
      shards,
      loads,
      saves,
      releaseMs: handOverMs + saveMs,
      handOverMs,
      store: this.#host.monitor.store,
      saveSignal: this.#saving.signal,
      checkLease: () => this.checkLease(),
      confirmRight: () => void this.#host.confirmRight(),
      isExclusive: () => this.#host.isExclusive?.() ?? true,
      hasKey: (key) => shardOf(key, shards) === this.shard.shard,
      holdSave: () => this.#holdSave(),
      asWork: (work) => this.#tickets.run(undefined, work),
      reloadShardIf: (holds) => this.#reloadIf(holds),
      onStuck: (pending) => this.#savesStuck(pending),
      onDiscarded: (key) => this.#host.monitor.keyDiscarded(this.shard, key),
    }));
  }

  /**
   * Calls `onActivate`, and then `onShard`.
   * @param prepared What `onPrepare` has returned.
   */
  start(prepared: unknown): void {
    this.#isInHandler = true;
    unawaited(this.#runHandlers(prepared === undefined ? this.shard : { ...this.shard, prepared }));
  }

  /** Whether the shard is leaving, and still takes a call with this ticket. */
  takes(ticket: Ticket | undefined): boolean {
    const awaitsWork = this.#phase === 'draining' && this.#isActivated && !this.#serving.isAborted;
    if (!awaitsWork || ticket === undefined) return false;
    return (this.#awaitsOthers && ticket.isStopping === true) || this.#tickets.takes(ticket);
  }

  /** Runs a request once the shard is active. Returns `null`, without a call of `work`, if the ownership ends first. */
  async run<T>(
    key: string,
    work: ScopedWork<Name, State, T>,
    { ticket, isOutside }: Admission,
  ): Promise<Outcome<T> | null> {
    const { monitor, clock } = this.#host;
    const arrivedAtMs = clock.now();
    let beganAtMs = arrivedAtMs;
    if (this.#phase === 'activating') {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
      beganAtMs = clock.now();
    }
    for (let held; (held = this.#isAwaited(ticket) ? null : this.work.admit(key)); beganAtMs = clock.now())
      await held;
    monitor.requestWaited(beganAtMs - arrivedAtMs);
    const { isClosed } = this.work;
    if (isClosed && isOutside === true) return null;
    if (!(this.isActive || this.takes(ticket)) || !this.#host.confirmRight()) return null;
    const release = this.hold();
    const keys = this.#keyScope;
    let isCounted = false;
    let answeredAtMs: number | undefined;
    const noteAnswer = (): void => void (answeredAtMs ??= clock.now());
    const count = (answer: RequestOutcome): void => {
      if (isCounted) return;
      isCounted = true;
      monitor.requestCompleted(answer, (answeredAtMs ?? clock.now()) - beganAtMs);
      keys?.host.loads.answered(key, answer);
    };
    const job = this.work.begin(isClosed ? this.#isAwaited(ticket) : !this.#tickets.isInBackground);
    const letGo = (): void => this.work.end(job);
    const usesOfKey = (): number => keys?.usesOf(key) ?? 0;
    monitor.requestBegan();
    keys?.countRequest(key, 1);
    try {
      const running = { scope: this, fenced: this.shard.signal, letGo, noteAnswer, count, usesOfKey };
      const value = await this.#tickets.run(ticket, () => work(this.#forRequest(key, job), running), job);
      count('succeeded');
      this.checkLease();
      return { value, isLate: this.#serving.isAborted };
    } catch (thrown) {
      count('thrown');
      throw afterBeginning(thrown);
    } finally {
      keys?.countRequest(key, -1);
      monitor.requestEnded();
      letGo();
      release();
    }
  }

  /** Like `run`, after the earlier calls of this method with the same key. Rejects with `overloaded` if too many wait. */
  runInOrder<T>(
    key: string,
    maxQueued: number,
    work: ScopedWork<Name, State, T>,
    admission: Admission,
  ): Promise<Outcome<T> | null> {
    const queues = (this.#queues ??= new KeyQueues(this.#host.clock));
    const run = (): Promise<Outcome<T> | null> =>
      queues.run(key, maxQueued, () => this.run(key, work, admission));
    return this.#isAwaited(admission.ticket) ? this.work.passing(key, run) : run();
  }

  /** Whether new work is held back, and the work for which a move waits may be waiting for this. */
  #isAwaited(ticket: Ticket | undefined): boolean {
    if (!this.work.isHolding || ticket?.isBackground === true) return false;
    if (this.work.isIdle) return this.work.isLast && (ticket !== undefined || isPresentWorkAwaited());
    return ticket === undefined ? isPresentWorkAwaited() : this.#tickets.takes(ticket);
  }

  hold(onAbort?: () => void): () => void {
    this.#requests++;
    const forget = onAbort && this.#onAbort.add(onAbort);
    return () => {
      forget?.();
      this.#requests--;
      this.#saveIfDrained();
    };
  }

  /** Like `hold`, for the work of other shards. The keys are saved meanwhile, and the wait takes nothing from an idle shard's time to save. */
  awaitOthers(): () => void {
    const release = this.hold();
    this.#awaitsOthers = true;
    for (const keys of this.heldKeys) keys.saveChanges();
    return () => {
      this.#awaitsOthers = false;
      if (this.#phase === 'draining' && !this.mayCall) this.#drainingAtMs = this.#host.clock.now();
      release();
    };
  }

  checkLease(): void {
    // The check is skipped once the shard is lost. Without a lease, each check would make the host interrupt
    // all shards again.
    if (!this.#saving.isAborted) this.#host.confirmRight();
  }

  /**
   * Ends the ownership gracefully. `owns` and `run` refuse the shard from now on, and the work under way may
   * finish.
   */
  end(): void {
    if (!this.isOwned) return;
    this.#enter('draining');
    this.work.stopSeeking();
    this.#tickets.beginLeaving(this.#host.handOverMs);
    this.#queues?.dismiss();
    this.#drainingAtMs = this.#host.clock.now();
    this.#limit.set(() => this.#drainTimedOut(), this.#host.handOverMs);
    // The hold makes the signal's listeners run before `onDeactivate`.
    const release = this.hold();
    this.#abort(this.#owning);
    release();
  }

  /** Lets `onDeactivate` return before the keys are saved. A program that has wrapped that handler gets `saveMs` for the rest. */
  stopWaitingForSaves(): void {
    if (this.#hasOnlySaves || this.#hurry.isSet) return;
    this.#hurry.set(() => this.#leaveOnlySaves(), this.#host.saveMs);
    for (const values of this.#keyScope?.values ?? []) values.stopWaiting();
  }

  /** Fails the pending key loads of a shard that is leaving, so that the hand-over does not wait for them. */
  giveUpKeyLoads(): void {
    if (this.#phase === 'draining') for (const keys of this.heldKeys) keys.failKeyLoads();
  }

  /**
   * Speeds up a hand-over because the lease is ending. The save starts after `requestsMs`, even if requests
   * are still running.
   */
  hurry(requestsMs: number): void {
    if (this.#phase !== 'draining' || this.#hurry.isSet || this.#host.handlers.onDeactivate === undefined)
      return;
    this.#hurry.set(() => {
      this.#abort(this.#serving);
      this.#awaitsRequests = false;
      this.#saveIfDrained();
      // `onDeactivate` still waits for `onShard`, which may outlast the lease.
      if (this.#isInHandler) for (const keys of this.heldKeys) keys.saveAtOnce();
    }, requestsMs);
  }

  /**
   * Ends the ownership at once, and aborts all signals, because another worker may own the shard at any
   * moment.
   */
  interrupt(): void {
    // The ownership ends before any signal aborts, so that every listener finds the shard no longer owned.
    const release = this.hold();
    this.end();
    if (this.#needsSave && !this.#saving.isAborted) this.#keepUnsaved();
    this.#saving.abort();
    this.#abort(this.#serving);
    release();
  }

  /** Only `stateByKey` can save later. What the program's own `onDeactivate` has not saved by now is lost. */
  #keepUnsaved(): void {
    const keys = this.#keyScope;
    if (this.#isActivated && this.#wholeState === undefined) this.#host.monitor.lostBeforeSave(this.shard);
    if (keys?.held.some(({ unsaved }) => unsaved.length > 0) !== true) return;
    this.#keyScope = null;
    this.#events.onUnsaved(keys);
    for (const values of keys.values) values.keepUnsaved();
  }

  /** The values of `stateByKey`, if they are the shard's whole state. */
  get #wholeState(): ShardValues | undefined {
    return this.#keyScope?.values.find(({ state }) => state === this.#active.state);
  }

  get #active(): ActiveShard<Name, State> {
    return this.shard as ActiveShard<Name, State>;
  }

  /**
   * Whether the ownership has anything to save. Even a failed `onActivate` may have: by using a key, it takes
   * over the unsaved values of the earlier ownership.
   */
  get #needsSave(): boolean {
    return this.#isActivated ? this.#host.handlers.onDeactivate !== undefined : this.pendingSaves !== null;
  }

  #forRequest(key: string, job: Job): ServedShard<Name, State> {
    const reload = (): void => {
      const values = this.#wholeState;
      if (values !== undefined) values.reload(key);
      // Ending the ownership reloads the shard: the runner begins a new one, since the worker should still
      // serve it.
      else this.end();
    };
    return shardOfRequest(this.#active, { signal: this.#serving.signal, attempt: job.leaving, reload });
  }

  #reloadIf(holds: () => boolean): void {
    const { clock, handOverMs } = this.#host;
    const { signal } = this.#owning;
    if (signal.aborted) return;
    const cancel = (): void => clock.clearTimeout(timer);
    const timer = clock.setTimeout(() => {
      signal.removeEventListener('abort', cancel);
      if (holds()) this.end();
    }, handOverMs);
    signal.addEventListener('abort', cancel);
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
      for (const values of this.#keyScope?.values ?? []) values.activated();
      // The shard has left while `onActivate` was running, but the state that it returned must still be
      // freed.
      if (this.#phase === 'ended' || this.isSaving) await this.#deactivate();
      else if (this.isOwned && confirmRight()) {
        this.#limit.clear();
        this.#enter('active');
        monitor.activated(this.shard, clock.now() - startedAtMs);
        await this.#tickets.run(undefined, () => handlers.onShard?.(this.#active));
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

  #holdSave(): () => void {
    this.#uses++;
    return () => {
      this.#uses--;
      this.#saveIfDrained();
    };
  }

  #saveIfDrained(): void {
    if (this.#phase !== 'draining' || this.#isInHandler) return;
    if (this.#requests + this.#uses === 0 || !this.#awaitsRequests) this.#save();
    // A `use` that has outlived its request may be waiting for that request's signal.
    else if (this.#requests === 0) this.#serving.abort();
  }

  #drainTimedOut(): void {
    this.#host.monitor.drainTimedOut(this.shard, this.#host.handOverMs);
    this.#save();
  }

  #save(): void {
    const { clock, handOverMs, saveMs } = this.#host;
    this.#enter('saving');
    this.#tickets.endLeaving();
    this.#queues?.dismiss();
    this.#hurry.clear();
    this.#abort(this.#serving);
    if (!this.#needsSave) return this.#finish();
    const limitMs = saveMs + Math.max(0, this.#drainingAtMs + handOverMs - clock.now());
    this.#limit.set(() => this.#saveTimedOut(limitMs), limitMs);
    unawaited(this.#deactivate());
  }

  #saveTimedOut(afterMs: number): void {
    if (this.pendingSaves !== null) return this.#awaitSaves();
    this.#host.monitor.saveTimedOut(this.shard, Math.round(afterMs));
    this.#finish();
  }

  /** Once the keys are saved, a program that wraps the handler of `stateByKey` gets `saveMs` for its own part. */
  #awaitSaves(): void {
    const { saveMs } = this.#host;
    if (this.pendingSaves === null) this.#limit.set(() => this.#saveTimedOut(saveMs), saveMs);
    else this.#limit.set(() => this.#awaitSaves(), SAVES_POLL_MS);
  }

  #savesStuck(saves: PendingSaves): void {
    if (!this.isSaving && !this.#host.saves.isUnproven) return;
    this.#host.monitor.savesStuck(this.shard, saves);
    this.#events.onSavesLinger();
  }

  async #deactivate(): Promise<void> {
    const { handlers, monitor } = this.#host;
    const { signal } = this.#saving;
    this.checkLease();
    try {
      if (this.#isActivated)
        await handlers.onDeactivate?.(withSure({ ...this.#active, signal }, this.#host.isSure));
      else await Promise.all(this.keyScope.values.map((values) => values.close(signal)));
    } catch (cause) {
      if (!isAbort(cause) || !this.#saving.isAborted) monitor.saveFailed(this.shard, cause);
    }
    if (this.pendingSaves !== null) {
      this.#leaveOnlySaves();
      await Promise.all(this.keyScope.values.map(({ saved }) => saved));
    }
    this.checkLease();
    this.#finish();
  }

  #leaveOnlySaves(): void {
    this.#hurry.clear();
    this.#hasOnlySaves = true;
    this.#events.onSavesLinger();
  }

  #finish(): void {
    if (this.#phase === 'ended') return;
    this.#enter('ended');
    this.#limit.clear();
    this.#hurry.clear();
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
