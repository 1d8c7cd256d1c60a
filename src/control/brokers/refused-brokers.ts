import { idProblem, MAX_BROKERS } from '../../command/index.ts';
import type { RefusedBroker } from '../../node/index.ts';

/** How long a refusal is listed after the broker's last attempt, ms. */
const REFUSAL_LISTED_MS = 600_000;

/** The brokers whose records this cluster does not know. Their registrations write nothing, so only the leader has them. */
export class RefusedBrokers {
  /** The oldest attempt first. */
  readonly #refusals = new Map<string, { readonly why: string; readonly atMs: number }>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  add({ broker, why }: RefusedBroker): void {
    if (idProblem('broker id', broker) !== null) return;
    this.#refusals.delete(broker);
    this.#refusals.set(broker, { why, atMs: this.#nowMs() });
    const [oldest = broker] = this.#refusals.keys();
    if (this.#refusals.size > MAX_BROKERS) this.#refusals.delete(oldest);
  }

  forget(broker: string): void {
    this.#refusals.delete(broker);
  }

  list(): RefusedBroker[] {
    const sinceMs = this.#nowMs() - REFUSAL_LISTED_MS;
    return [...this.#refusals]
      .filter(([, { atMs }]) => atMs >= sinceMs)
      .map(([broker, { why }]) => ({ broker, why }));
  }
}
