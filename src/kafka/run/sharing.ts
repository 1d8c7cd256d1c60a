// Finds the throttles that other reassignments rely on. A broker has one pair of rates for all reassignments,
// and Kafka does not record who set them.
import { nameOf } from '../model.ts';
import type { Move } from '../steps.ts';
import type { Cluster } from './cluster.ts';
import { topicOf } from './observer.ts';
import { entriesOf, LISTS } from './settings.ts';

/**
 * Returns the ids of the brokers that take part in a throttled reassignment in flight. A reassignment whose
 * topic the poll lacks counts as throttled.
 *
 * @param except The moves to leave out.
 */
export function brokersInUse(cluster: Cluster, except: readonly Move[] = []): Set<string> {
  const own = new Set(except.map(nameOf));
  const isThrottled = (partition: string): boolean => {
    const name = topicOf(partition);
    const entries = LISTS.flatMap((key) => entriesOf({ type: 'topics', name, key }, cluster));
    return (
      !cluster.topics.has(name) ||
      entries.some((entry) => entry === '*' || partitionOf(name, entry) === partition)
    );
  };
  return new Set(
    [...cluster.moving]
      .filter(([partition]) => !own.has(partition) && isThrottled(partition))
      .flatMap(([, { origin, target }]) => [...origin, ...target].map(String)),
  );
}

/**
 * Returns the name of the partition, such as `orders-3`, for an entry such as `3:1` in the topic's throttle
 * list.
 */
export function partitionOf(topic: string, entry: string): string {
  return `${topic}-${entry.split(':')[0]}`;
}
