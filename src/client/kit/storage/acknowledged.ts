import type { ShardLog } from './shard-log.ts';

/** How far a log had been acknowledged, with the epoch of the last of those records. */
export type Mark = readonly [shard: string, resourceRevision: number, end: number, lastEpoch: number];

/**
 * Remembers which records this broker, or a leader that it has followed, has acknowledged. A later leader lacks some of them only if its own directory
 * has gone back to a snapshot, which the cluster cannot always see.
 */
export class Acknowledged {
  readonly #marks: Map<string, Mark>;

  constructor(marks: readonly Mark[]) {
    this.#marks = new Map(marks.map((mark) => [mark[0], mark]));
  }

  /** Returns whether that is news. */
  note(log: ShardLog, end: number): boolean {
    if (end <= this.endOf(log)) return false;
    this.#marks.set(log.shard, [log.shard, log.resourceRevision, end, log.epochBefore(end)]);
    return true;
  }

  /** Returns 0 if the log has been replaced since. */
  endOf(log: ShardLog): number {
    const [, resourceRevision, end = 0, lastEpoch] = this.#marks.get(log.shard) ?? [];
    const isSameLog = resourceRevision === log.resourceRevision && end <= log.end;
    return isSameLog && log.epochBefore(end) === lastEpoch ? end : 0;
  }

  /** Returns the marks of these shards. */
  marksOf(shards: ReadonlyMap<string, unknown>): Mark[] {
    return [...this.#marks.values()].filter(([shard]) => shards.has(shard));
  }
}
