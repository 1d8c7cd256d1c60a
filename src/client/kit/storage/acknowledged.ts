import type { ShardLog } from './shard-log.ts';

/** The offset below which a log was acknowledged, with the epoch of the last such record. */
export type Mark = readonly [shard: string, resourceRevision: number, end: number, lastEpoch: number];

/**
 * Remembers how far each log has been acknowledged, by this broker or by a leader that it followed. A later
 * leader can lack such records only if its disk was rolled back, which the cluster cannot always see.
 */
export class Acknowledged {
  readonly #marks: Map<string, Mark>;

  constructor(marks: readonly Mark[]) {
    this.#marks = new Map(marks.map((mark) => [mark[0], mark]));
  }

  /** Records that the log is acknowledged below `end`. Returns whether that advanced the mark. */
  note(log: ShardLog, end: number): boolean {
    if (end <= this.endOf(log)) return false;
    this.#marks.set(log.shard, [log.shard, log.resourceRevision, end, log.epochBefore(end)]);
    return true;
  }

  /**
   * Returns the offset below which the log is known to be acknowledged, or 0 if the log has been replaced
   * since.
   */
  endOf(log: ShardLog): number {
    const [, resourceRevision, end = 0, lastEpoch] = this.#marks.get(log.shard) ?? [];
    const isSameLog = resourceRevision === log.resourceRevision && end <= log.end;
    return isSameLog && log.epochBefore(end) === lastEpoch ? end : 0;
  }

  /** Whether the log ends below an offset up to which it was acknowledged. */
  isShort(log: ShardLog): boolean {
    const [, resourceRevision, end = 0] = this.#marks.get(log.shard) ?? [];
    return resourceRevision === log.resourceRevision && log.end < end;
  }

  /** Forgets the mark of a log that is given up. Returns whether there was one. */
  forget(shard: string): boolean {
    return this.#marks.delete(shard);
  }

  /** Returns the marks of these shards. */
  marksOf(shards: ReadonlyMap<string, unknown>): Mark[] {
    return [...this.#marks.values()].filter(([shard]) => shards.has(shard));
  }
}
