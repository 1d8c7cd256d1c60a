import { splitShard, type Assignment, type Levels, type Reason } from '../../../../placement/model/index.ts';
import type { Notification } from '../../../client/admin/admin-watch.ts';
import { moveResult } from '../../../views/index.ts';

export interface ShownMove {
  readonly shard: string;
  readonly from: string;
  readonly to: string;
  readonly reason: Reason;
  /** How many shards of the resource `from` and `to` led just before. */
  readonly led: readonly [from: number, to: number];
}

/** Counts leaderships and their finished moves, from the change feed. A promotion after a failure is not a move. */
export class MoveCounter {
  readonly #rows = new Map<string, Assignment>();
  /** By resource, then by broker. */
  readonly #leaders = new Map<string, Map<string, number>>();
  readonly finished: ShownMove[] = [];
  /** Every change up to this revision was counted. */
  revision: number;

  /** @param assignments - all assignments at `revision`. */
  constructor(assignments: readonly Assignment[], revision: number) {
    this.revision = revision;
    for (const row of assignments) this.#put(row);
  }

  /** Returns the leaderships by resource and broker, after exactly the moves in `finished`. */
  leaders(): Levels['leaders'] {
    return Object.fromEntries(
      Array.from(this.#leaders, ([key, counts]) => [key, Object.fromEntries(counts)]),
    );
  }

  take({ method, params }: Notification): void {
    if (method === 'watch.resync') for (const shard of this.#rows.keys()) this.#remove(shard);
    const rows = params[method === 'watch.changes' ? 'changes' : 'rows'];
    const { revision } = params;
    if (typeof revision === 'number') this.revision = Math.max(this.revision, revision);
    if (!Array.isArray(rows)) return;
    for (const change of rows as readonly { kind: string; assignment?: Assignment; shard?: string }[]) {
      if (change.kind === 'assignment' && change.assignment !== undefined) this.#put(change.assignment);
      if (change.kind === 'removed' && change.shard !== undefined) this.#remove(change.shard);
    }
  }

  #put(row: Assignment): void {
    const { shard, leader: to } = row;
    const before = this.#rows.get(shard);
    if (before?.move?.role === 'leader' && moveResult(before, row) === 'finished') {
      const counts = this.#leaders.get(splitShard(shard).resource);
      const led = [counts?.get(before.leader) ?? 0, counts?.get(to) ?? 0] as const;
      this.finished.push({ shard, from: before.leader, to, reason: before.move.reason, led });
    }
    this.#remove(shard);
    this.#rows.set(shard, row);
    this.#count(row, 1);
  }

  #remove(shard: string): void {
    const row = this.#rows.get(shard);
    if (row !== undefined) this.#count(row, -1);
    this.#rows.delete(shard);
  }

  #count({ shard, leader }: Assignment, by: number): void {
    const { resource } = splitShard(shard);
    const counts = this.#leaders.get(resource) ?? new Map<string, number>();
    counts.set(leader, (counts.get(leader) ?? 0) + by);
    if (counts.get(leader) === 0) counts.delete(leader);
    if (counts.size === 0) this.#leaders.delete(resource);
    else this.#leaders.set(resource, counts);
  }
}
