import { waitsForDisks } from '../../command/index.ts';
import type { AssignmentRow, Served, StateView } from '../../state/index.ts';

/** The most shards that `overdue` returns. */
const MAX_OVERDUE = 1_000;
/** Rows that one call of `scanMore` reads. */
const ROWS_PER_TURN = 10_000;

interface Awaited {
  readonly epoch: number;
  readonly sinceMs: number;
}

/**
 * Tracks shards whose named leader has not confirmed yet, and since when. The time counts from when this Raft leader
 * first saw it.
 */
export class Confirmations {
  /** By shard, in the order in which they started to wait. */
  readonly #awaited = new Map<string, Awaited>();
  /** Rows from before this leadership that are not read yet. */
  #rest: Iterator<AssignmentRow> | null = null;

  begin(state: StateView): void {
    this.#rest = state.assignments.list().values();
  }

  /** @param restarted only the leader's process is new, so its time goes on */
  note(row: AssignmentRow, nowMs: number, { restarted } = { restarted: false }): void {
    const { shard, state, epoch } = row;
    if (state !== 'assigning' || waitsForDisks(row)) {
      this.#awaited.delete(shard);
      return;
    }
    const known = this.#awaited.get(shard);
    const goesOn = known !== undefined && (restarted || known.epoch === epoch);
    if (!goesOn) this.#awaited.delete(shard);
    this.#awaited.set(shard, { epoch, sinceMs: goesOn ? known.sinceMs : nowMs });
  }

  forget(shard: string): void {
    this.#awaited.delete(shard);
  }

  /** Reads some more of the rows that were written before this leadership. */
  scanMore(state: StateView, nowMs: number): void {
    for (let n = 0; this.#rest !== null && n < ROWS_PER_TURN; n++) {
      const { done, value } = this.#rest.next();
      if (done === true) this.#rest = null;
      else if (value.state === 'assigning') {
        const row = state.assignments.get(value.shard);
        if (row !== undefined) this.note(row, nowMs);
      }
    }
  }

  /** Returns the shards that have waited for `limitMs`, and whether each was ever served. */
  overdue(state: StateView, nowMs: number, limitMs: number): Map<string, Served> {
    const found = new Map<string, Served>();
    for (const [shard, { sinceMs }] of this.#awaited) {
      if (nowMs - sinceMs < limitMs || found.size >= MAX_OVERDUE) break;
      const row = state.assignments.get(shard);
      if (row?.state === 'assigning') found.set(shard, row.served);
    }
    return found;
  }
}
