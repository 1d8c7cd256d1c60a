import { idProblem, MAX_BROKERS } from '../../command/index.ts';
import type { RefusedBroker } from '../../node/index.ts';

/** How long a refusal is listed after the broker's last attempt, ms. */
const REFUSAL_LISTED_MS = 600_000;

/** The brokers whose records this cluster does not know. Their registrations write nothing, so only the leader has them. */
export class RefusedBrokers {
  /** The oldest attempt first. */
  readonly #refusals = new Map<string, { readonly refused: RefusedBroker; readonly atMs: number }>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  add(refused: RefusedBroker): void {
    const { broker } = refused;
    if (idProblem('broker id', broker) !== null) return;
    this.#refusals.delete(broker);
    this.#refusals.set(broker, { refused, atMs: this.#nowMs() });
    const [oldest = broker] = this.#refusals.keys();
    if (this.#refusals.size > MAX_BROKERS) this.#refusals.delete(oldest);
  }

  forget(broker: string): void {
    this.#refusals.delete(broker);
  }

  /** @param options.forGood also lists old refusals: a refused broker exits, and an empty cluster must not look well for that */
  list({ forGood } = { forGood: false }): RefusedBroker[] {
    const sinceMs = forGood ? -Infinity : this.#nowMs() - REFUSAL_LISTED_MS;
    return [...this.#refusals.values()].filter(({ atMs }) => atMs >= sinceMs).map(({ refused }) => refused);
  }
}
