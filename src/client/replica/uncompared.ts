import { isComplete } from '../../../placement/model/shard/lapsed.ts';
import type { Clock } from '../../platform/clock.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';

/**
 * The copies that a broker cannot vouch for after an unclean stop. Its disk may have been put back from a snapshot, and
 * neither the broker nor the cluster can tell. So a copy that could be promoted at such a start is *uncompared* until it has met
 * another copy, and it leads only after that (docs/internals/histories.md).
 */
export class UncomparedCopies {
  readonly #self: string;
  readonly #clock: Pick<Clock, 'now'>;
  /** Since when each copy has been uncompared, ms. It is `null` after an unclean stop, until the broker knows its rows. */
  #shards: Map<string, number> | null;

  constructor(self: string, stoppedCleanly: boolean, clock: Pick<Clock, 'now'>) {
    this.#self = self;
    this.#clock = clock;
    this.#shards = stoppedCleanly ? new Map() : null;
  }

  /** Whether no copy is in doubt. Only then may a stop count as clean, or a restart would end the doubt. */
  get isEmpty(): boolean {
    return this.#shards?.size === 0;
  }

  has(shard: string): boolean {
    return this.#shards?.has(shard) === true;
  }

  /** Returns how long the shard's copy has been uncompared, ms, or `null` if it is not. */
  forMs(shard: string): number | null {
    const sinceMs = this.#shards?.get(shard);
    return sinceMs === undefined ? null : this.#clock.now() - sinceMs;
  }

  /** Takes the rows of a current view. Only the first call counts, since later copies begin in this process. */
  begin(rows: Iterable<WatchedAssignment>): void {
    if (this.#shards !== null) return;
    this.#shards = new Map();
    for (const row of rows) if (row.durable !== false && isComplete(row, this.#self)) this.add(row.shard);
  }

  /** Takes a shard's newest row. A copy that cannot be promoted is compared before it returns, so its doubt ends. */
  noteRow(shard: string, row: WatchedAssignment | undefined): void {
    const isConfirmed =
      row?.leader === this.#self && row.state === 'active' && row.inSync.includes(this.#self);
    if (isConfirmed || row === undefined || !isComplete(row, this.#self)) this.compared(shard);
  }

  /** Puts a copy in doubt, as when its engine has ended uncleanly while the broker ran. */
  add(shard: string): void {
    if (!this.has(shard)) this.#shards?.set(shard, this.#clock.now());
  }

  compared(shard: string): void {
    this.#shards?.delete(shard);
  }
}
