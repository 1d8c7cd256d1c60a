import { isServing, rowCause, splitShard, type ShardCause } from '../../../placement/model/index.ts';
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
/** Rows to read before other work gets a turn. */
const ROWS_PER_SLICE = 5_000;

/** A shard whose row says that it is not served. Times are cluster time in ms. */
export interface Unserved {
  readonly shard: string;
  readonly leader: string;
  readonly epoch: number;
  /** A fence and the opening after it count as one wait, `opening`. */
  readonly cause: ShardCause;
  readonly sinceMs: number;
  /** Whether its row waits to become `active`. Meanwhile `sinceMs` stays, whatever the causes are. */
  readonly isOpening: boolean;
  /** When a failover stops waiting for the planner; `null` while no step is possible. */
  failoverAtMs: number | null;
}

/**
 * Remembers since when each shard is not served, which rows do not store. Times count from when this Raft leader first saw
 * a shard so. Conditions, missed confirmations and failovers all read this table.
 */
export class UnservedShards {
  readonly #state: StateView;
  readonly #clock: Clock;
  readonly #nowMs: () => number;
  /** By shard, the oldest first. */
  readonly #all = new Map<string, Unserved>();
  /** By shard, the oldest first: since when its present leader is asked to confirm. */
  readonly #askedAtMs = new Map<string, number>();
  /** Those that another copy could serve. */
  readonly #vacant = new ShardMap<Unserved>();
  /** The brokers that had copies and did not serve at the last scan; `null` asks for a scan. */
  #absent: string | null = null;

  constructor(state: StateView, clock: Clock, nowMs: () => number) {
    this.#state = state;
    this.#clock = clock;
    this.#nowMs = nowMs;
  }

  get(shard: string): Unserved | undefined {
    return this.#all.get(shard);
  }

  /** The oldest first. */
  list(): Iterable<Unserved> {
    return this.#all.values();
  }

  vacant(): readonly Unserved[] {
    return this.#vacant.list();
  }

  /**
   * Call this for every row that changes.
   *
   * @param restarted only the leader's process is new, so its time to confirm goes on
   */
  note(row: AssignmentRow, { restarted } = { restarted: false }): void {
    const { shard, leader, epoch, state } = row;
    const cause = this.#causeOf(row);
    if (cause === null) return this.forget(shard);
    const known = this.#all.get(shard);
    const isAsked = state === 'assigning' && !waitsForDisks(row) && cause !== 'parked';
    if (!isAsked || (known?.epoch !== epoch && !restarted)) this.#askedAtMs.delete(shard);
    if (isAsked && !this.#askedAtMs.has(shard)) this.#askedAtMs.set(shard, this.#nowMs());
    const same = known?.cause === cause ? known : undefined;
    // Each restart of a leader opens an epoch, but the outage is still the same.
    const isSameOutage = same?.epoch === epoch || (same?.leader === leader && isAsked);
    const failoverAtMs = (isSameOutage ? same?.failoverAtMs : null) ?? null;
    const isOpening = state !== 'active' && cause !== 'parked';
    // An owner that crashes again and again gets no more time to confirm.
    const sinceMs = (isOpening && known?.isOpening === true ? known : same)?.sinceMs ?? this.#nowMs();
    const entry = { shard, leader, epoch, cause, sinceMs, isOpening, failoverAtMs };
    if (sinceMs !== known?.sinceMs) this.#all.delete(shard);
    this.#all.set(shard, entry);
    if (isVacant(this.#state, row)) this.#vacant.set(shard, entry);
    else this.#vacant.delete(shard);
  }

  forget(shard: string): void {
    if (!this.#all.delete(shard)) return;
    this.#askedAtMs.delete(shard);
    this.#vacant.delete(shard);
  }

  /** Call this if changes were missed. */
  rescan(): void {
    this.#absent = null;
  }

  /** Reads all rows if a broker has gone or returned, which need not change the rows that name it. */
  async scan(): Promise<void> {
    const { brokers, copies, assignments } = this.#state;
    const absent = [...copies.keys()].filter((id) => !isServing(brokers.get(id))).join();
    if (absent === this.#absent) return;
    this.#absent = absent;
    const note = ({ shard }: AssignmentRow): void => {
      const row = this.#state.assignments.get(shard);
      if (row !== undefined) this.note(row);
    };
    await inSlices(assignments.list(), this.#clock, note, ROWS_PER_SLICE);
  }

  /** Returns the shards that have waited this long for their leader to confirm, and whether each was ever served. */
  unconfirmed(limitMs: number): Map<string, Served> {
    const found = new Map<string, Served>();
    const latestMs = this.#nowMs() - limitMs;
    for (const [shard, askedAtMs] of this.#askedAtMs) {
      if (askedAtMs > latestMs || found.size >= MAX_UNCONFIRMED) break;
      const row = this.#state.assignments.get(shard);
      if (row?.state === 'assigning') found.set(shard, row.served);
    }
    return found;
  }

  #causeOf(row: AssignmentRow): ShardCause | null {
    const { brokers, resources } = this.#state;
    if (row.parked === undefined && !isServing(brokers.get(row.leader))) return 'owner_down';
    const lacksCopies = row.inSync.length < row.replicas.length;
    const cause = rowCause(row, lacksCopies ? resources.get(splitShard(row.shard).resource)?.minInSync : 1);
    return cause === 'fenced' ? 'opening' : cause;
  }
}

/** Whether nobody serves the shard at this epoch, although a copy in sync is up. */
export function isVacant({ brokers }: StateView, { state, leader, inSync }: AssignmentRow): boolean {
  const serves = (id: string): boolean => isServing(brokers.get(id));
  return (state === 'draining' || !serves(leader) || !inSync.includes(leader)) && inSync.some(serves);
}
