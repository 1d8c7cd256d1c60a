import { nameOf, type Partition, type Replicas, type Topic } from '../model.ts';

/** A reassignment in flight. */
export interface Reassignment {
  /** The replicas before it, in no order. */
  readonly origin: Replicas;
  readonly target: Replicas;
}

/** By name: the throttle settings of a broker. Some versions of Kafka hide the value, which is then `null`. */
export type Rates = ReadonlyMap<string, string | null>;

/** What Kafka's tools have shown of a cluster. They run one after another, so the parts may differ a little in age. */
export interface Cluster {
  /** The topics that were asked for and exist, and perhaps others. */
  readonly topics: ReadonlyMap<string, Topic>;
  /** By `nameOf` a partition: every reassignment in flight. */
  readonly moving: ReadonlyMap<string, Reassignment>;
  /** The live brokers; `null` without `kafka-configs`. */
  readonly brokers: ReadonlyMap<number, Rates> | null;
  /** The rates of brokers that have none of their own. */
  readonly defaults: Rates;
  /** The topics of the plan that the listing lacks although the brokers have them. */
  readonly hidden: ReadonlySet<string>;
  /** Those, and the ones that it lacks and the brokers could not be asked about. */
  readonly unseen: ReadonlySet<string>;
}

export function partitionIn(
  { topics }: Cluster,
  { topic, partition }: Pick<Partition, 'topic' | 'partition'>,
): Partition | undefined {
  return topics.get(topic)?.partitions[partition];
}

/** The replicas that a partition has, without those that a reassignment is adding. */
export function originIn(cluster: Cluster, partition: Pick<Partition, 'topic' | 'partition'>): Replicas {
  return cluster.moving.get(nameOf(partition))?.origin ?? partitionIn(cluster, partition)!.replicas;
}

/** Whether the broker is known to be down. */
export function isDown({ brokers }: Cluster, id: number): boolean {
  return brokers?.has(id) === false;
}
