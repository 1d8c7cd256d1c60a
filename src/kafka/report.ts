import { SharedShards, type WorstPair } from '../../placement/model/index.ts';
import { resolveBrokers, type BrokerOptions, type Brokers } from './brokers.ts';
import { brokersToStart, inputNotes } from './input-check.ts';
import { measureBalance, spreadOf, type BrokerLevels, type Levels, type TopicLevels } from './levels.ts';
import { add, nameOf, partitionsOf, type Listing, type Loads, type Note, type Partition } from './model.ts';
import { checkLoads, measureLoad, type Measured } from './plan/load.ts';
import { noteOn } from './words.ts';
import { computeRackLosses, computeRackTrade, type RackFigures, type RackOptions } from './racks.ts';

export interface TopicReport extends TopicLevels {
  /** The spread of the partitions that the brokers lead at this moment; `null` if the listing does not tell. */
  readonly leadingNowSpread: number | null;
}

export interface BrokerReport extends BrokerLevels {
  /**
   * The load of the partitions that prefer this broker as their leader. `loadNow` is the load of those that
   * it leads now. Both are absent without loads.
   */
  readonly load?: number;
  readonly loadNow?: number | null;
}

/** How balanced a cluster is, and what else in its listing needs attention. */
export interface Report extends Levels, RackFigures {
  readonly topics: readonly TopicReport[];
  readonly brokers: readonly BrokerReport[];
  /** The load of the busiest preferred leader divided by its bound. It is absent if no loads were given. */
  readonly loadRatio?: number;
  /** The two brokers that share the most partitions. It is absent if no partition has two replicas. */
  readonly worstPair?: WorstPair<number>;
  readonly notes: readonly Note[];
  /** The evidence that a broker is not live, as a phrase for messages. */
  readonly whyNotLive: string;
}

/**
 * Measures the balance of a listing, for `kafka levels`.
 * @throws EvenkeelError `invalid_argument`
 */
export function reportOn(listing: Listing, options: BrokerOptions & Measured & RackOptions): Report {
  const { sizes, loads } = options;
  const brokers = resolveBrokers(listing, options);
  const partitions = partitionsOf(listing.topics);
  if (loads !== undefined) checkLoads(partitions, loads);
  const levels = measureBalance(partitions, brokers, { sizes });
  const load = measureLoad(partitions, brokers.targets, options);
  const loadNow = loads === undefined ? null : sumByLeader(partitions, loads);
  const spreads = new Map(
    listing.topics.map(({ name, partitions: own }) => {
      const counts = sumByLeader(own);
      return [name, counts && spreadOf(counts, brokers.targets)];
    }),
  );
  const worstPair = findWorstPair(partitions);
  const worstOf = ({ leaderSpread, leadingNowSpread }: TopicReport): number =>
    Math.max(leaderSpread, leadingNowSpread ?? 0);
  const { rackLosses } = computeRackLosses(partitions, { ...options, listing, brokers });
  return {
    ...levels,
    topics: levels.topics
      .map((topic) => ({ ...topic, leadingNowSpread: spreads.get(topic.topic) ?? null }))
      .sort((a, b) => worstOf(b) - worstOf(a)),
    brokers: levels.brokers.map((row) => ({
      ...row,
      ...(load && { load: load.byBroker.get(row.id) ?? 0, loadNow: loadNow && (loadNow.get(row.id) ?? 0) }),
    })),
    ...(worstPair && { worstPair }),
    ...(rackLosses && { rackLosses }),
    // Kafka stores no zone policy. Balanced copies suggest `broker`, which gives up racks for balance.
    ...computeRackTrade(
      partitions,
      { levels, rackLosses },
      { ...options, listing, brokers },
      levels.copySpread <= 1 ? 'broker' : 'zone',
    ),
    ...(load && { loadRatio: load.ratio }),
    notes: [
      ...listing.notes,
      ...noteOn('maybe_partial', 'the listing is not of all topics, only of', partialTopics(listing)),
      ...inputNotes({ ...options, listing, brokers }),
      ...stateNotes(partitions, listing, brokers),
      ...(load?.notes().filter(({ code }) => code !== 'load_uneven') ?? []),
    ],
    whyNotLive: brokers.whyNotLive,
  };
}

/** Finds the two brokers that share the most partitions. */
function findWorstPair(partitions: readonly Partition[]): WorstPair<number> | null {
  const pairs = new SharedShards<number>();
  for (const { replicas } of partitions) pairs.count(replicas, 1);
  return pairs.worst((id) => partitions.filter(({ replicas }) => replicas.includes(id)).length);
}

function partialTopics({ isWhole, topics }: Listing): string[] {
  return isWhole === false ? topics.map(({ name }) => name) : [];
}

/**
 * Returns how many partitions each broker leads now, or their load if loads are given. Returns `null` if the
 * listing shows no leaders.
 */
function sumByLeader(partitions: readonly Partition[], loads?: Loads): Map<number, number> | null {
  const sums = new Map<number, number>();
  for (const partition of partitions) {
    if (partition.state === null) return null;
    const { leader } = partition.state;
    if (leader !== null) add(sums, leader, loads === undefined ? 1 : (loads.get(nameOf(partition)) ?? 0));
  }
  return sums;
}

function stateNotes(partitions: readonly Partition[], listing: Listing, brokers: Brokers): Note[] {
  const offline: Partition[] = [];
  const lagging: string[] = [];
  const unelected: string[] = [];
  for (const partition of partitions) {
    const { replicas, state } = partition;
    if (state === null) continue;
    if (state.leader === null) offline.push(partition);
    else if (state.isr.length < replicas.length) lagging.push(nameOf(partition));
    if (state.leader !== null && state.leader !== replicas[0] && partition.adding === undefined)
      unelected.push(nameOf(partition));
  }
  const of = (some: readonly unknown[]): string => `${some.length} of ${partitions.length} partitions`;
  return [
    ...noteOn(
      'offline',
      `${of(offline)} are offline, and nobody can read or write them. Start ${brokersToStart(offline, listing, brokers)}`,
      offline.map(nameOf),
    ),
    ...noteOn('out_of_sync', `${of(lagging)} have a replica that is out of sync`, lagging),
    ...noteOn(
      'not_elected',
      `${of(unelected)} are not led by their preferred leader. An election fixes that without a copy, once that replica is in sync`,
      unelected,
    ),
  ];
}
