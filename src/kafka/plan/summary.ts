import { levelsOf, rackCount, type BrokerLevels, type Levels } from '../levels.ts';
import { ascending, nameOf, type Note, type Partition, type RackPolicy } from '../model.ts';
import { brokersText, counted, noteOn } from '../words.ts';
import type { Batch } from './batches.ts';
import { costOf, lacksSize, type Change, type Cost } from './change.ts';
import { loadOf, type KafkaLoad } from './load.ts';
import type { Plan } from './plan.ts';

/** How level a cluster is. The spreads of topics are those of the worst one among the planned. */
export interface Figures extends Pick<Levels, 'leaderSpread' | 'copySpread' | 'leaderSpreadAfterFailure'> {
  readonly topicLeaderSpread: number;
  readonly topicCopySpread: number;
  /** Partitions on fewer racks than they could be on; `null` without racks. */
  readonly rackViolations: number | null;
  /** With loads: that of the busiest broker, divided by its bound. */
  readonly loadRatio?: number;
}

type Load = Pick<BrokerLevels, 'leaders' | 'copies' | 'bytes'> & { readonly load?: number };

export interface BrokerSummary extends Pick<BrokerLevels, 'id' | 'rack' | 'live'> {
  readonly removed: boolean;
  readonly before: Load;
  readonly after: Load;
}

/** What a zone policy costs and gives. */
export interface Price extends Cost, Pick<Figures, 'rackViolations'> {
  readonly policy: RackPolicy;
  /** On one broker. */
  readonly fewestCopies: number;
  readonly mostCopies: number;
}

export interface Summary {
  readonly topics: number;
  readonly partitions: number;
  readonly before: Figures;
  readonly after: Figures;
  readonly brokers: readonly BrokerSummary[];
  readonly changes: Cost;
  /** Proven: no plan that is as level needs fewer. */
  readonly lowerBound: Pick<Cost, 'leaderChanges' | 'copies'>;
  /** Partitions that need only an election. */
  readonly elections: number;
  readonly batches: readonly (Cost & Pick<Batch, 'kind'>)[];
  readonly zonePolicy: RackPolicy;
  /** The chosen policy, and then the other if that was planned too. Empty if there is nothing to trade. */
  readonly prices: readonly Price[];
  readonly notes: readonly Note[];
}

/** Measures a plan. */
export function summaryOf(plan: Plan): Summary {
  const { listing, brokers, scope, sizes, changes, otherPolicy } = plan;
  const all = listing.topics.flatMap(({ partitions }) => partitions);
  const planned = new Set(scope.topics.map(({ name }) => name));
  const before = levelsOf(all, brokers, { sizes, among: [...brokers.targets, ...brokers.removed] });
  const levelsAfter = (made: readonly Change[]): Levels => levelsOf(changed(all, made), brokers, { sizes });
  const after = levelsAfter(changes);
  const priceOf = (policy: RackPolicy, made: readonly Change[], levels: Levels): Price => {
    const copies = levels.brokers.filter(({ id }) => brokers.targets.includes(id)).map((row) => row.copies);
    return {
      policy,
      ...costOf(made, sizes),
      fewestCopies: Math.min(...copies),
      mostCopies: Math.max(...copies),
      rackViolations: levels.rackViolations?.length ?? null,
    };
  };
  const cost = costOf(changes, sizes);
  const loadBefore = loadOf(all, [...brokers.targets, ...brokers.removed], plan);
  const loadAfter = loadBefore && loadOf(changed(all, changes), brokers.targets, plan);
  const carried = (load: KafkaLoad | null, id: number): Pick<Load, 'load'> =>
    load === null ? {} : { load: load.byBroker.get(id) ?? 0 };
  return {
    topics: listing.topics.length,
    partitions: all.length,
    before: figuresOf(before, planned, loadBefore),
    after: figuresOf(after, planned, loadAfter),
    brokers: before.brokers.map(({ id, rack, live, leaders, copies, bytes }) => {
      const end = after.brokers.find((row) => row.id === id) ?? { leaders: 0, copies: 0, bytes: bytes && 0 };
      return {
        id,
        rack,
        live,
        removed: brokers.removed.has(id),
        before: { leaders, copies, bytes, ...carried(loadBefore, id) },
        after: { leaders: end.leaders, copies: end.copies, bytes: end.bytes, ...carried(loadAfter, id) },
      };
    }),
    changes: cost,
    lowerBound: lowerBoundOf(plan, before, after),
    elections: plan.elections.length,
    batches: plan.batches.map((batch) => ({ kind: batch.kind, ...costOf(batch.changes, sizes) })),
    zonePolicy: plan.policy,
    prices: plan.hasTrade
      ? [
          priceOf(plan.policy, changes, after),
          ...(otherPolicy
            ? [priceOf(otherPolicy.policy, otherPolicy.changes, levelsAfter(otherPolicy.changes))]
            : []),
        ]
      : [],
    notes: [
      ...listing.notes,
      ...brokers.notes,
      ...scope.notes,
      ...unlistedNotes(all, plan),
      ...outcomeNotes(plan, after, planned),
      ...(loadAfter?.notes ?? []),
    ],
  };
}

function changed(all: readonly Partition[], changes: readonly Change[]): Partition[] {
  // Both lists are in the order of the listing.
  let next = 0;
  return all.map((each) =>
    changes[next]?.partition === each ? { ...each, replicas: changes[next++]!.to } : each,
  );
}

function figuresOf(levels: Levels, planned: ReadonlySet<string>, load: KafkaLoad | null): Figures {
  const topics = levels.topics.filter(({ topic }) => planned.has(topic));
  return {
    topicLeaderSpread: topics.reduce((most, { leaderSpread }) => Math.max(most, leaderSpread), 0),
    topicCopySpread: topics.reduce((most, { copySpread }) => Math.max(most, copySpread), 0),
    leaderSpread: levels.leaderSpread,
    copySpread: levels.copySpread,
    leaderSpreadAfterFailure: levels.leaderSpreadAfterFailure,
    rackViolations: levels.rackViolations?.length ?? null,
    ...(load && { loadRatio: load.ratio }),
  };
}

/** The planner's proof, or what counting alone proves where that is more. */
function lowerBoundOf(plan: Plan, before: Levels, after: Levels): Summary['lowerBound'] {
  const { removed, targets } = plan.brokers;
  let leaderChanges = 0;
  let copies = 0;
  for (const [{ replicas }, size] of plan.scope.movable) {
    leaderChanges += Number(removed.has(replicas[0]!));
    copies += Math.max(0, size - replicas.filter((id) => !removed.has(id)).length);
  }
  // A plan that is as level gives each broker at least the fewest leaders that any ends with.
  const ends = new Map(after.topics.map((topic) => [topic.topic, topic]));
  let belowFloors = 0;
  for (const { topic, leaders } of before.topics) {
    const end = ends.get(topic)!.leaders;
    const floor = Math.min(...targets.map((id) => end.get(id) ?? 0));
    for (const id of targets) belowFloors += Math.max(0, floor - (leaders.get(id) ?? 0));
  }
  return {
    leaderChanges: Math.max(leaderChanges, belowFloors, plan.leastLeaderChanges),
    copies: Math.max(copies, plan.leastCopies),
  };
}

/** A listing does not show that whole topics are missing from it, but the log directories do. */
function unlistedNotes(all: readonly Partition[], { sizes }: Plan): Note[] {
  if (sizes === undefined) return [];
  const listed = new Set(all.map(nameOf));
  return noteOn(
    'maybe_cut',
    '--log-dirs has partitions that --topics lacks. They stay where they are, even on a removed broker',
    [...sizes.keys()].filter((name) => !listed.has(name)).sort(),
  );
}

function outcomeNotes(
  { brokers, changes, sizes }: Plan,
  after: Levels,
  planned: ReadonlySet<string>,
): Note[] {
  const kept = after.brokers.filter(({ id, copies }) => brokers.removed.has(id) && copies > 0);
  const down = new Set<number>();
  for (const { partition } of changes)
    for (const id of partition.replicas) if (!brokers.live.has(id)) down.add(id);
  const narrower = changes.filter(({ partition: { replicas }, to }) => {
    const racks = rackCount(to, brokers);
    return brokers.racks.size > 0 && racks < to.length && racks < rackCount(replicas, brokers);
  });
  const unsized = changes.filter((each) => lacksSize(each, sizes));
  const uneven = after.topics.filter(({ topic, leaderSpread }) => planned.has(topic) && leaderSpread > 1);
  const names = (list: readonly Change[]): string[] => list.map(({ partition }) => nameOf(partition));
  return [
    ...kept.map(({ id, copies }): Note => ({
      code: 'not_emptied',
      detail: `do not retire ${brokersText([id])} yet: it keeps ${counted(copies, 'replica')} of partitions that this plan leaves alone`,
      names: [String(id)],
    })),
    ...noteOn(
      'broker_down',
      'replicas on brokers that are down are replaced without a throttle, which Kafka cannot set there. A rollback needs these brokers back',
      ascending(down),
    ),
    ...noteOn('fewer_racks', 'these partitions end on fewer racks than they are on now', names(narrower)),
    ...noteOn(
      'uneven',
      'the leaders of these topics stay uneven, because of the partitions or copies that this plan may not change',
      uneven.map(({ topic }) => topic),
    ),
    ...noteOn(
      'sizes_missing',
      'the bytes leave out partitions that --log-dirs does not list',
      names(unsized),
    ),
  ];
}
