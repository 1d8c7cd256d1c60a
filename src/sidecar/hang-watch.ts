// Tells a hung program from a busy one. A server whose threads are all taken answers no further call. So a program hangs only
// if it has sent no byte for the longest limit of its open calls, and for `hangMs` more.
import { Bag } from '../platform/bag.ts';

export interface Open {
  readonly limitMs: number;
  /** Called halfway through `hangMs`. It cuts a request off that waits for its caller, which frees that request's thread. */
  readonly cutIfStalled?: (() => void) | undefined;
}

export class HangWatch {
  readonly #hangMs: number;
  readonly #open = new Bag<Open>();
  #silentMs = 0;
  /** The longest limit of the calls that were open during this silence. */
  #allowedMs = 0;
  #hasCut = false;

  constructor(hangMs: number) {
    this.#hangMs = hangMs;
  }

  get silentMs(): number {
    return this.#silentMs;
  }

  /** Counts a call as open until the returned function is called. */
  add(open: Open): () => void {
    return this.#open.add(open);
  }

  /** Notes a sign of life. */
  readonly heard = (): void => {
    this.#silentMs = this.#allowedMs = 0;
    this.#hasCut = false;
  };

  /**
   * Lets time pass, and returns whether the program hangs. The caller counts its timer's ticks and does not read a clock, so
   * that a pause of this process is not the program's silence.
   */
  advance(ms: number): boolean {
    if (this.#open.size === 0) return false;
    this.#silentMs += ms;
    for (const { limitMs } of this.#open) this.#allowedMs = Math.max(this.#allowedMs, limitMs);
    const overMs = this.#silentMs - this.#allowedMs;
    if (overMs > this.#hangMs / 2 && !this.#hasCut) {
      this.#hasCut = true;
      for (const { cutIfStalled } of this.#open) cutIfStalled?.();
    }
    return overMs > this.#hangMs;
  }
}
