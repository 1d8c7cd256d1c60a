import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import { shardOf } from '../../keys.ts';
import { nextSequence, PATIENCE_MS, type KeyTools } from './key-tools.ts';
import type { Call } from './open-calls.ts';
import { Uses } from './uses.ts';

/** A used value is saved after a time between these bounds, ms. */
const SAVE_AFTER_MS = { least: 15_000, most: 24_000, step: 100 };
/** The pause after a failed save, ms. It keeps its slot in the queue for `slotMs` of it. */
const RETRY = { slotMs: 100, restMs: 900 };
/** A call that has run for this long may have answered for changes while it goes on, as a socket does, ms. */
const ANSWERS_EARLY_MS = 1_000;

interface Subject {
  readonly name: string;
  readonly isUnloading: boolean;
}

interface Options {
  readonly tools: KeyTools;
  /** Calls the program's `save` before it returns. */
  readonly save: (call: Call, sequence: number) => Promise<void>;
  /** Whether a change is to be saved at once, to show that a new release can save. */
  readonly isUrgent: () => boolean;
  /** Whether the lease is ending, so that no save can wait for a gap. */
  readonly isHurried: () => boolean;
  /** Whether a request of the key is under way. It may still change a value that its middleware has taken out of `use`. */
  readonly hasRequest: () => boolean;
  readonly onSaved: () => void;
  readonly onFailed: (call: Call, cause: unknown) => void;
}

interface OpenSave {
  readonly call: Call;
  readonly ended: Promise<void>;
  readonly end: () => void;
  /** Whether an unload has waited for it. */
  isAwaited: boolean;
}

/** Sees to it that no change of one value stays only in memory for long. The value stays loaded and in use meanwhile. */
export class Changes {
  readonly #uses: Uses;
  readonly #key: Subject;
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  /** Whether `use` has had the value since the last save began that has not failed. */
  #isChanged = false;
  #open: OpenSave | null = null;
  /** How long a call may stall, ms. Slow looks like hung, so it doubles with each call that is given up. */
  #patienceMs = PATIENCE_MS;
  #isStopped = false;
  /** Whether a failed save still keeps its slot in the queue. */
  #keepsSlot = false;
  #isInDanger = false;
  #hasSavedAnswered = false;
  /** Whether a call of `use` has ended since the last save began that has not failed. */
  #hasAnswered = false;
  /** Wakes an unload that waits for a gap, when the lease begins to end or a call ends. */
  #wake: (() => void) | null = null;

  constructor(key: Subject, options: Options) {
    this.#key = key;
    this.#options = options;
    this.#uses = new Uses(options.tools.clock, () => {
      this.#hasAnswered = true;
      this.#wake?.();
    });
    this.#timer = new ResettableTimer(options.tools.clock);
  }

  get isUnsaved(): boolean {
    return this.#isChanged || this.#open !== null;
  }

  /** Whether only the changes of calls that were cut off are unsaved. Their callers have been told that those may be lost. */
  get hasSavedAnswered(): boolean {
    return this.#hasSavedAnswered;
  }

  get isSaving(): boolean {
    return this.#open !== null;
  }

  /** Returns what a new call of `use` must wait for, or `null` if it may begin. */
  admit(): Promise<void> | null {
    return this.#uses.admit();
  }

  /** Runs the work of a call of `use`, which counts as a change. */
  use<T>(work: () => T | Promise<T>): Promise<T> {
    this.#noteChange();
    return this.#uses.run(work);
  }

  /** Saves the changes without waiting for their time. */
  saveSoon(): void {
    if (!this.#isChanged || this.#isStopped || this.#keepsSlot) return;
    this.#timer.set(() => this.saveSoon(), RETRY.restMs);
    if (this.#open === null && !this.#key.isUnloading && !this.#uses.isSearching)
      this.#options.tools.queue?.enter(this.#onTurn);
  }

  /** Like `saveSoon`, but new calls wait sooner, since the lease would end before a gap comes by itself. */
  saveInDanger(): void {
    if (!this.#isChanged) return;
    this.#isInDanger = true;
    if (this.#uses.isSearching) this.#saveInGap();
    else this.saveSoon();
  }

  /** Saves beside the running calls, because the lease is ending and the unload cannot begin yet. */
  saveAtOnce(): void {
    if (this.#open !== null) unawaited(this.#open.ended.then(() => this.saveAtOnce()));
    else if (this.#isDue && (this.#uses.isInGap || this.#mayLoseAnswered)) this.#save();
  }

  /** Lets an unload that waits for a gap save now, because the lease is ending. */
  hurry(): void {
    this.#wake?.();
  }

  /** Begins no further save, because the value is gone, or its shard has left. */
  stop(): void {
    this.#isStopped = true;
    this.#isInDanger = false;
    this.#keepsSlot = false;
    this.#timer.clear();
    if (this.#open === null) this.#options.tools.queue?.leave(this.#onTurn);
  }

  /** Aborts the open save, because the worker may no longer write. */
  abort(): void {
    this.#open?.call.aborted.abort();
  }

  /**
   * Saves what is left to save, as the first part of an unload.
   *
   * When the lease is ending, it saves at once, beside the running calls. That may store half of a change, so it does so only for a change that was
   * answered, and saves again in the gap, if that comes in time or the worker gets the shard back.
   */
  async saveForUnload(call: Call, sequence: number): Promise<void> {
    const open = this.#open;
    // An unload is repeated only if the earlier one has waited in vain, so it does not wait again.
    const isRepeated = open?.isAwaited === true;
    if (open !== null && !isRepeated) {
      open.isAwaited = true;
      // The unload's own limits hold while it waits. A save that the end of the lease has aborted may still succeed.
      call.aborted.signal.addEventListener(
        'abort',
        () => open.call.aborted.isAborted || this.#giveUp(open.call),
      );
      await open.ended;
      // The wait must not use up the time for which the save below may stall.
      call.movedAtMs = this.#options.tools.clock.now();
    }
    // Calls that were cut off may still run. No new one begins, so this gap lasts.
    const gap = new Promise<void>((resolve) => this.#uses.search(resolve, { isUrgent: true }));
    while (this.#uses.isSearching && !(this.#options.isHurried() && this.#mayLoseAnswered))
      await Promise.race([gap, new Promise<void>((resolve) => (this.#wake = resolve))]);
    const savesTwice = this.#uses.isSearching;
    if (savesTwice) {
      await this.#options.save(call, sequence);
      this.#hasSavedAnswered = !call.aborted.isAborted;
    }
    await gap;
    if (!this.#isChanged && !isRepeated) return;
    await this.#options.save(call, savesTwice ? nextSequence() : sequence);
    // A call that was given up may return after the value has been used again.
    if (!call.aborted.isAborted) this.#isChanged = false;
  }

  #noteChange(): void {
    this.#isStopped = false;
    this.#hasSavedAnswered = false;
    this.#isChanged = true;
    if (this.#timer.isSet) return;
    this.#timer.set(() => this.saveSoon(), this.#options.isUrgent() ? 0 : saveAfterMs(this.#key.name));
  }

  /** This yields first, so that the program's code does not run inside the loop of the queue. */
  readonly #onTurn = (): void => queueMicrotask(() => this.#saveInGap());

  get #mayLoseAnswered(): boolean {
    return this.#hasAnswered || this.#uses.hasRunFor(ANSWERS_EARLY_MS);
  }

  get #isDue(): boolean {
    return this.#isChanged && !this.#isStopped && this.#open === null && !this.#key.isUnloading;
  }

  /** A value in use gives its slot up, and saves without one. It could otherwise block the queue, or miss each gap. */
  #saveInGap(): void {
    if (this.#open !== null) return;
    if (!this.#isDue || !this.#uses.isInGap) this.#options.tools.queue?.leave(this.#onTurn);
    if (this.#isDue) this.#uses.search(() => this.#isDue && this.#save(), { isUrgent: this.#isInDanger });
  }

  #save(): void {
    const { calls, queue } = this.#options.tools;
    this.#isChanged = false;
    this.#hasAnswered = false;
    this.#isInDanger = false;
    this.#keepsSlot = false;
    this.#timer.clear();
    if (this.#uses.isInUse || this.#options.hasRequest()) this.#noteChange();
    const call = calls.begin((stalledMs) => {
      queue?.noteStall(this.#onTurn, call.beganAtMs, stalledMs);
      if (stalledMs >= this.#patienceMs) this.#giveUp(call);
    });
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    this.#open = { call, ended, end, isAwaited: false };
    unawaited(
      this.#options
        .save(call, nextSequence())
        .finally(() => calls.returned(call))
        .then(
          () => this.#saved(call),
          (cause: unknown) => this.#failed(call, cause),
        ),
    );
  }

  #giveUp(call: Call): void {
    if (call !== this.#open?.call) return;
    this.#options.tools.calls.unwatch(call);
    this.#patienceMs *= 2;
    this.#failed(call, 'save has not returned');
    call.aborted.abort();
  }

  #saved(call: Call): void {
    if (!this.#end(call)) return;
    this.#options.tools.queue?.leave(this.#onTurn);
    this.#options.onSaved();
  }

  #failed(call: Call, cause: unknown): void {
    const { queue } = this.#options.tools;
    if (!this.#end(call)) return;
    this.#isChanged = this.#hasAnswered = true;
    if (this.#isStopped) return queue?.leave(this.#onTurn);
    queue?.noteFailure();
    // The slot is kept for a moment. Otherwise a store that refuses at once would get all waiting saves together.
    this.#keepsSlot = true;
    this.#timer.set(() => {
      this.#keepsSlot = false;
      queue?.leave(this.#onTurn);
      this.#timer.set(() => this.saveSoon(), RETRY.restMs);
    }, RETRY.slotMs);
    this.#options.onFailed(call, cause);
  }

  /** Returns whether the call was still waited for. */
  #end(call: Call): boolean {
    if (call !== this.#open?.call) return false;
    this.#open.end();
    this.#open = null;
    return true;
  }
}

/** Returns how long the changes of a key wait. The time differs by key, so that keys loaded together are not saved together. */
function saveAfterMs(key: string): number {
  const { least, most, step } = SAVE_AFTER_MS;
  return least + step * shardOf(key, (most - least) / step + 1);
}
