/** The brokers that have a copy of a partition, in Kafka's order: the first is the preferred leader. */
export type Replicas = readonly number[];

/** A partition as one of Kafka's tools lists it. */
export interface Partition {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: Replicas;
  /**
   * The current leader and in-sync replicas, or `null` if the format does not show them, as in reassignment
   * JSON. An offline partition has no leader.
   */
  readonly state: { readonly leader: number | null; readonly isr: readonly number[] } | null;
  /**
   * The replicas that a reassignment in flight is adding. `replicas` is then the target, while `state` is
   * still the current state.
   */
  readonly adding?: Replicas;
  /** The replicas that stay until that reassignment has ended. */
  readonly removing?: Replicas;
  /** Why the partition's row cannot be true. That stops only the work that needs this partition. */
  readonly flaw?: string;
}

export interface Topic {
  readonly name: string;
  /** The `TopicId`, if the listing shows it. A topic that is deleted and created again gets a new id. */
  readonly id: string | null;
  /** The partitions in the order of their numbers, without gaps. */
  readonly partitions: readonly Partition[];
  /** Why a plan must not change the topic, such as `has observers`, or `null` if it may. */
  readonly leftAlone: string | null;
  /** The topic's `min.insync.replicas`, or `null` if the listing does not show it. */
  readonly minInSync: number | null;
  /** The topic's lists of throttled replicas, such as `0:1,0:2` or `*`, keyed by the name of the setting. */
  readonly throttled: ReadonlyMap<string, string>;
}

/**
 * Something that the operator should know. The code is stable. `detail` may shorten a long list, while
 * `names` is always complete.
 */
export interface Note {
  readonly code:
    | 'maybe_cut'
    | 'maybe_reordered'
    | 'proposal_ignored'
    | 'maybe_down'
    | 'not_started'
    | 'new_rack'
    | 'left_alone'
    | 'offline'
    | 'out_of_sync'
    | 'awaits_sync'
    | 'mixed_factors'
    | 'broker_down'
    | 'broker_retired'
    | 'not_emptied'
    | 'fewer_racks'
    | 'rack_loss'
    | 'min_isr_unknown'
    | 'uneven'
    | 'sizes_missing'
    | 'loads_missing'
    | 'loads_unknown'
    | 'hot_partition'
    | 'load_uneven'
    | 'size_uneven'
    | 'disks_grow'
    | 'keys_move'
    | 'maybe_partial'
    | 'broker_broken'
    | 'broker_full'
    | 'cordoned'
    | 'no_match'
    | 'fewer_replicas'
    | 'not_demoted'
    | 'not_elected'
    | 'topic_gone'
    | 'changed'
    | 'blocked'
    | 'below_min_isr'
    | 'not_confirmed'
    | 'not_reordered'
    | 'stray_directories'
    | 'in_flight'
    | 'repairs_only'
    | 'not_repaired'
    | 'racks_given_up'
    | 'remote_ignored'
    | 'throttle_left';
  readonly detail: string;
  /** The topics, partitions or brokers that the note is about. */
  readonly names: readonly string[];
}

/** What one of Kafka's tools has listed of a cluster. The topics are sorted by name. */
export interface Listing {
  readonly topics: readonly Topic[];
  /** The live brokers, if the format lists them too. */
  readonly liveBrokers: readonly number[] | null;
  /** The brokers that have an offline replica, if the format shows that. */
  readonly withOfflineReplicas?: readonly number[];
  /**
   * The replicas that may lead each offline partition, from its `Elr` or else its `LastKnownElr`. Kafka 4 may
   * leave the `Isr` of such a partition empty.
   */
  readonly eligibleLeaders?: ReadonlyMap<string, Replicas>;
  /** Whether the tool was asked about all topics, if the text shows that. */
  readonly isWhole?: boolean;
  readonly notes: readonly Note[];
}

/** The rack of each broker, or `null` for a broker without one. */
export type Racks = ReadonlyMap<number, string | null>;

/** The bytes of each partition, keyed by a name such as `orders-3`. */
export type Sizes = ReadonlyMap<string, number>;

/** The traffic of each partition, as a rate in any unit, keyed by a name such as `orders-3`. */
export type Loads = ReadonlyMap<string, number>;

/**
 * `zone` keeps the replicas of a partition on different racks. `broker` lets them share a rack where that
 * balances the copies.
 */
export const RACK_POLICIES = ['zone', 'broker'] as const;
export type RackPolicy = (typeof RACK_POLICIES)[number];

/** The `leftAlone` of a topic whose deletion waits for a dead broker. The live brokers have deleted their replicas. */
export const BEING_DELETED = 'marked for deletion';

export const TOPIC_NAME = /^(?!\.\.?$)[\w.-]{1,249}$/;
/** The most partitions that one topic may have. */
export const MAX_PARTITIONS = 100_000;
/** Broker ids are Java's `int`. */
export const MAX_BROKER_ID = 2 ** 31 - 1;

/** Returns Kafka's name of a partition, `orders-3`. */
export function nameOf({ topic, partition }: Pick<Partition, 'topic' | 'partition'>): string {
  return `${topic}-${partition}`;
}

/** Returns the partitions of the topics as one list. `flatMap` takes several times as long. */
export function partitionsOf(topics: readonly Topic[]): Partition[] {
  const all: Partition[] = [];
  for (const { partitions } of topics) for (const partition of partitions) all.push(partition);
  return all;
}

export function ascending(ids: Iterable<number>): number[] {
  return [...ids].sort((a, b) => a - b);
}

export function isSameOrder(a: Replicas, b: Replicas): boolean {
  return a.length === b.length && a.every((id, i) => id === b[i]);
}

/** Returns the brokers of `a` that are not in `b`. */
export function without(a: Replicas, b: Replicas): number[] {
  return a.filter((id) => !b.includes(id));
}

/** Adds `amount` to the count that the map has for `key`. */
export function add<Key>(counts: Map<Key, number>, key: Key, amount = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + amount);
}

/** Returns the topic of a partition's name. */
export function topicOf(name: string): string {
  return name.slice(0, name.lastIndexOf('-'));
}

/**
 * The most bytes of partitions that each broker may have. The key `null` gives the capacity of all brokers
 * that are not listed.
 */
export type Capacities = ReadonlyMap<number | null, number>;
