// Tells a hung program from a busy one. A server with one thread answers nothing while it works on a slow call. So a program
// hangs only if it has answered nothing for the longest limit of its open calls, and for `hangMs` more.
// Halfway through `hangMs`, the open requests are cut off. That frees a thread which only waits for a slow caller.
import type { ClientRequest } from 'node:http';

interface Open {
  readonly limitMs: number;
  /** Whether the call is a caller's request. A hook is never cut off, since the next one must not overlap it. */
  readonly mayBeCut: boolean;
}

export class HangWatch {
  readonly #hangMs: number;
  readonly #open = new Map<ClientRequest, Open>();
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

  add(request: ClientRequest, open: Open): ClientRequest {
    this.#open.set(request, open);
    return request.on('response', this.#heard).on('close', () => void this.#open.delete(request));
  }

  /**
   * Lets time pass, and returns whether the program hangs. The caller counts its timer's ticks and does not read a clock, so
   * that a pause of this process is not the program's silence.
   */
  advance(ms: number): boolean {
    if (this.#open.size === 0) return false;
    this.#silentMs += ms;
    for (const { limitMs } of this.#open.values()) this.#allowedMs = Math.max(this.#allowedMs, limitMs);
    const overMs = this.#silentMs - this.#allowedMs;
    if (overMs > this.#hangMs / 2 && !this.#hasCut) {
      this.#hasCut = true;
      for (const [request, { mayBeCut }] of this.#open) if (mayBeCut) request.destroy();
    }
    return overMs > this.#hangMs;
  }

  readonly #heard = (): void => {
    this.#silentMs = this.#allowedMs = 0;
    this.#hasCut = false;
  };
}
