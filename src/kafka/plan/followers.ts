import { Failover } from '../failover.ts';
import { add, groupBy, type Replicas } from '../model.ts';

/**
 * Orders followers. When a leader fails, Kafka elects the next replica in the list, so the second replicas of each
 * leader are chosen to leave the other brokers as level as possible. An order that is as good as any stays.
 *
 * @param free the lists to order, in place; each has its leader first
 * @param fixed the lists of all other partitions
 */
export function orderFollowers(free: readonly number[][], fixed: readonly Replicas[]): void {
  const failover = new Failover();
  for (const lists of [free, fixed]) for (const list of lists) failover.count(list);
  for (const [leader, own] of groupBy(free, (list) => list[0]!))
    new Successors(own, failover.leadersWithout(leader)).level();
}

/** A list whose second replica would be replaced, and the broker that has that place now. */
interface Link {
  readonly list: number[];
  readonly from: number;
}

/**
 * The second replicas of one leader's partitions. This is a semi-matching, which is optimal once no chain of changes
 * leads from a broker to one with a load that is at least two lower (Harvey, Ladner, Lovász and Tamir, 2003).
 */
class Successors {
  /** By broker: the lists in which it is second. */
  readonly #lists = new Map<number, Set<number[]>>();
  /** By broker: the partitions that it would lead after the failure. */
  readonly #load: Map<number, number>;

  constructor(lists: readonly number[][], load: Map<number, number>) {
    this.#load = load;
    for (const list of lists) if (list.length > 2) this.#listsOf(list[1]!).add(list);
  }

  level(): void {
    for (let hasMoved = true; hasMoved;) {
      hasMoved = false;
      // What a failed search has reached is of no use to a broker with less load either.
      const reached = new Map<number, Link | null>();
      for (const giver of [...this.#lists.keys()].sort((a, b) => this.#loadOf(b) - this.#loadOf(a) || a - b))
        if (!reached.has(giver) && this.#relieve(giver, reached)) hasMoved = true;
    }
  }

  /** Searches breadth first for a chain that takes one partition from the broker, and applies it. */
  #relieve(giver: number, reached: Map<number, Link | null>): boolean {
    const queue = [giver];
    reached.set(giver, null);
    for (const from of queue) {
      for (const list of this.#listsOf(from)) {
        for (let i = 2; i < list.length; i++) {
          const taker = list[i]!;
          if (reached.has(taker)) continue;
          reached.set(taker, { list, from });
          queue.push(taker);
          if (this.#loadOf(taker) > this.#loadOf(giver) - 2) continue;
          this.#shift(taker, reached);
          for (const id of queue) reached.delete(id);
          return true;
        }
      }
    }
    return false;
  }

  #shift(taker: number, links: ReadonlyMap<number, Link | null>): void {
    for (let to = taker, link = links.get(to); link; to = link.from, link = links.get(to)) {
      const { list, from } = link;
      list[list.indexOf(to)] = from;
      list[1] = to;
      this.#listsOf(from).delete(list);
      this.#listsOf(to).add(list);
      add(this.#load, from, -1);
      add(this.#load, to);
    }
  }

  #listsOf(id: number): Set<number[]> {
    if (!this.#lists.has(id)) this.#lists.set(id, new Set());
    return this.#lists.get(id)!;
  }

  #loadOf(id: number): number {
    return this.#load.get(id) ?? 0;
  }
}
