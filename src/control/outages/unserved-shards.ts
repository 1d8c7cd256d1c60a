import {
  awaitedCopies,
  findHolder,
  isServing,
  rowCause,
  splitShard,
  type ShardCause,
} from '../../../placement/model/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { inSlices } from '../../platform/slices.ts';
import {
  ShardMap,
  waitsForDisks,
  type AssignmentRow,
  type Served,
  type StateView,
} from '../../state/index.ts';

/** The most shards that `unconfirmed` returns. */
const MAX_UNCONFIRMED = 1_000;
/** How many rows are read before other work gets a turn. */
const ROWS_PER_SLICE = 5_000;

/** A shard whose row says that it is not served. Times are cluster time in ms. */
export interface Unserved {
  readonly shard: string;
  readonly leader: string;
  readonly epoch: number;
  /**
   * Why the shard is not served. A fence and the opening after it count as one wait, with the cause
   * `opening`.
   */
  readonly cause: ShardCause;
  readonly sinceMs: number;
  /**
   * Whether the shard's row is waiting to become `active`. During that wait `sinceMs` is kept, even if the
   * cause changes.
   */
  readonly isOpening: boolean;
}

/**
 * Remembers since when each shard has not been served, which the rows do not store. The times count from when
 * this Raft leader first saw the shard unserved. Conditions, missed confirmations and failovers all read this
 * table.
 */
export class UnservedShards {
  readonly #state: StateView;
  readonly #clock: Clock;
  readonly #nowMs: () => number;
  /** All unserved shards by key, the oldest first. */
  readonly #all = new Map<string, Unserved>();
  /**
   * For each shard that awaits confirmation, since when its current leader has been asked to confirm. The
   * oldest is first.
   */
  readonly #askedAtMs = new Map<string, number>();
  /** The unserved shards that another copy could serve. */
  readonly #vacant = new ShardMap<Unserved>();
  /**
   * The ids of the brokers that had copies but did not serve at the last scan, joined into one string. `null`
   * forces the next scan.
   */
  #absent: string | null = null;
  readonly #recovering = new ShardMap<true>();
  #recoveredAtMs = -Infinity;

  constructor(state: StateView, clock: Clock, nowMs: () => number) {
    this.#state = state;
    this.#clock = clock;
    this.#nowMs = nowMs;
  }

  /** How many durable shards wait for a promotion or a confirmation, and for how long none of those has changed. */
  get recovery(): { shards: number; stillForMs: number } {
    return { shards: this.#recovering.size, stillForMs: this.#nowMs() - this.#recoveredAtMs };
  }

  /** Whether a broker has gone or returned since the last scan. */
  get needsScan(): boolean {
    return this.#listAbsent() !== this.#absent;
  }

  get(shard: string): Unserved | undefined {
    return this.#all.get(shard);
  }

  /** Returns the unserved shards, the oldest first. */
  list(): Iterable<Unserved> {
    return this.#all.values();
  }

  vacant(): readonly Unserved[] {
    return this.#vacant.list();
  }

  /**
   * Updates the table for a row. Call it for every row that changes.
   *
   * @param restarted - whether only the leader's process is new. The time to confirm then keeps running
   */
  note(row: AssignmentRow, { restarted } = { restarted: false }): void {
    const { shard, leader, epoch, state } = row;
    const cause = this.#diagnose(row);
    if (cause === null) return this.forget(shard);
    const known = this.#all.get(shard);
    const nowMs = this.#nowMs();
    const isAsked =
      state === 'assigning' &&
      !waitsForDisks(row) &&
      cause !== 'parked' &&
      cause !== 'copy_failed' &&
      !this.#mayAwaitCopies(row);
    if (!isAsked || (known?.epoch !== epoch && !restarted)) this.#askedAtMs.delete(shard);
    if (isAsked && !this.#askedAtMs.has(shard)) this.#askedAtMs.set(shard, nowMs);
    const same = known?.cause === cause ? known : undefined;
    const isOpening = state !== 'active' && cause !== 'parked';
    // The wait keeps its start, so that an owner that crashes again and again gets no more time to confirm.
    const sinceMs = (isOpening && known?.isOpening === true ? known : same)?.sinceMs ?? nowMs;
    const entry = { shard, leader, epoch, cause, sinceMs, isOpening };
    if (sinceMs !== known?.sinceMs) this.#all.delete(shard);
    this.#all.set(shard, entry);
    if (isVacant(this.#state, row)) this.#vacant.set(shard, entry);
    else this.#vacant.delete(shard);
    const awaitsLeader = isAsked || (cause === 'owner_down' && this.#vacant.has(shard));
    this.#setRecovering(shard, awaitsLeader && isDurable(this.#state, shard));
  }

  /** Gives a leader the whole time to confirm again. Call it when the broker's copy has finished loading. */
  askAgain(shard: string, broker: string): void {
    if (this.#all.get(shard)?.leader === broker && this.#askedAtMs.delete(shard))
      this.#askedAtMs.set(shard, this.#nowMs());
  }

  forget(shard: string): void {
    if (!this.#all.delete(shard)) return;
    this.#setRecovering(shard, false);
    this.#askedAtMs.delete(shard);
    this.#vacant.delete(shard);
  }

  /** Makes the next `scan` read all rows. Call it if changes were missed. */
  rescan(): void {
    this.#absent = null;
  }

  /**
   * Reads all rows again if a broker has gone or returned since the last scan. Such a change need not touch
   * the rows that name the broker.
   */
  async scan(): Promise<void> {
    const { assignments } = this.#state;
    const absent = this.#listAbsent();
    if (absent === this.#absent) return;
    this.#absent = absent;
    const note = ({ shard }: AssignmentRow): void => {
      const row = this.#state.assignments.get(shard);
      if (row !== undefined) this.note(row);
    };
    await inSlices(assignments.list(), this.#clock, note, ROWS_PER_SLICE);
  }

  /**
   * Returns the shards that have waited at least `limitMs` for their leader to confirm, each with whether it
   * was ever served.
   *
   * @param waits - whether a shard should go on waiting for its leader all the same
   */
  unconfirmed(limitMs: number, waits: (row: AssignmentRow) => boolean = () => false): Map<string, Served> {
    const found = new Map<string, Served>();
    const latestMs = this.#nowMs() - limitMs;
    for (const [shard, askedAtMs] of this.#askedAtMs) {
      if (askedAtMs > latestMs || found.size >= MAX_UNCONFIRMED) break;
      const row = this.#state.assignments.get(shard);
      if (row?.state === 'assigning' && !waits(row)) found.set(shard, row.served);
    }
    return found;
  }

  /** Such a leader is not at fault if it does not confirm, and no other copy could take its place. */
  #mayAwaitCopies(row: AssignmentRow): boolean {
    const serves = (id: string): boolean => isServing(this.#state.brokers.get(id));
    return awaitedCopies(row, serves).length > 0 && isDurable(this.#state, row.shard);
  }

  #setRecovering(shard: string, isRecovering: boolean): void {
    if (isRecovering || this.#recovering.has(shard)) this.#recoveredAtMs = this.#nowMs();
    if (isRecovering) this.#recovering.set(shard, true);
    else this.#recovering.delete(shard);
  }

  #listAbsent(): string {
    const { brokers, copies } = this.#state;
    return [...copies.keys()].filter((id) => !isServing(brokers.get(id))).join();
  }

  #diagnose(row: AssignmentRow): ShardCause | null {
    const { brokers, resources } = this.#state;
    if (row.parked === undefined && !isServing(brokers.get(row.leader))) return 'owner_down';
    const lacksCopies = row.inSync.length < row.replicas.length;
    const cause = rowCause(row, lacksCopies ? resources.get(splitShard(row.shard).resource)?.minInSync : 1);
    return cause === 'fenced' ? 'opening' : cause;
  }
}

export function isDurable({ resources }: StateView, shard: string): boolean {
  return resources.get(splitShard(shard).resource)?.durable === true;
}

/** Whether nobody serves the shard at this epoch, although a complete copy is up. */
export function isVacant({ brokers }: StateView, row: AssignmentRow): boolean {
  const { state, leader, inSync } = row;
  const serves = (id: string): boolean => isServing(brokers.get(id));
  return (
    (state === 'draining' || !serves(leader) || !inSync.includes(leader)) &&
    findHolder(row, serves) !== undefined
  );
}
