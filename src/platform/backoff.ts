import type { Random } from './random.ts';

/** Exponential backoff: each wait between attempts, in ms, is twice the one before, up to a limit. */
export class Backoff {
  readonly #firstMs: number;
  readonly #maxMs: number;
  #nextMs: number;

  constructor({ firstMs, maxMs }: { readonly firstMs: number; readonly maxMs: number }) {
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
    this.#nextMs = firstMs;
  }

  /** Returns the next wait. With `jitter` it is shortened by up to half, so that many clients do not retry together. */
  next(jitter?: Random): number {
    const delayMs = this.#nextMs;
    this.#nextMs = Math.min(2 * delayMs, this.#maxMs);
    return jitter === undefined ? delayMs : delayMs * (0.5 + jitter.nextUint32() / 2 ** 33);
  }

  /** Call this after a success. */
  reset(): void {
    this.#nextMs = this.#firstMs;
  }
}
