import { add, type Replicas } from './model.ts';

/** What the brokers lead after one of them fails. Kafka then elects the next replica in each list. */
export class Failover {
  readonly #leaders = new Map<number, number>();
  /**
   * How many partitions have each pair of first and second replica, keyed by the first and then by the
   * second.
   */
  readonly #successors = new Map<number, Map<number, number>>();

  count(replicas: Replicas): void {
    const leader = replicas[0]!;
    add(this.#leaders, leader);
    if (replicas.length < 2) return;
    add(
      this.#successors.getOrInsertComputed(leader, () => new Map()),
      replicas[1]!,
    );
  }

  /** Returns how many partitions each broker leads after the given broker has failed. */
  leadersWithout(failed: number): Map<number, number> {
    const leaders = new Map(this.#leaders);
    leaders.delete(failed);
    this.#successors.get(failed)?.forEach((count, id) => add(leaders, id, count));
    return leaders;
  }
}
