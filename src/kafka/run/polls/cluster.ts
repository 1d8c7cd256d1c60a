import { nameOf, type Partition, type Replicas, type Topic } from '../../model.ts';

/** A reassignment in flight. */
export interface Reassignment {
  /** The replicas before the reassignment, in no particular order. */
  readonly origin: Replicas;
  readonly target: Replicas;
}

/**
 * The throttle settings of a broker, keyed by name. Some versions of Kafka hide the value, which is then
 * `null`.
 */
export type Rates = ReadonlyMap<string, string | null>;

/**
 * The result of one poll of the cluster. Its calls are made one after another, so the parts may differ a
 * little in age.
 */
export interface Cluster {
  /** The topics that were asked for and exist, and perhaps others. */
  readonly topics: ReadonlyMap<string, Topic>;
  /** Every reassignment in flight, keyed by the partition's name. */
  readonly moving: ReadonlyMap<string, Reassignment>;
  /** The live brokers with their throttle rates, or `null` if `kafka-configs` is missing. */
  readonly brokers: ReadonlyMap<number, Rates> | null;
  /** The cluster's default throttle rates, for brokers without rates of their own. */
  readonly defaults: Rates;
  /** The brokers that take no new replica. */
  readonly cordoned: readonly number[];
  /** The topics of the plan that the brokers have on disk, but that Kafka does not list. */
  readonly hidden: ReadonlySet<string>;
  /**
   * The topics of the plan that are not listed and not known to be deleted. They include the `hidden` ones.
   */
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
