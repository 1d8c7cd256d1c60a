import { add, type Replicas } from './model.ts';

/** What the brokers lead after one of them fails. Kafka then elects the next replica in each list. */
export class Failover {
  readonly #leaders = new Map<number, number>();
  /** By leader, and by second replica: the partitions. */
  readonly #successors = new Map<number, Map<number, number>>();

  count(replicas: Replicas): void {
    const leader = replicas[0]!;
    add(this.#leaders, leader);
    if (replicas.length < 2) return;
    if (!this.#successors.has(leader)) this.#successors.set(leader, new Map());
    add(this.#successors.get(leader)!, replicas[1]!);
  }

  /** By broker: the partitions that it leads once this one has failed. */
  leadersWithout(failed: number): Map<number, number> {
    const leaders = new Map(this.#leaders);
    leaders.delete(failed);
    this.#successors.get(failed)?.forEach((count, id) => add(leaders, id, count));
    return leaders;
  }
}
