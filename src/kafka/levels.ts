import { compareStrings } from '../../placement/model/index.ts';
import type { Brokers } from './brokers.ts';
import { Failover } from './failover.ts';
import { add, ascending, nameOf, type Partition, type Replicas, type Sizes } from './model.ts';

/**
 * How balanced one topic is. Leaders are the preferred leaders, and a spread is the highest count on a broker
 * minus the lowest.
 */
export interface TopicLevels {
  readonly topic: string;
  readonly partitions: number;
  readonly leaderSpread: number;
  readonly copySpread: number;
  readonly rackViolations: number;
  /** The topic's leaders and copies on each broker. A broker without any is left out. */
  readonly leaders: ReadonlyMap<number, number>;
  readonly copies: ReadonlyMap<number, number>;
}

export interface BrokerLevels {
  readonly id: number;
  readonly rack: string | null;
  readonly live: boolean;
  readonly leaders: number;
  /** How many partitions the broker leads at this moment, or `null` if the listing does not show leaders. */
  readonly leadingNow: number | null;
  readonly copies: number;
  /** The bytes of the broker's replicas, or `null` if no sizes were given. */
  readonly bytes: number | null;
}

/** A partition on fewer racks than it could be on. */
export interface RackViolation extends Pick<Partition, 'topic' | 'partition' | 'replicas'> {
  readonly racks: number;
  readonly possible: number;
}

export interface Levels {
  /** The topics, with the most unbalanced first. */
  readonly topics: readonly TopicLevels[];
  /** The brokers, sorted by id. */
  readonly brokers: readonly BrokerLevels[];
  /** The partitions on too few racks, or `null` if the cluster has no racks. */
  readonly rackViolations: readonly RackViolation[] | null;
  readonly leaderSpread: number;
  readonly copySpread: number;
  /** The largest spread of leaders that the failure of any one broker would leave. */
  readonly leaderSpreadAfterFailure: number;
}

/**
 * Counts leaders and copies by topic and by broker, and computes their spreads.
 * @param among The brokers that the spreads compare. Default: the targets.
 */
export function measureBalance(
  partitions: readonly Partition[],
  brokers: Brokers,
  { sizes, among = brokers.targets }: { sizes?: Sizes | undefined; among?: readonly number[] } = {},
): Levels {
  const violations = findRackViolations(partitions, brokers);
  const violationsByTopic = Map.groupBy(violations ?? [], ({ topic }) => topic);
  const total = countByBroker([]);
  const topics = [...Map.groupBy(partitions, ({ topic }) => topic)].map(([topic, own]): TopicLevels => {
    const { leaders, copies } = countByBroker(own);
    leaders.forEach((count, id) => add(total.leaders, id, count));
    copies.forEach((count, id) => add(total.copies, id, count));
    return {
      topic,
      partitions: own.length,
      leaderSpread: spreadOf(leaders, among),
      copySpread: spreadOf(copies, among),
      rackViolations: violationsByTopic.get(topic)?.length ?? 0,
      leaders,
      copies,
    };
  });
  const { leaders, copies } = total;
  const leadingNow = new Map<number | null, number>();
  const bytes = new Map<number, number>();
  const failover = new Failover();
  for (const partition of partitions) {
    failover.count(partition.replicas);
    if (partition.state !== null) add(leadingNow, partition.state.leader);
    const size = sizes?.get(nameOf(partition));
    if (size !== undefined) for (const id of partition.replicas) add(bytes, id, size);
  }
  return {
    topics: topics.sort(worstFirst),
    brokers: ascending(new Set([...brokers.live, ...copies.keys()])).map((id) => ({
      id,
      rack: brokers.racks.get(id) ?? null,
      live: brokers.live.has(id),
      leaders: leaders.get(id) ?? 0,
      leadingNow: leadingNow.size === 0 ? null : (leadingNow.get(id) ?? 0),
      copies: copies.get(id) ?? 0,
      bytes: sizes === undefined ? null : (bytes.get(id) ?? 0),
    })),
    rackViolations: violations,
    leaderSpread: spreadOf(leaders, among),
    copySpread: spreadOf(copies, among),
    leaderSpreadAfterFailure: spreadAfterFailure(failover, among),
  };
}

/** Counts the distinct racks of these replicas. A broker with an unknown rack counts as a rack of its own. */
export function rackCount(replicas: Replicas, { racks }: Brokers): number {
  const names = replicas.map((id) => racks.get(id) ?? id);
  return names.reduce<number>((count, name, i) => count + Number(names.indexOf(name) === i), 0);
}

function findRackViolations(partitions: readonly Partition[], brokers: Brokers): RackViolation[] | null {
  if (brokers.racks.size === 0) return null;
  const all = rackCount(brokers.targets, brokers);
  const violations: RackViolation[] = [];
  for (const { topic, partition, replicas } of partitions) {
    const racks = rackCount(replicas, brokers);
    const possible = Math.min(all, replicas.length);
    if (racks < possible) violations.push({ topic, partition, replicas, racks, possible });
  }
  return violations;
}

function countByBroker(partitions: readonly Partition[]): Record<'leaders' | 'copies', Map<number, number>> {
  const leaders = new Map<number, number>();
  const copies = new Map<number, number>();
  for (const { replicas } of partitions) {
    add(leaders, replicas[0]!);
    for (const id of replicas) add(copies, id);
  }
  return { leaders, copies };
}

export function spreadOf(counts: ReadonlyMap<number, number>, among: readonly number[]): number {
  const all = among.map((id) => counts.get(id) ?? 0);
  return all.length === 0 ? 0 : Math.max(...all) - Math.min(...all);
}

function spreadAfterFailure(failover: Failover, among: readonly number[]): number {
  return among.reduce((worst, failed) => {
    const others = among.filter((id) => id !== failed);
    return Math.max(worst, spreadOf(failover.leadersWithout(failed), others));
  }, 0);
}

function worstFirst(a: TopicLevels, b: TopicLevels): number {
  return (
    b.leaderSpread - a.leaderSpread ||
    b.rackViolations - a.rackViolations ||
    b.copySpread - a.copySpread ||
    compareStrings(a.topic, b.topic)
  );
}
