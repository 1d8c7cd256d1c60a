import type { WatchedAssignment } from '../../protocol/index.ts';

/**
 * The copies that a broker cannot vouch for after an unclean stop. Its disk may have been put back from a snapshot, and
 * neither the broker nor the cluster can tell. So a copy that is in sync at such a start is *uncompared* until it has met
 * another copy in sync, and it leads only after that (docs/internals/histories.md).
 */
export class UncomparedCopies {
  readonly #self: string;
  /** It is `null` after an unclean stop, until the broker knows its rows. */
  #shards: Set<string> | null;

  constructor(self: string, stoppedCleanly: boolean) {
    this.#self = self;
    this.#shards = stoppedCleanly ? new Set() : null;
  }

  /** Whether no copy is in doubt. Only then may a stop count as clean, or a restart would end the doubt. */
  get isEmpty(): boolean {
    return this.#shards?.size === 0;
  }

  has(shard: string): boolean {
    return this.#shards?.has(shard) === true;
  }

  /** Takes the rows of a current view. Only the first call counts, since later copies begin in this process. */
  begin(rows: Iterable<WatchedAssignment>): void {
    this.#shards ??= new Set(
      [...rows].flatMap((row) => (row.durable !== false && row.inSync.includes(this.#self) ? row.shard : [])),
    );
  }

  /** Takes a shard's newest row. A copy that is out of sync is compared before it returns, so its doubt ends. */
  noteRow(shard: string, row: WatchedAssignment | undefined): void {
    const isConfirmed = row?.leader === this.#self && row.state === 'active';
    if (isConfirmed || row?.inSync.includes(this.#self) !== true) this.compared(shard);
  }

  /** Puts a copy in doubt whose engine has ended uncleanly while the broker ran. */
  add(shard: string): void {
    this.#shards?.add(shard);
  }

  compared(shard: string): void {
    this.#shards?.delete(shard);
  }
}
