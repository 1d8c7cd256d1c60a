import type { BrokerRegistration } from '../../../placement/model/index.ts';
import { MAX_BROKERS } from '../../command/index.ts';
import type { Concerns } from '../../node/index.ts';

/** A restarted broker may be refused until its old lease is over. Attempts that go on for this long are a second process, ms. */
const KEEPS_TRYING_MS = 15_000;

interface Attempts {
  readonly address: string | null;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
}

/** Remembers the processes that keep asking for the id of a connected broker. One of them takes it at that broker's next restart. */
export class Doubles {
  /** By broker id, the oldest attempt first. */
  readonly #attempts = new Map<string, Attempts>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  refused({ id, addresses }: BrokerRegistration): void {
    const lastAtMs = this.#nowMs();
    const before = this.#attempts.get(id);
    const firstAtMs = before !== undefined && this.#isRecent(before) ? before.firstAtMs : lastAtMs;
    this.#attempts.delete(id);
    this.#attempts.set(id, { address: Object.values(addresses)[0] ?? null, firstAtMs, lastAtMs });
    const [oldest = id] = this.#attempts.keys();
    if (this.#attempts.size > MAX_BROKERS) this.#attempts.delete(oldest);
  }

  list(): NonNullable<Concerns['doubles']> {
    return [...this.#attempts]
      .filter(([, each]) => this.#isRecent(each) && each.lastAtMs - each.firstAtMs >= KEEPS_TRYING_MS)
      .map(([broker, { address, firstAtMs }]) => ({ broker, address, forMs: this.#nowMs() - firstAtMs }));
  }

  #isRecent({ lastAtMs }: Attempts): boolean {
    return this.#nowMs() - lastAtMs < KEEPS_TRYING_MS;
  }
}
