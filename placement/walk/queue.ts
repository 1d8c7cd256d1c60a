import {
  compareStrings,
  isOptional,
  MAX_COUNTER,
  planRoute,
  splitShard,
  type Assignment,
  type Broker,
  type Leg,
  type Reason,
  type Resource,
} from '../model/index.ts';

/** A move that is in flight or still to come. */
export interface QueuedMove extends Leg {
  readonly row: Assignment;
  /** Whether data must be copied. */
  readonly copied: boolean;
  readonly isDurable: boolean;
  /** The index of the move among its shard's moves, or -1 for the move in flight. */
  readonly index: number;
  readonly resource: string;
  readonly number: number;
}

interface Rows {
  readonly brokers: ReadonlyMap<string, Broker>;
  readonly resources: ReadonlyMap<string, Resource>;
}

/**
 * The order of moves by reason: drains first, then missing copies and broken constraints, and then leaders,
 * load, zones and the balance of copies.
 */
const RANKS: Readonly<Partial<Record<Reason, number>>> = {
  drain: 1,
  restore: 2,
  surplus: 2,
  constraint: 3,
  balance: 4,
  load: 5,
  zone: 6,
  level: 7,
};

function isForTotals({ reason, row }: QueuedMove): boolean {
  return reason === 'balance' && row.aim?.forTotals === true;
}

function inTurn(a: QueuedMove, b: QueuedMove): number {
  return (
    (RANKS[a.reason] ?? 0) - (RANKS[b.reason] ?? 0) ||
    Number(isForTotals(a)) - Number(isForTotals(b)) ||
    a.row.failedMoves - b.row.failedMoves ||
    Number(b.role === 'leader') - Number(a.role === 'leader') ||
    compareStrings(a.resource, b.resource) ||
    a.number - b.number ||
    a.index - b.index
  );
}

/**
 * The moves between the rows and their aims, in the order of the walk. Each kind of slot has its own lane, so
 * that a lack of one kind does not block the other moves.
 */
export class MoveQueue {
  readonly lanes = {
    flying: [] as QueuedMove[],
    drops: [] as QueuedMove[],
    handOvers: [] as QueuedMove[],
    copies: [] as QueuedMove[],
  };
  /**
   * The moves that are left. `leaderMoves` and `copies` include the moves in flight. `optional` and `needed`
   * count only moves that have not started.
   */
  readonly left = { leaderMoves: 0, copies: 0, optional: 0, needed: 0 };
  /**
   * The known sizes of the copies that are left. It is a bigint, because a sum of sizes may exceed the safe
   * integers.
   */
  #bytes = 0n;
  #unsized = 0;
  #ephemeral = 0;
  readonly #rows: Rows;
  readonly #entries = new Map<string, readonly QueuedMove[]>();

  constructor(rows: Rows, underWay: Iterable<Assignment>) {
    this.#rows = rows;
    for (const row of underWay) for (const entry of this.#enter(row)) this.#laneOf(entry).push(entry);
    for (const lane of Object.values(this.lanes)) lane.sort(inTurn);
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** The sum of the known sizes of `left.copies`. */
  get bytesLeft(): number {
    return Math.min(Number(this.#bytes), MAX_COUNTER);
  }

  /** How many of `left.copies` have no known size. */
  get unsizedLeft(): number {
    return this.#unsized;
  }

  /** Whether some move of an ephemeral shard has not started. */
  get hasEphemeral(): boolean {
    return this.#ephemeral > 0;
  }

  /** The moves that have not started. */
  list(): QueuedMove[] {
    const { drops, handOvers, copies } = this.lanes;
    return [...drops, ...handOvers, ...copies].sort(inTurn);
  }

  /** Returns the moves of one shard: the move in flight, and then the others in the order of `list`. */
  movesOf(shard: string): QueuedMove[] {
    const entries = this.#entries.get(shard) ?? [];
    return entries.toSorted((a, b) => Number(b.index < 0) - Number(a.index < 0) || inTurn(a, b));
  }

  /** Replaces the moves of a shard by those of its new row. */
  update(shard: string, row: Assignment | undefined): void {
    for (const entry of this.#entries.get(shard) ?? []) {
      this.#laneOf(entry).splice(this.#findPlace(entry), 1);
      this.#count(entry, -1);
    }
    this.#entries.delete(shard);
    if (row === undefined) return;
    for (const entry of this.#enter(row)) this.#laneOf(entry).splice(this.#findPlace(entry), 0, entry);
  }

  #enter(row: Assignment): readonly QueuedMove[] {
    const { resource, number } = splitShard(row.shard);
    const isDurable = this.#rows.resources.get(resource)?.durable === true;
    const entryOf = (
      { role, from, to, drops, reason, adds }: Leg,
      copied: boolean,
      index: number,
    ): QueuedMove => {
      return { role, from, to, drops, reason, adds, row, copied, isDurable, index, resource, number };
    };
    const entries = planRoute(row, this.#rows.brokers, this.#rows.resources.get(resource) ?? {}).map(
      (leg, index) => {
        // A failed attempt may have left a copy that has not caught up. The move must then still copy data,
        // although it adds no replica.
        const resumes =
          row.move === null && leg.to !== null && leg.drops !== null && !row.inSync.includes(leg.to);
        return entryOf(leg, isDurable && (leg.adds || resumes), index);
      },
    );
    if (row.move !== null) entries.push(entryOf({ adds: false, ...row.move }, row.move.copied, -1));
    for (const entry of entries) this.#count(entry, 1);
    if (entries.length > 0) this.#entries.set(row.shard, entries);
    return entries;
  }

  #count({ role, copied, isDurable, index, reason, row }: QueuedMove, by: 1 | -1): void {
    if (role === 'leader') this.left.leaderMoves += by;
    if (copied) this.left.copies += by;
    if (copied && row.sizeBytes !== undefined) this.#bytes += BigInt(by * row.sizeBytes);
    if (copied && row.sizeBytes === undefined) this.#unsized += by;
    if (index >= 0 && !isDurable) this.#ephemeral += by;
    if (index >= 0) this.left[isOptional(reason) ? 'optional' : 'needed'] += by;
  }

  #laneOf({ index, to, copied }: QueuedMove): QueuedMove[] {
    if (index < 0) return this.lanes.flying;
    if (to === null) return this.lanes.drops;
    return copied ? this.lanes.copies : this.lanes.handOvers;
  }

  #findPlace(entry: QueuedMove): number {
    const lane = this.#laneOf(entry);
    let low = 0;
    let high = lane.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (inTurn(lane[middle] ?? entry, entry) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
