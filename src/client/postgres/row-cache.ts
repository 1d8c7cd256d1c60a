import type { Clock } from '../../platform/clock.ts';
import type { Row } from './rows.ts';

/** What an entry takes beside its document, in bytes. */
const ENTRY_BYTES = 300;
/** Old entries are removed at most this often, ms. */
const SWEEP_MS = 1_000;

interface Entry {
  readonly row: Row | null;
  readonly confirmedAtMs: number;
}

/**
 * Keeps the rows that the database has confirmed, for all shards of a worker. A row is forgotten `trustMs` after it was last
 * read from the database or written to it, or earlier if the rows take more than `maxBytes`.
 */
export class RowCache {
  readonly #clock: Clock;
  readonly #limits: { readonly trustMs: number; readonly maxBytes: number };
  /** The entries by their owners, the oldest first. */
  readonly #entries = new Map<object, Entry>();
  #bytes = 0;
  #sweepAtMs = 0;

  constructor(clock: Clock, limits: { readonly trustMs: number; readonly maxBytes: number }) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Returns the row, `null` if the database has none, or `undefined` if that is not known. */
  get(owner: object): Row | null | undefined {
    const entry = this.#entries.get(owner);
    return entry === undefined || this.#isOld(entry, this.#clock.now()) ? undefined : entry.row;
  }

  /** Whether half of the time for which the row is trusted has passed. */
  isAgeing(owner: object): boolean {
    const confirmedAtMs = this.#entries.get(owner)?.confirmedAtMs ?? -Infinity;
    return this.#clock.now() - confirmedAtMs >= this.#limits.trustMs / 2;
  }

  set(owner: object, row: Row | null): void {
    const nowMs = this.#clock.now();
    this.forget(owner);
    // A row that could never fit must not push all others out.
    if (bytesOf(row) > this.#limits.maxBytes) return;
    this.#entries.set(owner, { row, confirmedAtMs: nowMs });
    this.#bytes += bytesOf(row);
    if (this.#bytes > this.#limits.maxBytes || nowMs >= this.#sweepAtMs) this.#sweep(nowMs);
  }

  forget(owner: object): void {
    const entry = this.#entries.get(owner);
    if (entry === undefined) return;
    this.#entries.delete(owner);
    this.#bytes -= bytesOf(entry.row);
  }

  #sweep(nowMs: number): void {
    this.#sweepAtMs = nowMs + SWEEP_MS;
    for (const [owner, entry] of this.#entries) {
      if (this.#bytes <= this.#limits.maxBytes && !this.#isOld(entry, nowMs)) return;
      this.forget(owner);
    }
  }

  #isOld({ confirmedAtMs }: Entry, nowMs: number): boolean {
    return nowMs - confirmedAtMs >= this.#limits.trustMs;
  }
}

/** A string takes up to two bytes for each character. */
function bytesOf(row: Row | null): number {
  return ENTRY_BYTES + 2 * (row?.json.length ?? 0);
}
