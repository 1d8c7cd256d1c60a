import { Failover } from '../failover.ts';
import { type Replicas } from '../model.ts';

/**
 * Orders followers so that a broker's failure leaves the leaders balanced. Kafka elects the next replica in
 * the list, so the second replicas of each leader's partitions are spread over the other brokers. An order
 * that is already optimal stays.
 *
 * @param free The replica lists to reorder in place. Each has its leader first.
 * @param fixed The replica lists of all other partitions.
 */
export function orderFollowers(free: readonly number[][], fixed: readonly Replicas[]): void {
  const failover = new Failover();
  for (const lists of [free, fixed]) for (const list of lists) failover.count(list);
  for (const [leader, own] of Map.groupBy(free, (list) => list[0]!))
    new Successors(own, failover.leadersWithout(leader)).balance();
}

/** A broker that may take over partitions when one particular leader fails. */
interface Successor {
  readonly id: number;
  /** How many partitions the broker would lead after that failure. */
  load: number;
  /**
   * The replica lists in which the broker is second, and which it could give away. The set is created on
   * first use.
   */
  lists: Set<number[]> | undefined;
  /**
   * The last round in which a search reached the broker. `via` is the replica list through which it came, or
   * `null` if the search began here.
   */
  reachedIn: number;
  via: number[] | null;
}

/**
 * Balances the second replicas of one leader's partitions. This is a semi-matching problem (Harvey, Ladner,
 * Lovász and Tamir, 2003). The result is optimal once no chain of swaps leads from a broker to another whose
 * load is at least two lower.
 */
class Successors {
  readonly #brokers = new Map<number, Successor>();
  readonly #loads: ReadonlyMap<number, number>;
  #round = 0;

  constructor(lists: readonly number[][], loads: ReadonlyMap<number, number>) {
    this.#loads = loads;
    for (const list of lists) if (list.length > 2) listsOf(this.#broker(list[1]!)).add(list);
  }

  balance(): void {
    for (let hasMoved = true; hasMoved;) {
      hasMoved = false;
      // Within a round, the brokers that a failed search has reached stay marked. They cannot help a giver
      // with less load either.
      this.#round++;
      const givers = [...this.#brokers.values()].filter(({ lists }) => lists !== undefined);
      for (const giver of givers.sort((a, b) => b.load - a.load || a.id - b.id))
        if (giver.reachedIn !== this.#round && this.#relieve(giver)) hasMoved = true;
    }
  }

  /**
   * Searches breadth first for a chain of swaps that takes one partition from the giver, and applies the
   * chain. Returns whether it found one.
   */
  #relieve(giver: Successor): boolean {
    const queue = [giver];
    giver.reachedIn = this.#round;
    giver.via = null;
    for (const from of queue) {
      for (const list of listsOf(from)) {
        for (let i = 2; i < list.length; i++) {
          const taker = this.#broker(list[i]!);
          if (taker.reachedIn === this.#round) continue;
          taker.reachedIn = this.#round;
          taker.via = list;
          queue.push(taker);
          if (taker.load > giver.load - 2) continue;
          this.#shift(taker);
          for (const reached of queue) reached.reachedIn = 0;
          return true;
        }
      }
    }
    return false;
  }

  #shift(taker: Successor): void {
    for (let to = taker; to.via !== null;) {
      const list = to.via;
      const from = this.#broker(list[1]!);
      list[list.indexOf(to.id)] = from.id;
      list[1] = to.id;
      listsOf(from).delete(list);
      listsOf(to).add(list);
      from.load--;
      to.load++;
      to = from;
    }
  }

  #broker(id: number): Successor {
    let broker = this.#brokers.get(id);
    if (broker === undefined) {
      broker = { id, load: this.#loads.get(id) ?? 0, lists: undefined, reachedIn: 0, via: null };
      this.#brokers.set(id, broker);
    }
    return broker;
  }
}

function listsOf(broker: Successor): Set<number[]> {
  return (broker.lists ??= new Set());
}
