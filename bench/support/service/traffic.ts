import { setTimeout as sleep } from 'node:timers/promises';
import { describeThrown } from '../../../src/platform/thrown.ts';
import { unawaited } from '../../../src/platform/unawaited.ts';
import type { System } from './system.ts';

/** All keys together get at most this many requests a second. */
const REQUESTS_PER_SECOND = 480;
/** A key that waits longer is not being served. */
export const LONG_WAIT_MS = 1_000;

/** What the callers have seen since the last `reset`. */
interface Counts {
  requests: number;
  failed: number;
  /** How often another worker has answered for a key. */
  moves: number;
  /** How many requests have failed with each error. */
  readonly errors: Record<string, number>;
}

/** A caller for each key, which sends one request at a time. All figures of a scene come from their answers. */
export class Traffic {
  counts: Counts = { requests: 0, failed: 0, moves: 0, errors: {} };
  /** By key: the worker that has answered last. */
  readonly owners = new Map<string, string>();
  readonly failedKeys = new Set<string>();
  /** When a key last got a new owner, or an answer after a long wait. */
  changedAtMs = 0;
  readonly #system: System;
  /** By key: when the first request since the last answer was sent. */
  readonly #waitingSinceMs = new Map<string, number>();
  #gapMs = 0;
  #isOn = false;

  constructor(system: System) {
    this.#system = system;
  }

  /** The longest time for which a key has waited for an answer, also through failed requests. */
  get gapMs(): number {
    return Math.max(this.#gapMs, this.waitingMs);
  }

  /** The longest time for which a key is waiting now. */
  get waitingMs(): number {
    const now = performance.now();
    return now - Math.min(now, ...this.#waitingSinceMs.values());
  }

  start(): void {
    if (this.#isOn) return;
    this.#isOn = true;
    const { keys } = this.#system;
    const stepMs = 1_000 / REQUESTS_PER_SECOND;
    for (const [n, key] of keys.entries())
      setTimeout(() => unawaited(this.#call(key, keys.length * stepMs)), n * stepMs);
  }

  stop(): void {
    this.#isOn = false;
  }

  reset(): void {
    this.counts = { requests: 0, failed: 0, moves: 0, errors: {} };
    this.#gapMs = 0;
    this.failedKeys.clear();
  }

  async #call(key: string, pauseMs: number): Promise<void> {
    while (this.#isOn) {
      const sinceMs = this.#waitingSinceMs.get(key) ?? performance.now();
      this.#waitingSinceMs.set(key, sinceMs);
      await this.#system.request(key).then(
        (owner) => this.#answered(key, owner, performance.now() - sinceMs),
        (error: unknown) => this.#failed(key, describeThrown(error)),
      );
      this.counts.requests++;
      await sleep(pauseMs);
    }
  }

  #failed(key: string, error: string): void {
    const { errors } = this.counts;
    errors[error] = (errors[error] ?? 0) + 1;
    this.counts.failed++;
    this.failedKeys.add(key);
  }

  #answered(key: string, owner: string, waitedMs: number): void {
    const before = this.owners.get(key);
    if (before !== undefined && before !== owner) this.counts.moves++;
    if (before !== owner || waitedMs > LONG_WAIT_MS) this.changedAtMs = performance.now();
    this.owners.set(key, owner);
    this.#waitingSinceMs.delete(key);
    this.#gapMs = Math.max(this.#gapMs, waitedMs);
  }
}
