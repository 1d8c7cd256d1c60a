import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { Copy, Following, Peer, Position, Progress } from './copy.ts';
import { isCount } from './directory.ts';

const MAX_ADDRESS_BYTES = 256;
const METHODS = ['position', 'standBy', 'lead', 'follow', 'progress', 'close'] as const;

/** The options `answerMs` and `roleMs`. */
export interface Limits {
  readonly answerMs: number;
  readonly roleMs: number;
}

/** An open copy of the program, whose calls have time limits and whose answers are checked. A wrong offset could lose writes. */
export class Engine<C extends Copy> {
  readonly copy: C;
  readonly #clock: Clock;
  readonly #answerMs: number;
  readonly #roleMs: number;

  /** @param clock A clock that stands still while this process is paused. */
  constructor(copy: C, clock: Clock, { answerMs, roleMs }: Limits) {
    this.copy = copy;
    this.#clock = clock;
    this.#answerMs = answerMs;
    this.#roleMs = roleMs;
  }

  /** Throws unless what `open` has returned is a copy. */
  check(): void {
    const copy: Partial<Copy> = Object(this.copy);
    const missing = METHODS.filter((name) => typeof copy[name] !== 'function');
    if (missing.length > 0)
      throw new TypeError(`open must return a copy, and this one lacks ${missing.join(', ')}`);
    const { address } = copy;
    if (
      typeof address !== 'string' ||
      !/^\P{Cc}+$/u.test(address) ||
      Buffer.byteLength(address) > MAX_ADDRESS_BYTES
    )
      throw new TypeError(
        `the address of a copy must be a text of 1 to ${MAX_ADDRESS_BYTES} bytes, on one line`,
      );
  }

  async position(peer?: Peer, limitMs = this.#answerMs): Promise<Position> {
    const { epoch, end } = Object(await this.#call('position', limitMs, () => this.copy.position(peer)));
    return {
      epoch: countOrThrow(epoch, 'the epoch of position'),
      end: countOrThrow(end, 'the end of position'),
    };
  }

  async progress(awaited: number): Promise<Progress> {
    const { end, followers } = Object(
      await this.#call('progress', this.#answerMs, () => this.copy.progress(awaited)),
    );
    if (typeof followers !== 'object' || followers === null || Symbol.iterator in followers)
      throw new TypeError('the followers of progress must be a plain object');
    for (const offset of Object.values(followers)) countOrThrow(offset, 'the offset of a follower');
    return { end: countOrThrow(end, 'the end of progress'), followers };
  }

  async sizeBytes(): Promise<number | undefined> {
    const size = await this.#call('sizeBytes', this.#answerMs, async () => this.copy.sizeBytes?.());
    return size === undefined ? size : countOrThrow(size, 'sizeBytes');
  }

  standBy(): Promise<unknown> {
    return this.#call('standBy', this.#roleMs, () => this.copy.standBy());
  }

  lead(epoch: number): Promise<unknown> {
    return this.#call('lead', this.#roleMs, () => this.copy.lead(epoch));
  }

  /** Resolves with whether the copy follows. It may take any time while it calls `onProgress`, and its signal has not aborted. */
  async follow(leader: Peer, { signal, onProgress }: Following): Promise<boolean> {
    const limitMs = this.#roleMs;
    let heardAtMs = this.#clock.now();
    const noteProgress = (done: number): void => {
      heardAtMs = this.#clock.now();
      onProgress(done);
    };
    const follows = Promise.try(() => this.copy.follow(leader, { signal, onProgress: noteProgress }));
    const silence = `follow has not called onProgress for ${limitMs} ms`;
    await this.#until(
      () => heardAtMs + limitMs,
      silence,
      () => unlessAborted(follows, signal),
    );
    if (!signal.aborted) return true;
    await this.#call('follow, whose signal has aborted,', this.#answerMs, () => follows.catch(() => {}));
    return false;
  }

  #call<T>(name: string, limitMs: number, call: () => Promise<T>): Promise<T> {
    const endMs = this.#clock.now() + limitMs;
    return this.#until(() => endMs, `${name} has not returned within ${limitMs} ms`, call);
  }

  #until<T>(endMs: () => number, ifLate: string, call: () => Promise<T>): Promise<T> {
    const timer = new ResettableTimer(this.#clock);
    return new Promise<T>((resolve, reject) => {
      const review = (): void => {
        const leftMs = endMs() - this.#clock.now();
        if (leftMs > 0) timer.set(review, leftMs);
        else reject(new Error(ifLate));
      };
      review();
      Promise.try(call).then(resolve, reject);
    }).finally(() => timer.clear());
  }
}

/** Settles like the promise, or resolves with `null` once the signal has aborted. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const end = (): void => resolve(null);
    if (signal.aborted) end();
    signal.addEventListener('abort', end);
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', end));
  });
}

function countOrThrow(value: unknown, what: string): number {
  if (isCount(value)) return value;
  throw new TypeError(
    `${what} must be a whole number from 0, not ${typeof value === 'number' ? value : typeof value}`,
  );
}
