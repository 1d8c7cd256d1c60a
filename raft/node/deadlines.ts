import type { Clock, Timer } from '../clock.ts';
/** An item with a deadline. */
export interface Timed {
  readonly deadlineMs: number;
  /** Set by `Deadlines`. Breaks ties between equal deadlines: the first added expires first. */
  sequence: number;
  /** Set by `Deadlines` when the item ends or expires. */
  hasEnded: boolean;
}

/**
 * A binary heap ordered by (deadline, sequence). An item that ends early stays in the heap until it reaches
 * the top or until more than half of the heap has ended.
 */
export class Deadlines<T extends Timed> {
  #heap: T[] = [];
  #lastSequence = 0;
  #ended = 0;

  /** The earliest deadline; `Infinity` if empty. */
  get nextMs(): number {
    return this.#first()?.deadlineMs ?? Infinity;
  }

  add(item: T): void {
    this.#lastSequence += 1;
    item.sequence = this.#lastSequence;
    this.#heap.push(item);
    this.#up(this.#heap.length - 1);
  }

  /**
   * Ends an item before its deadline.
   * @param item one that was added and not taken
   */
  end(item: T): void {
    item.hasEnded = true;
    this.#ended += 1;
    if (this.#ended * 2 > this.#heap.length) this.#dropEnded();
  }

  /** Removes and returns the next item whose deadline is at or before `nowMs`; null if none. */
  takeDue(nowMs: number): T | null {
    const first = this.#first();
    if (first === undefined || first.deadlineMs > nowMs) return null;
    this.#pop();
    first.hasEnded = true;
    return first;
  }

  #first(): T | undefined {
    for (;;) {
      const first = this.#heap[0];
      if (first === undefined || !first.hasEnded) return first;
      this.#pop();
      this.#ended -= 1;
    }
  }

  #dropEnded(): void {
    this.#heap = this.#heap.filter((item) => !item.hasEnded);
    this.#ended = 0;
    for (let at = (this.#heap.length >> 1) - 1; at >= 0; at--) this.#down(at);
  }

  #pop(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#down(0);
  }

  #up(from: number): void {
    for (let at = from; at > 0;) {
      const parent = (at - 1) >> 1;
      if (!this.#swapped(parent, at)) return;
      at = parent;
    }
  }

  #down(from: number): void {
    for (let at = from; ;) {
      const left = 2 * at + 1;
      const child = this.#isBefore(left + 1, left) ? left + 1 : left;
      if (!this.#swapped(at, child)) return;
      at = child;
    }
  }

  /**
   * Swaps the two items if they are out of order.
   * @returns whether it swapped
   */
  #swapped(upper: number, lower: number): boolean {
    if (!this.#isBefore(lower, upper)) return false;
    const item = this.#heap[upper] as T;
    this.#heap[upper] = this.#heap[lower] as T;
    this.#heap[lower] = item;
    return true;
  }

  /**
   * Whether the item at one heap position expires before the item at the other. It is false if a position is
   * past the end.
   */
  #isBefore(one: number, other: number): boolean {
    const a = this.#heap[one];
    const b = this.#heap[other];
    if (a === undefined || b === undefined) return false;
    if (a.deadlineMs < b.deadlineMs) return true;
    return !(a.deadlineMs > b.deadlineMs) && a.sequence < b.sequence;
  }
}

/** A single timer. `arm` can only move it to an earlier time. */
export class WakeUp {
  readonly #clock: Clock;
  readonly #callback: () => void;
  #timer: { readonly handle: Timer; readonly atMs: number } | null = null;

  constructor(clock: Clock, callback: () => void) {
    this.#clock = clock;
    this.#callback = callback;
  }

  /** Fires at `atMs` or earlier, but not within the next millisecond. */
  arm(atMs: number): void {
    if (this.#timer !== null && this.#timer.atMs <= atMs) return;
    this.cancel();
    const delayMs = Math.max(1, atMs - this.#clock.now());
    const handle = this.#clock.setTimeout(() => {
      this.#timer = null;
      this.#callback();
    }, delayMs);
    this.#timer = { handle, atMs };
  }

  cancel(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer.handle);
    this.#timer = null;
  }
}
