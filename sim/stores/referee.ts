import type { Clock } from '../../src/platform/clock.ts';

type Kind = 'load' | 'save' | 'unload' | 'use';

/** For each kind of call, the calls of the same key beside which it must not begin. */
const COLLIDES: Readonly<Record<Kind, readonly Kind[]>> = {
  load: ['load', 'save', 'unload'],
  save: ['save', 'unload'],
  unload: ['save', 'unload', 'use'],
  use: ['unload'],
};

/** Watches the calls that one worker makes for its keys, and notes those that collide. */
export class Referee {
  readonly collisions: string[] = [];
  /** A call that has been open for this long may have been given up, and collides with nothing, ms. */
  givenUpMs: number;
  readonly #clock: Clock;
  readonly #open = new Map<string, Set<{ kind: Kind; epoch: number; atMs: number }>>();

  constructor(clock: Clock, givenUpMs: number) {
    this.#clock = clock;
    this.givenUpMs = givenUpMs;
  }

  /** Makes a call. A load of an earlier epoch collides with nothing, since its value is never used. */
  async call<T>(kind: Kind, key: string, epoch: number, call: () => Promise<T>): Promise<T> {
    const own = { kind, epoch, atMs: this.#clock.now() };
    const open = this.#open.get(key) ?? new Set();
    for (const other of open) {
      const forMs = Math.round(own.atMs - other.atMs);
      const counts = forMs < this.givenUpMs && (other.kind !== 'load' || other.epoch === epoch);
      if (counts && COLLIDES[kind].includes(other.kind))
        this.collisions.push(`${kind} of ${key} began ${forMs} ms after its open ${other.kind}`);
    }
    this.#open.set(key, open.add(own));
    try {
      const result = await call();
      // A load that was given up may still come first. The load beside it has then lost, and its value is never used.
      for (const other of open) if (kind === 'load' && other.kind === 'load') open.delete(other);
      return result;
    } finally {
      open.delete(own);
    }
  }
}
