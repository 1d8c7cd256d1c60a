import type { InSyncState } from '../replica/in-sync.ts';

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
  /**
   * The incarnation of each copy that its place in the in-sync set speaks for. The view may already show a later one,
   * which can have an empty disk.
   */
  readonly #vouched = new Map<string, number | undefined>();
  readonly #incarnationOf: (broker: string) => number | undefined;
  #generation = -1;
  #acknowledged = 0;

  constructor(incarnationOf: (broker: string) => number | undefined) {
    this.#incarnationOf = incarnationOf;
  }

  /** Takes a row from the watch. A copy that the shard no longer has is forgotten, since a later one begins empty. */
  noteRow({
    generation,
    replicas,
    inSync,
  }: InSyncState['row'] & { readonly replicas: readonly string[] }): void {
    if (generation <= this.#generation) return;
    this.#generation = generation;
    for (const id of this.#known.keys()) if (!replicas.includes(id)) this.#known.delete(id);
    this.#vouched.clear();
    for (const id of inSync) this.#vouched.set(id, this.#incarnationOf(id));
  }

  noteAcknowledged(end: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, end);
  }

  /** Records how much the copies in sync have. Call it before they leave the set, or their offsets are forgotten. */
  noteInSync({ row, copies }: InSyncState): void {
    for (const id of row.inSync) {
      const copy = copies.get(id);
      const incarnation = this.#vouched.get(id);
      // A copy that must leave the set at once may be from another history.
      if (copy === undefined || copy.lack?.sinceMs === -Infinity) this.#known.delete(id);
      else if (incarnation !== undefined) {
        const before = this.#known.get(id);
        const earlier = before?.incarnation === incarnation ? before.end : 0;
        this.#known.set(id, { end: Math.max(earlier, copy.end ?? 0, this.#acknowledged), incarnation });
      }
    }
  }

  /**
   * Called when a copy has shown its log.
   *
   * @param end is `null` if the log has to be cut, or is of no use.
   * @param openedEnd is where the leader's log ended when its epoch began. Earlier leaders may have acknowledged that much.
   */
  noteCompared(
    { broker, incarnation }: { readonly broker: string; readonly incarnation: number },
    end: number | null,
    openedEnd: number,
  ): void {
    if ((end ?? -1) < (this.#known.get(broker)?.end ?? 0)) this.#known.delete(broker);
    // A broker that returns with its store keeps its place in the set, so no new row speaks for it.
    if ((end ?? -1) >= Math.max(this.#acknowledged, openedEnd)) this.#vouched.set(broker, incarnation);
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
