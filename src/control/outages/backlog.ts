/** The nodes have a backlog while an entry of the Raft leader takes longer than this to be applied, ms. */
const SLOW_ENTRY_MS = 1_000;

/**
 * Knows when the nodes last had a backlog. A broker's rows and its confirmations wait in that backlog too, so such time says
 * nothing about the broker. Times are cluster time, ms.
 */
export class Backlog {
  readonly #nowMs: () => number;
  /** The entries that are not applied yet, the oldest first. */
  readonly #open = new Set<{ readonly sinceMs: number }>();
  #endedAtMs = -Infinity;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** For how long there has been no backlog. */
  get clearForMs(): number {
    const [oldest] = this.#open;
    const nowMs = this.#nowMs();
    return oldest !== undefined && nowMs - oldest.sinceMs > SLOW_ENTRY_MS ? 0 : nowMs - this.#endedAtMs;
  }

  /** Times a proposal, and returns it. */
  watch<T>(applied: Promise<T>): Promise<T> {
    const entry = { sinceMs: this.#nowMs() };
    const end = (): void => {
      this.#open.delete(entry);
      if (this.#nowMs() - entry.sinceMs > SLOW_ENTRY_MS) this.#endedAtMs = this.#nowMs();
    };
    this.#open.add(entry);
    applied.then(end, end);
    return applied;
  }
}
