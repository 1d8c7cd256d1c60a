/** The brokers that have a copy of a partition, in Kafka's order: the first is the preferred leader. */
export type Replicas = readonly number[];

/** A partition as one of Kafka's tools lists it. */
export interface Partition {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: Replicas;
  /** `null` if the format does not tell, as in reassignment JSON. An offline partition has no leader. */
  readonly state: { readonly leader: number | null; readonly isr: readonly number[] } | null;
  /** While it is being reassigned to `replicas`: the new ones among them. Its `state` is that of today. */
  readonly adding?: Replicas;
}

export interface Topic {
  readonly name: string;
  /** Its `TopicId`, if the listing shows that. A topic that is created again gets another. */
  readonly id: string | null;
  /** By number, without gaps. */
  readonly partitions: readonly Partition[];
  /** Why no plan may touch it, such as `has observers`; else `null`. */
  readonly leftAlone: string | null;
  /** Its `min.insync.replicas`, if the listing shows that. */
  readonly minInSync: number | null;
  /** By name of the setting: its lists of throttled replicas, such as `0:1,0:2` or `*`. */
  readonly throttled: ReadonlyMap<string, string>;
}

/** Something that the operator should know. The code is stable, and `names` is whole where `detail` is cut. */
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
    | 'throttle_left';
  readonly detail: string;
  /** The topics, partitions or brokers that it is about. */
  readonly names: readonly string[];
}

/** The topics of a cluster, by name. */
export interface Listing {
  readonly topics: readonly Topic[];
  /** The live brokers, if the format lists them too. */
  readonly liveBrokers: readonly number[] | null;
  /** The brokers that have an offline replica, if the format shows that. */
  readonly withOfflineReplicas?: readonly number[];
  /** By `nameOf` an offline partition: its `Elr`, or else its `LastKnownElr`. Kafka 4 may leave the `Isr` of such a partition empty. */
  readonly eligibleLeaders?: ReadonlyMap<string, Replicas>;
  /** Whether the tool was asked about all topics, if the text shows that. */
  readonly isWhole?: boolean;
  readonly notes: readonly Note[];
}

/** By broker: its rack, or `null` if it has none. */
export type Racks = ReadonlyMap<number, string | null>;

/** By `nameOf` a partition: its bytes. */
export type Sizes = ReadonlyMap<string, number>;

/** By `nameOf` a partition: its traffic, as a rate in any unit. */
export type Loads = ReadonlyMap<string, number>;

/** `zone` keeps the replicas of a partition on different racks. `broker` gives racks up for even copies. */
export const RACK_POLICIES = ['zone', 'broker'] as const;
export type RackPolicy = (typeof RACK_POLICIES)[number];

export const TOPIC_NAME = /^(?!\.\.?$)[\w.-]{1,249}$/;
/** The most partitions of one topic. */
export const MAX_PARTITIONS = 100_000;
/** Broker ids are Java's `int`. */
export const MAX_BROKER_ID = 2 ** 31 - 1;

/** Returns Kafka's name of a partition, `orders-3`. */
export function nameOf({ topic, partition }: Pick<Partition, 'topic' | 'partition'>): string {
  return `${topic}-${partition}`;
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

/** Adds to a count of a map. */
export function add<Key>(counts: Map<Key, number>, key: Key, amount = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + amount);
}

/** Groups items by a key, in the order in which the keys first occur. */
export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}
