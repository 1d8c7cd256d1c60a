// Kafka's throttle settings: two lists of replicas on each topic, and two rates on each broker.
import { ascending, without } from '../../model.ts';
import type { Move } from '../../steps.ts';
import { originIn, type Cluster } from '../polls/cluster.ts';

export const LEADER_LIST = 'leader.replication.throttled.replicas';
export const FOLLOWER_LIST = 'follower.replication.throttled.replicas';
export const LISTS = [LEADER_LIST, FOLLOWER_LIST];
export const LEADER_RATE = 'leader.replication.throttled.rate';
export const FOLLOWER_RATE = 'follower.replication.throttled.rate';
export const RATES = [LEADER_RATE, FOLLOWER_RATE];

/** A broker or a topic, as `kafka-configs` names it. */
export interface Entity {
  readonly type: 'brokers' | 'topics';
  readonly name: string;
}

export interface Setting extends Entity {
  readonly key: string;
}

/** One throttle setting that a run has made, or was about to make. */
export interface Claim extends Setting {
  /**
   * For a broker, each rate that a run has set. For a topic, each `partition:broker` that a run has added to
   * the list.
   */
  readonly values: readonly string[];
  /** The rate that somebody else had set before, and that must be restored. */
  readonly before?: string | undefined;
}

/** An entry of a list of throttled replicas. */
export interface ThrottleEntry {
  readonly topic: string;
  /** The partition's name, such as `orders-3`. */
  readonly partition: string;
  readonly broker: string;
}

/** Reads an entry such as `3:1`. Returns `null` for `*`. */
export function readEntry(topic: string, entry: string): ThrottleEntry | null {
  const [, broker] = entry.split(':');
  return broker === undefined ? null : { topic, partition: partitionOf(topic, entry), broker };
}

/** Returns the name of the partition, such as `orders-3`, for an entry such as `3:1` in the topic's list. */
export function partitionOf(topic: string, entry: string): string {
  return `${topic}-${entry.split(':')[0]}`;
}

export function rateOn(broker: number, key: string): Setting {
  return { type: 'brokers', name: String(broker), key };
}

/**
 * Returns the lists of throttled replicas that `--execute --throttle` sets. The leader list has the old
 * replicas, and the follower list the new ones.
 */
export function listsFor(moves: readonly Move[], cluster: Cluster): Claim[] {
  return [...Map.groupBy(moves, ({ topic }) => topic)].flatMap(([name, own]): Claim[] => {
    const entries = (brokersOf: (move: Move) => readonly number[]): string[] =>
      own.flatMap((move) => brokersOf(move).map((id) => `${move.partition}:${id}`));
    return [
      { type: 'topics', name, key: LEADER_LIST, values: entries((move) => originIn(cluster, move)) },
      { type: 'topics', name, key: FOLLOWER_LIST, values: entries((move) => receiversOf(move, cluster)) },
    ];
  });
}

/** Returns the broker rates that `--execute --throttle` sets for these moves. */
export function ratesFor(moves: readonly Move[], cluster: Cluster): Setting[] {
  const ids = new Set(moves.flatMap((move) => [...originIn(cluster, move), ...move.to]));
  return ascending(ids).flatMap((id) => RATES.map((key) => rateOn(id, key)));
}

export function receiversOf(move: Move, cluster: Cluster): number[] {
  return without(move.to, originIn(cluster, move));
}

/**
 * Returns the value of a throttle setting: `undefined` if it is not set or cannot be seen, and `null` if
 * Kafka hides the value.
 */
export function valueOf({ type, name, key }: Setting, cluster: Cluster): string | null | undefined {
  const settings =
    type === 'topics' ? cluster.topics.get(name)?.throttled : cluster.brokers?.get(Number(name));
  return settings?.get(key);
}

export function entriesOf(list: Setting, cluster: Cluster): string[] {
  return (valueOf(list, cluster) ?? '').split(',').filter((entry) => entry !== '');
}

export function isList({ type }: Entity): boolean {
  return type === 'topics';
}

export function idOf({ type, name, key }: Setting): string {
  return `${type}/${name}/${key}`;
}
