// Kafka has one pair of rates on a broker for all reassignments, and records no owner of a setting.
import { nameOf } from '../model.ts';
import type { Move } from '../steps.ts';
import type { Cluster } from './cluster.ts';
import { topicOf } from './observer.ts';
import { entriesOf, LISTS } from './settings.ts';

/**
 * Returns the brokers of the throttled reassignments in flight, as settings name them. A reassignment whose topic the
 * look lacks counts as throttled.
 *
 * @param except the moves that do not count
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

/** Returns `nameOf` the partition that an entry of a topic's list concerns. */
export function partitionOf(topic: string, entry: string): string {
  return `${topic}-${entry.split(':')[0]}`;
}
