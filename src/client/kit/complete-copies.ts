import type { InSyncState } from './in-sync.ts';

interface Known {
  /** The copy has every record below this offset that this broker has acknowledged. */
  readonly end: number;
  readonly incarnation: number;
}

/**
 * Remembers which copies have every acknowledged record, also after they have left the in-sync set. A copy stays
 * complete until the leader acknowledges a record that it lacks, or until its broker registers again. The knowledge
 * passes from one epoch to the next while the same process leads.
 */
export class CompleteCopies {
  readonly #known = new Map<string, Known>();
  readonly #incarnationOf: (broker: string) => number | undefined;
  #acknowledged = 0;

  constructor(incarnationOf: (broker: string) => number | undefined) {
    this.#incarnationOf = incarnationOf;
  }

  noteAcknowledged(end: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, end);
  }

  /** Records how much the copies in sync have. Call it before they leave the set, or their offsets are forgotten. */
  noteInSync({ row, copies }: InSyncState): void {
    for (const id of row.inSync) {
      const copy = copies.get(id);
      const incarnation = this.#incarnationOf(id);
      // A copy that must leave the set at once may be from another history.
      if (copy === undefined || incarnation === undefined || copy.lack?.sinceMs === -Infinity) {
        this.#known.delete(id);
        continue;
      }
      const before = this.#known.get(id);
      const earlier = before?.incarnation === incarnation ? before.end : 0;
      this.#known.set(id, { end: Math.max(earlier, copy.end ?? 0, this.#acknowledged), incarnation });
    }
  }

  /** Called when a copy has shown its log. `end` is `null` if the log has to be cut, or is of no use. */
  noteCompared(copy: string, end: number | null): void {
    if ((end ?? -1) < (this.#known.get(copy)?.end ?? 0)) this.#known.delete(copy);
  }

  /** Forgets the copies that the shard no longer has. A later copy on the same broker begins empty. */
  keepOnly(replicas: readonly string[]): void {
    for (const id of this.#known.keys()) if (!replicas.includes(id)) this.#known.delete(id);
  }

  has(copy: string): boolean {
    const known = this.#known.get(copy);
    return (
      known !== undefined &&
      known.end >= this.#acknowledged &&
      known.incarnation === this.#incarnationOf(copy)
    );
  }
}
