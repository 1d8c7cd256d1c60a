import { waitsForDisks } from '../../command/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { StuckShards } from '../../node/index.ts';
import type { AssignmentRow } from '../../state/index.ts';
import { inSlices } from '../../platform/slices.ts';

/** Rows to read before other work gets a turn. */
const ROWS_PER_SLICE = 5_000;

/**
 * Remembers since when each shard is not `active`, as this Raft leader has seen it. Rows do not store that time. It
 * tells a shard leader that hangs from one that is about to confirm or drain.
 */
export class InactiveShards {
  readonly #clock: Clock;
  /** Keyed by shard; ms on this node's monotonic clock. */
  readonly #sinceMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Notes the rows that were written before this leadership, in slices. `current` returns the newest row of a shard.
   */
  async scan(
    rows: readonly AssignmentRow[],
    current: (shard: string) => AssignmentRow | undefined,
  ): Promise<void> {
    const note = ({ shard }: AssignmentRow): void => {
      const row = current(shard);
      if (row !== undefined) this.note(row);
    };
    await inSlices(rows, this.#clock, note, ROWS_PER_SLICE);
  }

  note(row: AssignmentRow): void {
    // After a restore, no leader is asked to confirm until the disks are compared.
    if (row.state === 'active' || waitsForDisks(row)) this.#sinceMs.delete(row.shard);
    else if (!this.#sinceMs.has(row.shard)) this.#sinceMs.set(row.shard, this.#clock.now());
  }

  forget(shard: string): void {
    this.#sinceMs.delete(shard);
  }

  /** Counts the shards that have not been active for as long as their limit, and names the one that waits longest. */
  longerThan(limitMs: (shard: string) => number): StuckShards {
    const nowMs = this.#clock.now();
    let count = 0;
    let longest: StuckShards['longest'] = null;
    for (const [shard, sinceMs] of this.#sinceMs) {
      const forMs = nowMs - sinceMs;
      if (forMs < limitMs(shard)) continue;
      count++;
      if (longest === null || forMs > longest.forMs) longest = { shard, forMs };
    }
    return { count, longest };
  }
}
