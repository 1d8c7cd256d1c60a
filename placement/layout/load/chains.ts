// Relieves one broker by a chain of hand-overs that keeps all counts within floor and ceiling. The chain ends at the
// broker where it began, or at one that may lead one more.
// Example: b1 hands b2 a hot shard, b2 hands b3 a quiet one, and b3 hands b1 a quiet one. Each leads as many as before.
import { NONE } from '../input/sets.ts';
import { mayGive, mayTake, type Leaderships } from './leaderships.ts';

/** The limits of one search. */
const MOST = {
  handOvers: 6,
  /** Unfinished chains of one length that are continued. */
  chains: 32,
  /** Shards that are tried as the first of a chain, after the last one that gave a better chain. */
  firstShards: 48,
  /** The searches of a round that try a shard as the first, and find no chain of two. The hottest are always tried. */
  misses: 3,
  /** Shards on each side of the ideal load that are tried to continue a chain, and to close it. */
  nextShards: 4,
  closingShards: 128,
  /** The coolest brokers that are tried for a shard that may go anywhere. */
  brokers: 6,
};
/** A chain that lowers a ratio by this much is worth its hand-overs, even if the goal is out of reach. */
export const MATERIAL_RELIEF = 0.01;
/** A smaller relief must be enough to reach the goal with this many chains: from above the limit, and from below it. */
const CHAINS = { perLeadership: 0.35, forMargin: 4 };
/** The weight of level loads below the goal. It only decides between chains that are equal above it. */
const EVENNESS = 0.01;
/** The weight of a favoured broker's strain. */
const FAVOUR = 8;
/** A link takes about as long as looking at this many shards. */
const WORK_PER_LINK = 8;

/** The last hand-over of a chain. */
interface Link {
  readonly shard: number;
  readonly to: number;
  readonly previous: Link | null;
  /** The shard that the relieved broker gives away. */
  readonly first: number;
  /** The moves that the chain adds to the layout. A leadership that moves anyway adds none. */
  readonly moves: number;
  /** Of the brokers that the chain has passed: their added strain, and the highest ratio that it has raised. */
  readonly strain: number;
  readonly peak: number;
}

/** Finds and makes chains, by a beam search. The best one removes the most strain for each move. */
export class Chains {
  /** The shards looked at so far: a measure of time that is the same on every machine. */
  work = 0;
  /** The ratio above which a broker is strained, and the higher one of the tolerance. */
  readonly goal: number;
  readonly limit: number;
  readonly #state: Leaderships;
  #kept: ReadonlySet<number> = new Set();
  /** By shard. */
  readonly #misses = new Map<number, number>();
  #broker = NONE;
  #isFavoured = false;
  #leastRelief = 0;
  #best: { readonly link: Link; readonly closing: number } | null = null;
  #bestScore = 0;
  /** By pool. */
  readonly #coolest = new Map<object, number[]>();

  constructor(state: Leaderships, { goal, limit }: { readonly goal: number; readonly limit: number }) {
    this.#state = state;
    this.goal = goal;
    this.limit = limit;
  }

  /** Forgets which shards led nowhere. The `kept` ones stay with their leaders until the next round. */
  beginRound(kept: ReadonlySet<number>): void {
    this.#kept = kept;
    this.#misses.clear();
  }

  /**
   * Makes the best chain that starts at the broker. Returns whether there was one.
   *
   * @param isFavoured Whether the broker's strain outweighs that of the others, who may then end above it.
   */
  relieve(broker: number, isFavoured = false): boolean {
    const state = this.#state;
    const ratio = state.ratio(broker);
    const chains = ratio > this.limit ? CHAINS.perLeadership * state.totals[broker]!.count : CHAINS.forMargin;
    const leastRelief = Math.min(MATERIAL_RELIEF, (ratio - this.goal) / Math.max(1, chains));
    this.#begin(broker, leastRelief, 0);
    this.#isFavoured = isFavoured;
    return this.#complete(this.#firstLinks());
  }

  /** Makes the best chain that starts with this hand-over, even if it does harm. Returns whether there was one. */
  force(shard: number, to: number): boolean {
    const from = this.#state.leader[shard]!;
    if (from === to || !this.#state.mayLead(shard, to)) return false;
    this.#begin(from, -Infinity, -Infinity);
    return this.#complete([this.#firstLink(shard, to)]);
  }

  #begin(broker: number, leastRelief: number, leastScore: number): void {
    this.#broker = broker;
    this.#isFavoured = false;
    this.#leastRelief = leastRelief;
    this.#best = null;
    this.#bestScore = leastScore;
    this.#coolest.clear();
  }

  #complete(firstLinks: readonly Link[]): boolean {
    let open = this.#mostPromising(firstLinks, 3);
    for (let length = 3; length <= MOST.handOvers && open.length > 0; length++) {
      const longer = open.flatMap((link) => this.#nextLinks(link));
      open = this.#mostPromising(longer, length);
      // Where few chains can be closed, the promising ones alone would often miss them all.
      for (const link of this.#best === null ? longer : open) this.#finish(link);
    }
    if (this.#best === null) return false;
    const { link: last, closing } = this.#best;
    for (let link: Link | null = last; link !== null; link = link.previous)
      this.#state.handOver(link.shard, link.to);
    if (closing !== NONE) this.#state.handOver(closing, this.#broker);
    return true;
  }

  #firstLink(shard: number, to: number): Link {
    const link = {
      shard,
      to,
      previous: null,
      first: shard,
      moves: this.#moves(shard, to),
      strain: 0,
      peak: 0,
    };
    this.#finish(link);
    return link;
  }

  /** Tries the broker's shards, the hottest first. */
  #firstLinks(): Link[] {
    const state = this.#state;
    const { shards } = state.totals[this.#broker]!;
    const links: Link[] = [];
    for (let i = shards.length - 1, left = Infinity; i >= 0 && left > 0; i--, left--) {
      const shard = shards[i]!;
      const load = state.load[shard]!;
      if (load / state.bound[this.#broker]! < this.#leastRelief) break;
      if (-this.#strain(this.#broker, -load) < this.#bestScore) break;
      const misses = this.#misses.get(shard) ?? 0;
      if (misses === MOST.misses || this.#kept.has(shard)) continue;
      const score = this.#bestScore;
      for (const to of this.#takers(shard)) if (to !== this.#broker) links.push(this.#firstLink(shard, to));
      if (this.#best === null && i < shards.length - MOST.firstShards) this.#misses.set(shard, misses + 1);
      if (this.#bestScore > score) left = MOST.firstShards;
    }
    return links;
  }

  /** Continues a chain with shards that leave its last broker near the goal. */
  #nextLinks(previous: Link): Link[] {
    const state = this.#state;
    const { to: at, first } = previous;
    const arrived = state.load[previous.shard]!;
    const links: Link[] = [];
    for (const shards of this.#passable(previous)) {
      const middle = state.positionOf(shards, state.carried[at]! + arrived - this.goal * state.bound[at]!);
      for (const shard of shards.slice(Math.max(0, middle - MOST.nextShards), middle + MOST.nextShards)) {
        if (this.#kept.has(shard) || !this.#mayExchange(at, previous.shard, shard)) continue;
        const change = arrived - state.load[shard]!;
        const strain = previous.strain + this.#strain(at, change);
        const peak = Math.max(previous.peak, change > 0 ? state.ratio(at, change) : 0);
        for (const to of this.#takers(shard)) {
          if (to === this.#broker || passes(previous, to)) continue;
          links.push({
            shard,
            to,
            previous,
            first,
            moves: previous.moves + this.#moves(shard, to),
            strain,
            peak,
          });
        }
      }
    }
    this.work += WORK_PER_LINK * links.length;
    return links;
  }

  /** The chains that would gain most if their last broker could close them with its lightest shard. */
  #mostPromising(links: readonly Link[], length: number): Link[] {
    const { load, totals } = this.#state;
    const rated = links.flatMap((link) => {
      const gain = this.#gain(link, load[totals[link.to]!.shards[0] ?? NONE] ?? 0);
      return this.#best === null || gain / length > this.#bestScore ? { link, gain } : [];
    });
    return rated
      .sort((a, b) => b.gain - a.gain)
      .slice(0, MOST.chains)
      .map(({ link }) => link);
  }

  /** Considers the ways to end a chain: where it is, or with a hand-over back to the first broker. */
  #finish(link: Link): void {
    const state = this.#state;
    const { load, carried, bound } = state;
    const { shard, to, first } = link;
    const broker = this.#broker;
    this.work += WORK_PER_LINK;
    const hasSlack = mayTake(state.totals[to]!) && mayGive(state.totals[broker]!);
    if (hasSlack && state.quotas(shard, to).every(mayTake) && state.quotas(first, broker).every(mayGive))
      this.#consider(link, NONE);
    // This load would leave both ends with the same ratio.
    const ideal =
      ((carried[to]! + load[shard]!) * bound[broker]! - (carried[broker]! - load[first]!) * bound[to]!) /
      (bound[broker]! + bound[to]!);
    const shards = this.#returnable(link);
    const middle = state.positionOf(shards, ideal);
    const above = this.#closing(link, shards, middle, 1);
    const below = this.#closing(link, shards, middle - 1, -1);
    if (above !== NONE) this.#consider(link, above);
    if (below !== NONE) this.#consider(link, below);
  }

  /** The shortest list that has all shards that could close the chain. */
  #returnable({ shard, to, first }: Link): readonly number[] {
    const state = this.#state;
    const offered = state.isDataless(first) ? state.totals[to]!.shards : state.offers(to, this.#broker);
    if (offered.length === 0) return offered;
    const cell = state.cell(shard, to);
    const isOpen = mayTake(cell);
    if (isOpen && mayGive(state.cell(first, this.#broker))) return offered;
    const { shards } = isOpen ? state.cell(first, to) : cell;
    return shards.length < offered.length ? shards : offered;
  }

  /** The first shard of the list, from a position on in one direction, that can close the chain. */
  #closing({ shard, to, first }: Link, shards: readonly number[], start: number, step: 1 | -1): number {
    for (
      let tried = 0, i = start;
      tried < MOST.closingShards && i >= 0 && i < shards.length;
      tried++, i += step
    ) {
      const last = shards[i]!;
      this.work++;
      if (!this.#state.mayLead(last, this.#broker) || this.#kept.has(last)) continue;
      if (this.#mayExchange(to, shard, last) && this.#mayExchange(this.#broker, last, first)) return last;
    }
    return NONE;
  }

  #consider(link: Link, closing: number): void {
    const state = this.#state;
    const broker = this.#broker;
    const returned = closing === NONE ? 0 : state.load[closing]!;
    const kept = state.load[link.shard]! - returned;
    const others = this.#isFavoured ? 0 : Math.max(link.peak, kept > 0 ? state.ratio(link.to, kept) : 0);
    const peak = Math.max(state.ratio(broker, returned - state.load[link.first]!), others);
    if (state.ratio(broker) - peak < this.#leastRelief) return;
    const moves = link.moves + (closing === NONE ? 0 : this.#moves(closing, broker));
    const gain = this.#gain(link, returned);
    const score = gain > 0 ? gain / Math.max(0.5, moves) : gain * Math.max(0.5, moves);
    if (score <= this.#bestScore) return;
    this.#best = { link, closing };
    this.#bestScore = score;
  }

  /** The strain that a chain removes if its last broker returns this load to the first. */
  #gain({ shard, to, first, strain }: Link, returned: number): number {
    const { load } = this.#state;
    return (
      -strain -
      this.#strain(this.#broker, returned - load[first]!) -
      this.#strain(to, load[shard]! - returned)
    );
  }

  /** How a change of load changes a broker's strain: its load above the goal, which counts more the higher it is. */
  #strain(b: number, change: number): number {
    const state = this.#state;
    const weight = this.#isFavoured && b === this.#broker ? FAVOUR : 1;
    return (
      weight * state.bound[b]! * (this.#strainAt(state.ratio(b, change)) - this.#strainAt(state.ratio(b)))
    );
  }

  #strainAt(ratio: number): number {
    const excess = Math.max(0, ratio - this.goal);
    return excess + excess * excess + EVENNESS * ratio * ratio;
  }

  /** The lists from which the last broker of a chain may give a shard. */
  #passable({ shard, to }: Link): (readonly number[])[] {
    const cell = this.#state.cell(shard, to);
    return mayTake(cell) ? [cell.shards, this.#state.totals[to]!.shards] : [cell.shards];
  }

  /** Whether the broker's counts allow it to take one leadership and give another. */
  #mayExchange(b: number, taken: number, given: number): boolean {
    const state = this.#state;
    const { resourceOf } = state.cluster.shards;
    if (resourceOf[taken] === resourceOf[given]) return true;
    if (state.isDataless(taken) !== state.isDataless(given)) return false;
    return mayTake(state.cell(taken, b)) && mayGive(state.cell(given, b));
  }

  #takers(s: number): readonly number[] {
    const state = this.#state;
    if (!state.isDataless(s)) return state.optionsOf(s);
    const pool = state.cluster.pool(s);
    if (!this.#coolest.has(pool)) {
      const open = pool.leading.filter((b) => state.hasRoom(b));
      this.#coolest.set(pool, open.sort((a, b) => state.ratio(a) - state.ratio(b)).slice(0, MOST.brokers));
      this.work += open.length;
    }
    return this.#coolest.get(pool)!.filter((b) => state.mayLead(s, b));
  }

  #moves(s: number, to: number): number {
    const state = this.#state;
    return state.movesTo(s, to) - state.movesTo(s, state.leader[s]!);
  }
}

function passes(chain: Link | null, b: number): boolean {
  return chain !== null && (chain.to === b || passes(chain.previous, b));
}
