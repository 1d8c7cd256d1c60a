import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import { saveAfterMs, type Changes } from './changes.ts';
import { nextSequence, PATIENCE_MS, type KeyTools } from './key.ts';
import type { Call } from './open-calls.ts';

/** The pause after a failed save, ms. It keeps its slot in the queue for `slotMs` of it. */
const RETRY = { slotMs: 100, restMs: 900 };

interface Subject {
  readonly name: string;
  readonly users: number;
  readonly isUnloading: boolean;
}

interface Options {
  readonly tools: KeyTools;
  readonly save: (call: Call, sequence: number) => Promise<void>;
  readonly onSaved: () => void;
  readonly onFailed: (call: Call, cause: unknown, isSingledOut: boolean) => void;
}

/** Saves the changes of a program that has `save`, while the value stays loaded and in use. */
export class SavesInUse implements Changes {
  readonly due = null;
  readonly holdsBack = false;
  readonly #key: Subject;
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  /** Whether `use` has had the value since the last save began that has not failed. */
  #isChanged = false;
  #open: { readonly call: Call; readonly ended: Promise<void>; readonly end: () => void } | null = null;
  /** How long a call may stall, ms. Slow looks like hung, so it doubles with each call that is given up. */
  #patienceMs = PATIENCE_MS;
  #isStopped = false;
  /** Whether a failed save still keeps its slot in the queue. */
  #keepsSlot = false;

  constructor(key: Subject, options: Options) {
    this.#key = key;
    this.#options = options;
    this.#timer = new ResettableTimer(options.tools.clock);
  }

  get isUnsaved(): boolean {
    return this.#isChanged || this.#open !== null;
  }

  noteUse(): null {
    this.#isStopped = false;
    if (!this.#timer.isSet) this.#timer.set(() => this.saveSoon(), saveAfterMs(this.#key.name));
    this.#isChanged = true;
    return null;
  }

  saveSoon(): void {
    if (!this.#isChanged || this.#isStopped || this.#keepsSlot) return;
    this.#timer.set(() => this.saveSoon(), RETRY.restMs);
    if (this.#open === null && !this.#key.isUnloading) this.#options.tools.queue?.enter(this.#save);
  }

  stop(): void {
    this.#isStopped = true;
    this.#keepsSlot = false;
    this.#timer.clear();
    if (this.#open === null) this.#options.tools.queue?.forget(this.#save);
  }

  stopHoldingBack(): void {}

  abort(): void {
    this.#open?.call.aborted.abort();
  }

  /** Saves what is left to save, as the first part of an unload. */
  async saveForUnload(call: Call, sequence: number): Promise<void> {
    const open = this.#open;
    if (open !== null) {
      // The unload's own limits hold while it waits.
      call.aborted.signal.addEventListener('abort', () => this.#giveUp(open.call), { once: true });
      await open.ended;
      // The wait must not use up the time for which the save below may stall.
      call.movedAtMs = this.#options.tools.clock.now();
    }
    if (!this.#isChanged) return;
    await this.#options.save(call, sequence);
    // A call that was given up may return after the value has been used again.
    if (!call.aborted.isAborted) this.#isChanged = false;
  }

  readonly #save = (): void => {
    const { calls, queue } = this.#options.tools;
    if (!this.#isChanged || this.#key.isUnloading) return queue?.leave(this.#save);
    this.#isChanged = false;
    this.#timer.clear();
    if (this.#key.users > 0) this.noteUse();
    const call = calls.begin((stalledMs) => {
      queue?.noteStall(this.#save, call.beganAtMs, stalledMs);
      if (stalledMs >= this.#patienceMs) this.#giveUp(call);
    });
    let end = (): void => {};
    this.#open = { call, ended: new Promise((resolve) => (end = resolve)), end };
    unawaited(
      this.#options
        .save(call, nextSequence())
        .finally(() => calls.returned(call))
        .then(
          () => this.#saved(call),
          (cause: unknown) => this.#failed(call, cause),
        ),
    );
  };

  #giveUp(call: Call): void {
    if (call !== this.#open?.call) return;
    this.#options.tools.calls.unwatch(call);
    this.#patienceMs *= 2;
    this.#failed(call, 'save has not returned');
    call.aborted.abort();
  }

  #saved(call: Call): void {
    if (!this.#end(call)) return;
    this.#options.tools.queue?.forget(this.#save);
    this.#options.onSaved();
  }

  #failed(call: Call, cause: unknown): void {
    const { queue } = this.#options.tools;
    if (!this.#end(call)) return;
    this.#isChanged = true;
    if (this.#isStopped) return queue?.forget(this.#save);
    queue?.noteFailure(this.#save, call.beganAtMs);
    // The slot is kept for a moment. Otherwise a store that refuses at once would get all waiting saves together.
    this.#keepsSlot = true;
    this.#timer.set(() => {
      this.#keepsSlot = false;
      queue?.leave(this.#save);
      this.#timer.set(() => this.saveSoon(), RETRY.restMs);
    }, RETRY.slotMs);
    this.#options.onFailed(call, cause, queue?.isSingledOut(this.#save) === true);
  }

  /** Returns whether the call was still waited for. */
  #end(call: Call): boolean {
    if (call !== this.#open?.call) return false;
    this.#open.end();
    this.#open = null;
    return true;
  }
}
