// The life of one key on a worker.
//
//   empty → loading → loaded → unloading → gone
//
// A load that throws leads back to `empty`, and an unload that throws back to `loaded`. These rules always hold:
//
// 1. A key has one call of `load` or `unload` at a time, and its value is used only while it has none.
// 2. A time limit ends a wait, but not a call. Whenever the call returns, its result counts.
// 3. Only a call that has stalled for `PATIENCE_MS` is given up, so that another may begin beside it. Slow
//    looks like hung, so the next call gets twice the time. Its `sequence` lets the store refuse the late one.
//    The time is shorter for the last save of a worker that must exit. It does not grow for a load that `loadMs` has aborted.
import { EvenkeelError } from '../../../errors.ts';
import { Backoff } from '../../../platform/backoff.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import type { Changes } from './changes.ts';
import { nextSequence, PATIENCE_MS, type KeyTools } from './key-tools.ts';
import type { Call } from './open-calls.ts';

/** Under an explicit `loadMs`, a load is given up once it has stalled for this many times as long. */
const LOAD_LIMITS = 2;
/** A timer may fire this much too early, ms. */
const JITTER_MS = 10;
/** The pause between two calls of `unload`, ms. A failed call keeps its slot in the queue for `firstMs` of it. */
const RETRY = { firstMs: 100, maxMs: 1_000 };

/** What a key needs of its shard. */
export interface KeyHome<Value> {
  readonly tools: KeyTools;
  /** Whether no call may begin, because another worker may own the shard. */
  readonly isPaused: boolean;
  /** Returns what saves the changes of a key in time, or `null` if the program saves nothing. */
  changesOf(key: Key<Value>): Changes | null;
  load(key: Key<Value>, call: Call, sequence: number): Promise<Value>;
  unload(key: Key<Value>, call: Call, sequence: number): Promise<unknown>;
  /** Whether, and how, a value that nobody uses must be unloaded. With `null` it may stay. */
  dueOf(key: Key<Value>): 'queued' | 'now' | null;
  /** If the worker must exit, how long a save may stall before it is repeated, ms. */
  readonly lastChanceMs: number | null;
  /** The longest save that has succeeded since the worker began to stop, ms. */
  readonly longestSaveMs: number;
  onSaveFailed(key: Key<Value>, cause: unknown): void;
  onGone(key: Key<Value>): void;
}

/** A key is `dropped` if its shard was lost during an unload. It only keeps the next load waiting for that call. */
type Phase = 'empty' | 'loading' | 'loaded' | 'unloading' | 'dropped' | 'gone';

interface Waiter {
  readonly resolve: (isGranted: boolean) => void;
  readonly reject: (cause: unknown) => void;
}

export class Key<Value = unknown> {
  readonly name: string;
  /** The epoch with which `load` claims the key. */
  readonly epoch: number;
  /** Set once a load has succeeded. */
  value!: Value;
  /** How many calls of `use` are working on the value. */
  users = 0;
  /** Whether no further work may begin on the value, so that the next use loads the key again. */
  isStale = false;
  /** The failures to save this value: when the first call began, and when and why the last has failed. */
  failure: { readonly sinceMs: number; readonly atMs: number; readonly cause: unknown } | null = null;
  /** How long the open call of `unload` has stalled, ms. */
  stalledMs = 0;
  readonly changes: Changes | null;
  readonly #home: KeyHome<Value>;
  #phase: Phase = 'empty';
  /** The call that is waited for. */
  #call: Call | null = null;
  /** That call, and those that were given up and are still open. */
  readonly #calls = new Set<Call>();
  /** The signal of the load that has given the value. It aborts when the key is dropped. */
  #valueSignal: Call['aborted'] | null = null;
  /** Whether the value becomes stale once nobody uses it. Any sooner, a socket that holds it would keep all others waiting. */
  #isSpoilt = false;
  /** How many times `PATIENCE_MS` the present call may stall. */
  #patience = 1;
  /** Whether the signal of a load outlasts `loadMs`, because an abort has wasted a value before. */
  #sparesSignal = false;
  /** All loads of the key have one sequence, since only one of their values is used. */
  readonly #loadSequence = nextSequence();
  /** The timer for `loadMs`, and later for the pause after a failed unload. */
  readonly #timer: ResettableTimer;
  #backoff: Backoff | null = null;
  readonly #waiters = new Set<Waiter>();
  readonly #observers: (() => void)[] = [];

  constructor(name: string, epoch: number, home: KeyHome<Value>) {
    this.name = name;
    this.epoch = epoch;
    this.#home = home;
    this.#timer = new ResettableTimer(home.tools.clock);
    this.changes = home.changesOf(this);
  }

  get hasValue(): boolean {
    return this.#phase === 'loaded' || this.#phase === 'unloading';
  }

  get isUnloading(): boolean {
    return this.#phase === 'unloading';
  }

  /** Whether a listener to the value's signal may have freed the value. */
  get mayBeFreed(): boolean {
    return this.#valueSignal?.wasHeard === true;
  }

  get isGone(): boolean {
    return this.#phase === 'gone';
  }

  /** How many calls of `use` work on the value, or wait for it. */
  get demand(): number {
    return this.users + this.#waiters.size;
  }

  /** Counts the caller among the users, if the value can be used at once. */
  take(): boolean {
    if (this.#phase !== 'loaded' || this.isStale) return false;
    this.users++;
    this.#home.tools.room.markBusy(this);
    this.#home.tools.queue?.leave(this.#unload);
    return true;
  }

  /**
   * Waits for the value, and loads it if need be. Resolves with `true` once the caller is among its users,
   * and with `false` if the caller must look the key up again.
   */
  wait(limitMs: number | undefined): Promise<boolean> {
    const { clock, calls } = this.#home.tools;
    if (this.#phase === 'empty') this.#load();
    if (this.#phase === 'dropped' && this.#call !== null) calls.watch(this.#call);
    return new Promise((resolve, reject) => {
      const expire = (afterMs: number): void => {
        // A caller who came after `loadMs` has now waited long enough for a load that hangs, and gets a new one.
        if (this.#phase === 'loading') this.#call?.review(clock.now() - this.#call.movedAtMs + JITTER_MS);
        if (this.#waiters.delete(waiter)) reject(this.#overdue(afterMs));
      };
      const timer = new ResettableTimer(clock);
      const waiter: Waiter = {
        resolve: (isGranted) => (timer.clear(), resolve(isGranted)),
        reject: (cause) => (timer.clear(), reject(cause)),
      };
      this.#waiters.add(waiter);
      if (limitMs !== undefined) timer.set(() => expire(limitMs), limitMs);
    });
  }

  /** A late value may depend on the signal of its load. Work that fails with that abort shows it. */
  noteFailedWork(thrown: unknown): void {
    this.#isSpoilt ||= this.#valueSignal?.explains(thrown) === true;
  }

  release(): void {
    if (--this.users === 0 && this.#isSpoilt) {
      this.isStale = true;
      this.#isSpoilt = false;
    }
    this.advance();
  }

  /** Resolves when a call of `unload` fails, or the key is gone. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#observers.push(resolve));
  }

  /** Whether the key has a value that nobody uses, and no `unload` runs or waits for its repetition. */
  get isIdle(): boolean {
    return this.hasValue && this.users === 0 && this.#call === null && !this.#timer.isSet;
  }

  /** Takes the step that is due: serves those who wait, or unloads the value, or lets it idle. */
  advance(): void {
    const { room } = this.#home.tools;
    for (const waiter of this.#waiters) {
      if (!this.take()) break;
      this.#waiters.delete(waiter);
      waiter.resolve(true);
    }
    if (!this.isIdle || this.#home.isPaused) return;
    const due = this.#home.dueOf(this);
    if (due === null) room.markIdle(this);
    else this.evict(due);
  }

  /** Unloads a value that nobody uses, unless that is under way. `now` skips the queue and any pause. */
  evict(when: 'queued' | 'now'): void {
    const { room, queue } = this.#home.tools;
    if (this.#call !== null || this.users > 0) return;
    if (!this.hasValue || queue === null) return this.drop();
    room.markLeaving(this);
    if (when === 'queued') return queue.enter(this.#unload);
    queue.leave(this.#unload);
    this.#unload();
  }

  /** Ends the use of the key, because its shard leaves. Work that still runs has had its time. */
  close(): void {
    this.users = 0;
    this.changes?.stop();
    this.failure &&= { ...this.failure, sinceMs: this.#home.tools.clock.now() };
    this.#wake();
    if (!this.hasValue) this.drop();
  }

  /**
   * Aborts the signals of a closed key, and keeps its value. A program may free a value when its signal aborts, so the value is
   * only saved, and the next use loads the key again.
   */
  pause(): void {
    this.isStale = true;
    this.#timer.clear();
    this.#home.tools.queue?.leave(this.#unload);
    this.#valueSignal?.abort();
    this.changes?.abort();
    for (const { aborted } of this.#calls) aborted.abort();
  }

  /** Notes a failure of `save` or `unload`. */
  noteFailure({ beganAtMs }: Call, cause: unknown): void {
    this.failure = { sinceMs: this.failure?.sinceMs ?? beganAtMs, atMs: this.#home.tools.clock.now(), cause };
  }

  /** Forgets the key without a save, and aborts its signals. */
  drop(): void {
    const { calls, room, queue } = this.#home.tools;
    const isSaving = this.#call !== null && (this.#phase === 'unloading' || this.#phase === 'dropped');
    if (this.#call !== null) calls.unwatch(this.#call);
    if (!isSaving) this.#call = null;
    this.#phase = isSaving ? 'dropped' : 'gone';
    this.#timer.clear();
    this.changes?.stop();
    this.changes?.abort();
    room.delete(this);
    queue?.leave(this.#unload);
    this.#home.onGone(this);
    this.#valueSignal?.abort();
    this.#abortCalls();
    this.#wake();
    this.#notify();
  }

  /** Fails those who wait for a load. */
  failLoad(cause: unknown): void {
    if (this.#phase === 'loading') this.#reject(cause);
  }

  failWaiters(): void {
    this.#reject(this.#overdue(PATIENCE_MS));
  }

  #load(): void {
    const { loadMs, room } = this.#home.tools;
    const call = this.#begin('loading');
    room.markBusy(this);
    if (loadMs !== undefined)
      this.#timer.set(() => {
        this.#reject(this.#overdue(loadMs));
        if (!this.#sparesSignal) call.aborted.abort();
      }, loadMs);
    unawaited(
      this.#home.load(this, call, this.#loadSequence).then(
        (value) => this.#loaded(call, value),
        (cause: unknown) => this.#loadFailed(call, cause),
      ),
    );
  }

  #loaded(call: Call, value: Value): void {
    // A program frees a value when its signal aborts, so a listener to an earlier abort may have spoilt it.
    this.#sparesSignal ||= call.aborted.wasHeard;
    if (call.aborted.wasHeard) return this.#loadFailed(call, null);
    if (!this.#returned(call)) return;
    if (this.#call !== null) this.#home.tools.calls.unwatch(this.#call);
    this.#phase = 'loaded';
    this.#call = null;
    this.#patience = 1;
    this.value = value;
    this.#timer.clear();
    this.#valueSignal = call.aborted;
    this.#abortCalls();
    this.advance();
  }

  #loadFailed(call: Call, cause: unknown): void {
    const isAwaited = call === this.#call;
    if (!this.#returned(call)) return;
    // Those who came after the abort have not had their try yet.
    if (isAwaited && !call.aborted.isAborted) this.#reject(cause);
    if (isAwaited) this.#becomeEmpty();
    call.aborted.abort();
  }

  /** Ends a load without a value. A key that has been slow stays, for its late value and its longer patience. */
  #becomeEmpty(): void {
    this.#phase = 'empty';
    this.#timer.clear();
    if (this.#calls.size === 0 && this.#patience === 1 && !this.#sparesSignal) return this.drop();
    this.#home.tools.room.markEmpty(this);
    this.#wake();
  }

  readonly #unload = (): void => {
    const call = this.#begin('unloading');
    this.#timer.clear();
    // The open save has a slot already. If it hangs, it must not block the queue twice.
    if (this.changes?.isSaving === true) this.#home.tools.queue?.leave(this.#unload);
    unawaited(
      this.#home.unload(this, call, nextSequence()).then(
        () => this.#unloaded(call),
        (cause: unknown) => this.#unloadThrew(call, cause),
      ),
    );
  };

  /** A call that was given up counts too, since the value has not been used after it began. */
  #unloaded(call: Call): void {
    if (this.#returned(call) || this.#phase === 'dropped') this.drop();
    call.aborted.abort();
  }

  #unloadThrew(call: Call, cause: unknown): void {
    const isAwaited = call === this.#call;
    this.#returned(call);
    if (this.#phase === 'dropped') return this.drop();
    if (this.#phase !== 'unloading') return;
    // A call that was given up may still save or free the value.
    if (this.#calls.size === 0) this.#phase = 'loaded';
    if (isAwaited) this.#unloadFailed(call, cause);
    else this.advance();
  }

  #unloadFailed(call: Call, cause: unknown): void {
    const { queue } = this.#home.tools;
    if (this.#home.isPaused) return;
    const restMs = (this.#backoff ??= new Backoff(RETRY)).next() - RETRY.firstMs;
    this.noteFailure(call, cause);
    queue?.noteFailure();
    // The slot is kept for a moment. Otherwise a store that refuses at once would get all waiting saves together.
    this.#timer.set(() => {
      queue?.leave(this.#unload);
      this.#timer.set(() => this.advance(), restMs);
    }, RETRY.firstMs);
    if (this.#phase === 'unloading') this.failWaiters();
    this.#home.onSaveFailed(this, cause);
    this.#notify();
    this.advance();
  }

  #begin(phase: 'loading' | 'unloading'): Call {
    const { calls, loadMs, queue } = this.#home.tools;
    const stepMs = phase === 'loading' && loadMs !== undefined ? LOAD_LIMITS * loadMs : PATIENCE_MS;
    let steps = 0;
    const call = calls.begin((stalledMs) => {
      if (this.#phase === 'unloading') {
        this.stalledMs = stalledMs;
        queue?.noteStall(this.#unload, call.beganAtMs, stalledMs);
        if (stalledMs >= (this.#home.lastChanceMs ?? Infinity)) return this.#takeLastChance(call, stalledMs);
      }
      if (stalledMs < (steps + 1) * stepMs) return;
      if (loadMs === undefined && this.#phase !== 'dropped') this.#reject(this.#overdue(stepMs));
      if (++steps < this.#patience) return;
      this.#giveUp(call, steps * stepMs);
      call.aborted.abort();
    });
    this.#phase = phase;
    this.#call = call;
    this.#calls.add(call);
    return call;
  }

  /**
   * Repeats a save of a worker that must exit. The repetition may need the connection of the call, but an abort may end a
   * save that is only slow. So only a first call is aborted, and only if it is much older than any that has succeeded.
   */
  #takeLastChance(call: Call, stalledMs: number): void {
    const ageMs = this.#home.tools.clock.now() - call.beganAtMs;
    const seemsHung = this.#patience === 1 && ageMs >= 2 * this.#home.longestSaveMs;
    this.#giveUp(call, stalledMs);
    if (seemsHung) call.aborted.abort();
  }

  #giveUp(call: Call, afterMs: number): void {
    this.#home.tools.calls.unwatch(call);
    this.#call = null;
    this.stalledMs = 0;
    // More time helps only a call that the giving up aborts. Under `loadMs`, a load's signal has aborted long before.
    if (this.#phase !== 'loading' || !call.aborted.isAborted) this.#patience *= 2;
    if (this.#phase === 'loading') this.#becomeEmpty();
    else if (this.#phase === 'dropped') this.drop();
    else this.#unloadFailed(call, `the save has not returned within ${Math.round(afterMs)} ms`);
  }

  /** Notes the end of a call, and returns whether its result counts. */
  #returned(call: Call): boolean {
    this.#home.tools.calls.returned(call);
    if (call === this.#call) {
      this.#call = null;
      this.stalledMs = 0;
    }
    return this.#calls.delete(call);
  }

  #abortCalls(): void {
    const calls = [...this.#calls];
    this.#calls.clear();
    for (const { aborted } of calls) aborted.abort();
  }

  #overdue(afterMs: number): EvenkeelError {
    const { name: key } = this;
    if (this.#phase !== 'loading') {
      const message = 'this key cannot be used, because its unload does not end';
      return new EvenkeelError('deadline_exceeded', message, { reason: 'unloading', key });
    }
    const limit = this.#home.tools.loadMs === undefined ? '' : ' (loadMs)';
    const message = `load has not returned within ${afterMs} ms${limit}`;
    return new EvenkeelError('deadline_exceeded', message, { reason: 'load_timeout', key });
  }

  #reject(cause: unknown): void {
    for (const { reject } of this.#waiters) reject(cause);
    this.#waiters.clear();
  }

  #wake(): void {
    for (const { resolve } of this.#waiters) resolve(false);
    this.#waiters.clear();
  }

  #notify(): void {
    for (const notify of this.#observers.splice(0)) notify();
  }
}
