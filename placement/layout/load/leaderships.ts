import { entryOf } from '../../model/index.ts';
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { IDLE, LED, type LayoutInput } from '../input/input.ts';
import { NONE, Sets, type Places } from '../input/sets.ts';
import type { Targets } from '../rules/targets.ts';
import type { LoadGroup } from './ratios.ts';
import type { PoolLoad } from './shares.ts';

/**
 * Loads are scaled to whole numbers with about this sum. Sums of whole numbers are exact, so the result does
 * not depend on the order of additions.
 */
const TOTAL_UNITS = 2 ** 50;
/** Looking up the counts of two resources takes about as long as this many steps. */
const STEPS_PER_LOOKUP = 3;
/** Lowering a broker by this part of its share is worth hand-overs, even if the broker stays above the tolerance. */
export const MIN_GAIN = 0.01;

/**
 * A broker's count with its floor and ceiling. Hand-overs must not take the count further outside that range.
 */
export interface Quota {
  count: number;
  readonly floor: number;
  readonly ceiling: number;
}

/** The leaderships of one broker, either in total or of one resource. */
export interface Led extends Quota {
  /** The shards whose leadership may move, the lightest first. */
  readonly shards: number[];
}

export function mayGive({ count, floor }: Quota): boolean {
  return count > floor;
}

export function mayTake({ count, ceiling }: Quota): boolean {
  return count < ceiling;
}

/** The leaders of a layout while the load stage changes them, with the loads and counts that follow. */
export class Leaderships {
  readonly cluster: LayoutInput;
  /** The leader of each shard. `load` is indexed by shard too. */
  readonly leader: Int32Array;
  readonly load: Float64Array;
  /**
   * The load on each broker, in the unit of `load`. A broker whose `bound` is 0 takes no part in the stage.
   */
  readonly carried: Float64Array;
  readonly bound: Float64Array;
  /** The weight of each broker. */
  readonly weight: Int32Array;
  /** The leaderships of each broker, over all resources. */
  readonly totals: readonly Led[];
  /** The number of copies on each broker. Only the hand-over of a shard without data changes these counts. */
  readonly copyTotals: readonly Quota[];
  /**
   * Counts the shards that searches have examined. It measures the work done, and unlike a clock it is the
   * same on every machine.
   */
  steps = 0;
  readonly #targets: Targets;
  readonly #start: Places;
  /** For each shard, 1 if `isDataless` holds. */
  readonly #dataless: Uint8Array;
  /**
   * For each shard, the leader and the brokers that may take over. The list is empty if the leadership may
   * not move.
   */
  readonly #holders: Sets;
  /** For each broker, the load of its hottest shard that may not move. */
  readonly #hottestFixed: Float64Array;
  /** The load that each broker leads, separately for each pool. */
  readonly #poolLoads = new Map<BrokerTable, Float64Array>();
  /** The brokers that lead in each pool, in the last order of `leastBusy`, which is quick to sort again. */
  readonly #byLoad = new Map<BrokerTable, number[]>();
  /** The leaderships by resource and then by broker. The entries are built on demand. */
  readonly #cells: Map<number, Led>[] = [];
  /** For each shard, the entry of `#cells` for its leader, if a search has asked for that entry. */
  readonly #leaderCells: (Led | undefined)[];
  /** For each broker, the shards that the broker leads or could take over. */
  readonly #held: number[][];
  /**
   * `#offers[to][from]` lists the shards that `from` leads and `to` could take over, the lightest first. The
   * entries are built on demand.
   */
  readonly #offers: number[][][] = [];

  /** @param start - the layout that is balanced by count */
  constructor(cluster: LayoutInput, targets: Targets, start: Places, groups: readonly LoadGroup[]) {
    const { brokers, shards } = cluster;
    this.cluster = cluster;
    this.weight = brokers.weight;
    this.#hottestFixed = new Float64Array(brokers.nowhere);
    this.#targets = targets;
    this.#start = start;
    this.#dataless = new Uint8Array(shards.count);
    shards.resources.forEach(({ durable, replicationFactor }, r) => {
      if (!durable && replicationFactor === 1) this.#dataless.fill(1, shards.first[r], shards.first[r + 1]);
    });
    this.leader = start.leader.slice();
    this.#leaderCells = Array<Led | undefined>(shards.count).fill(undefined);
    const total = shards.loads.reduce((sum, load) => sum + load, 0);
    const scaled = (load: number): number => (load / total) * TOTAL_UNITS;
    this.load = shards.loads.map((load) => Math.round(scaled(load)));
    this.carried = new Float64Array(brokers.nowhere);
    this.bound = new Float64Array(brokers.nowhere);
    for (const { members, bound } of groups)
      for (const b of members) this.bound[b] = scaled(bound * brokers.weight[b]!);
    const { floor, ceiling } = targets.leaders.totals;
    this.totals = brokers.rows.map((_, b) => ({
      count: 0,
      floor: floor[b]!,
      ceiling: ceiling[b]!,
      shards: [],
    }));
    const copies = brokers.counts();
    this.#holders = new Sets(start.copies.first);
    this.#held = brokers.rows.map(() => []);
    this.leader.forEach((b, s) => {
      if (b === NONE || cluster.state[s] === IDLE) return;
      start.copies.tally(copies, s, s + 1);
      this.#carry(s, b, this.load[s]!);
      this.totals[b]!.count += cluster.pool(s).live[b]!;
      if (!this.#findHolders(s)) {
        this.#hottestFixed[b] = Math.max(this.#hottestFixed[b]!, this.load[s]!);
        return;
      }
      this.totals[b]!.shards.push(s);
      if (!this.isDataless(s)) for (const holder of this.#holders.of(s)) this.#held[holder]!.push(s);
    });
    for (const { shards: led } of this.totals) led.sort(this.lighterFirst);
    this.copyTotals = brokers.rows.map((_, b) => ({
      count: copies[b]!,
      floor: targets.copies.totals.floor[b]!,
      // A cycle of hand-overs needs one free place at each broker, so the ceiling stays one below the cap.
      ceiling: Math.min(targets.copies.totals.ceiling[b]!, targets.cap[b]! - 1),
    }));
  }

  /** Whether the shard has no data and a single copy. That copy simply follows the leadership. */
  isDataless(s: number): boolean {
    return this.#dataless[s] === 1;
  }

  /**
   * Returns the brokers that may lead the shard, including its leader. The shard's leadership must be free to
   * move.
   */
  possibleLeaders(s: number): number[] {
    if (!this.isDataless(s)) return this.#holders.of(s);
    return this.cluster.pool(s).leading.filter((b) => this.mayLead(s, b));
  }

  mayLead(s: number, b: number): boolean {
    if (this.#holders.has(s, b)) return true;
    return this.isDataless(s) && this.hasRoom(b) && this.#isFit(s, b);
  }

  /** Whether the broker can take a shard of which it has no copy. */
  hasRoom(b: number): boolean {
    const { free, failures } = this.cluster;
    return free[b]! > 0 && !failures.shuns(b) && this.copyTotals[b]!.count < this.#targets.cap[b]!;
  }

  /**
   * Returns 1 if making this broker the shard's leader takes a hand-over, and 0 if the broker leads the shard
   * already or can be promoted.
   */
  movesTo(s: number, b: number): number {
    const { leader, successors } = this.cluster;
    return Number(leader[s] === NONE ? successors.get(s)?.includes(b) !== true : leader[s] !== b);
  }

  /** Returns the broker's load per unit of weight, after adding `change` to the load. */
  loadPerWeight(b: number, change = 0): number {
    return (this.carried[b]! + change) / this.weight[b]!;
  }

  /** Returns the pool's leading brokers that have free capacity, the least busy first. */
  leastBusy(pool: BrokerTable): number[] {
    return entryOf(this.#byLoad, pool, () => [...pool.leading])
      .sort((a, b) => this.loadPerWeight(a) - this.loadPerWeight(b) || a - b)
      .filter((b) => this.hasRoom(b));
  }

  /** The load of the broker's hottest shard. */
  hottest(b: number): number {
    return Math.max(this.#hottestFixed[b]!, this.load[this.totals[b]!.shards.at(-1) ?? NONE] ?? 0);
  }

  /**
   * Returns the load that the brokers of a group have to share, for each pool. The load of cordoned brokers,
   * and of the brokers with a 1 in `without`, is left out because it stays where it is.
   */
  poolLoads(group: ReadonlySet<number>, without: Uint8Array): PoolLoad[] {
    const found: PoolLoad[] = [];
    this.#poolLoads.forEach((byLeader, { leading, rank }) => {
      if (!group.has(leading[0] ?? NONE)) return;
      let load = 0;
      for (let b = 0; b < byLeader.length; b++)
        if (byLeader[b] !== 0 && without[b] === 0 && rank[b] !== RANK.cordoned) load += byLeader[b]!;
      found.push({ members: leading, load });
    });
    return found;
  }

  /** Returns the broker's leaderships of the resource that the shard belongs to. */
  cell(s: number, b: number): Led {
    return b === this.leader[s] ? (this.#leaderCells[s] ??= this.#findCell(s, b)) : this.#findCell(s, b);
  }

  /** Returns the shards with data that `from` may hand to `to`, the lightest first. */
  offers(from: number, to: number): number[] {
    if (this.#offers[to] === undefined) {
      const offers: number[][] = (this.#offers[to] = []);
      for (const s of this.#held[to]!) (offers[this.leader[s]!] ??= []).push(s);
      offers.forEach((shards) => shards.sort(this.lighterFirst));
    }
    return (this.#offers[to][from] ??= []);
  }

  /** Returns the counts of the broker that change when the broker gains or loses the shard's leadership. */
  quotas(s: number, b: number): Quota[] {
    const led = [this.cell(s, b), this.totals[b]!];
    return this.isDataless(s) ? [...led, this.copyTotals[b]!] : led;
  }

  mayLeadMore(b: number, s: number): boolean {
    return mayTake(this.totals[b]!) && this.quotas(s, b).every(mayTake);
  }

  mayLeadFewer(b: number, s: number): boolean {
    return mayGive(this.totals[b]!) && this.quotas(s, b).every(mayGive);
  }

  /** Whether the broker's counts allow it to take one leadership and give another. */
  mayExchange(b: number, taken: number, given: number): boolean {
    const { resourceOf } = this.cluster.shards;
    if (resourceOf[taken] === resourceOf[given]) return true;
    if (this.isDataless(taken) !== this.isDataless(given)) return false;
    this.steps += STEPS_PER_LOOKUP;
    return mayGive(this.cell(given, b)) && mayTake(this.cell(taken, b));
  }

  handOver(s: number, to: number): void {
    const from = this.leader[s]!;
    for (const quota of this.quotas(s, from)) quota.count--;
    for (const quota of this.quotas(s, to)) quota.count++;
    for (const shards of this.#listsOf(s, from))
      shards.splice(this.findPosition(shards, this.load[s]!, s), 1);
    for (const shards of this.#listsOf(s, to))
      shards.splice(this.findPosition(shards, this.load[s]!, s), 0, s);
    this.#carry(s, from, -this.load[s]!);
    this.#carry(s, to, this.load[s]!);
    this.leader[s] = to;
    this.#leaderCells[s] = undefined;
  }

  /**
   * Returns the shards whose loads are nearest to `load`: up to `count` below it, and up to `count` at or
   * above it. Only shards that pass `test` count. The list must have the lightest shard first.
   */
  nearest(shards: readonly number[], load: number, count: number, test: (s: number) => boolean): number[] {
    const middle = this.findPosition(shards, load);
    const found: number[] = [];
    for (let i = middle - 1; i >= 0 && found.length < count; i--, this.steps++)
      if (test(shards[i]!)) found.push(shards[i]!);
    const most = found.length + count;
    for (let i = middle; i < shards.length && found.length < most; i++, this.steps++)
      if (test(shards[i]!)) found.push(shards[i]!);
    return found;
  }

  /**
   * Returns the index at which a shard with this load belongs in a list that has the lightest shard first.
   */
  findPosition(shards: readonly number[], load: number, s = NONE): number {
    let low = 0;
    let high = shards.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = shards[middle]!;
      if ((this.load[other]! - load || other - s) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  places(): Places {
    const copies = this.#start.copies.clone();
    this.leader.forEach((b, s) => b !== this.#start.leader[s] && this.isDataless(s) && copies.set(s, [b]));
    return { leader: this.leader, copies };
  }

  readonly lighterFirst = (s: number, t: number): number => this.load[s]! - this.load[t]! || s - t;

  #carry(s: number, b: number, change: number): void {
    if (change === 0) return;
    const pool = this.cluster.pool(s);
    if (!this.#poolLoads.has(pool)) this.#poolLoads.set(pool, new Float64Array(this.carried.length));
    this.#poolLoads.get(pool)![b]! += change;
    this.carried[b]! += change;
  }

  /** Returns the sorted lists that contain the shard while this broker leads it. */
  #listsOf(s: number, b: number): number[][] {
    const takers = this.isDataless(s) ? [] : this.#holders.of(s).filter((to) => to in this.#offers);
    return [this.cell(s, b).shards, this.totals[b]!.shards, ...takers.map((to) => this.offers(b, to))];
  }

  /**
   * Lists the brokers that may lead the shard in `#holders`, and returns whether the leadership may move. A
   * copy that the layout makes anyway counts too, because that copy is in sync before it leads.
   */
  #findHolders(s: number): boolean {
    const { shards, state, moves, pins, behind, copies: today } = this.cluster;
    const { copies } = this.#start;
    const leader = this.leader[s]!;
    const isHeld = pins[s]?.leader === true || (moves.size > 0 && moves.get(s)?.role === 'leader');
    const isOpen = shards.rows[s] !== undefined && (state[s] === LED || shards.resource(s).durable);
    if (isHeld || !isOpen || !this.#hasShare(s, leader) || this.#movesBeforeApproval(s)) return false;
    this.#holders.add(s, leader);
    if (this.isDataless(s)) return true;
    for (let position = copies.first[s]!; position < copies.end[s]!; position++) {
      const b = copies.broker[position]!;
      const present = today.positionOf(s, b);
      if (b !== leader && this.#isFit(s, b) && (present === NONE || behind[present] === 0))
        this.#holders.add(s, b);
    }
    if (this.#holders.size(s) === 1) this.#holders.set(s, []);
    return this.#holders.size(s) > 0;
  }

  /**
   * Whether the shard's leadership moves without waiting for approval, as in a drain. Load must not redirect
   * such a move, or the counts would be uneven until the rest of the chain is approved.
   */
  #movesBeforeApproval(s: number): boolean {
    const { snapshot, state, leader } = this.cluster;
    return snapshot.policy.approval !== 'none' && (state[s] !== LED || !this.#hasShare(s, leader[s]!));
  }

  #hasShare(s: number, b: number): boolean {
    const { takes, rank, leading } = this.cluster.pool(s);
    return takes[b] === 1 && rank[b] === rank[leading[0]!] && this.bound[b]! > 0;
  }

  #isFit(s: number, b: number): boolean {
    const { cluster } = this;
    if (!this.#hasShare(s, b) || cluster.heard[b] === 0 || cluster.failures.bars(s, b)) return false;
    return b === cluster.leader[s] || cluster.pool(s).mayHandOver(cluster.incumbent(s), b);
  }

  #findCell(s: number, b: number): Led {
    const r = this.cluster.shards.resourceOf[s]!;
    const cells = (this.#cells[r] ??= this.#buildCells(r));
    return cells.get(b) ?? this.#addCell(cells, r, b);
  }

  #buildCells(r: number): Map<number, Led> {
    const { first } = this.cluster.shards;
    const cells = new Map<number, Led>();
    for (let s = first[r]!; s < first[r + 1]!; s++) {
      const b = this.leader[s]!;
      if (b === NONE) continue;
      const cell = cells.get(b) ?? this.#addCell(cells, r, b);
      cell.count++;
      if (this.#holders.size(s) > 0) cell.shards.push(s);
    }
    for (const { shards } of cells.values()) shards.sort(this.lighterFirst);
    return cells;
  }

  #addCell(cells: Map<number, Led>, r: number, b: number): Led {
    const leaders = this.#targets.leaders.shares[r]!;
    const copies = this.isDataless(this.cluster.shards.first[r]!) ? this.#targets.copies.shares[r]! : leaders;
    const floor = Math.max(leaders.floor[b]!, copies.floor[b]!);
    const cell = { count: 0, floor, ceiling: Math.min(leaders.ceiling[b]!, copies.ceiling[b]!), shards: [] };
    cells.set(b, cell);
    return cell;
  }
}
