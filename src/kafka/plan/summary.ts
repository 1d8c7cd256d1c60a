import { raisedLosses, worstLoss, type ZoneRisk } from '../../../placement/model/index.ts';
import type { CopyCause } from '../../../placement/model/index.ts';
import { levelsOf, type BrokerLevels, type Levels } from '../levels.ts';
import type { Note, Partition, RackPolicy } from '../model.ts';
import type { NeededOnly } from './arrange.ts';
import type { Batch } from './batches.ts';
import { causesOf, type Copies } from './causes.ts';
import { afterChange, costOf, type Change, type Cost } from './change.ts';
import { loadOf, type KafkaLoad } from './load.ts';
import { notesOf } from './notes.ts';
import type { Plan } from './plan.ts';
import { growthNotes } from './capacity.ts';
import { rackLossesOf, rackLossNotes, rackTradeOf, type RackFigures } from '../racks.ts';

/** How level a cluster is. The spreads of topics are those of the worst one among the planned. */
export interface Figures extends Pick<Levels, 'leaderSpread' | 'copySpread' | 'leaderSpreadAfterFailure'> {
  readonly topicLeaderSpread: number;
  readonly topicCopySpread: number;
  /** Partitions on fewer racks than they could be on; `null` without racks. */
  readonly rackViolations: number | null;
  /** The bytes on the fullest broker; `null` without sizes. */
  readonly fullestBytes: number | null;
  /** With loads: that of the busiest broker, divided by its bound. */
  readonly loadRatio?: number;
}

type Load = Pick<BrokerLevels, 'leaders' | 'copies' | 'bytes'> & { readonly load?: number };

export interface BrokerSummary extends Pick<BrokerLevels, 'id' | 'rack' | 'live'> {
  readonly removed: boolean;
  readonly demoted: boolean;
  readonly before: Load;
  readonly after: Load;
  /** With sizes, if it gets a copy: the most bytes on its disks while it does. */
  readonly peakBytes?: number;
}

/** What a zone policy costs and gives. */
export interface Price extends Cost, Pick<Figures, 'rackViolations'> {
  readonly policy: RackPolicy;
  /** On one broker. */
  readonly fewestCopies: number;
  readonly mostCopies: number;
  /** The partitions whose writes the loss of the worst rack would stop. */
  readonly withoutWrites: number;
  /** Of the other policy: the worst of the racks whose loss would stop more partitions than under the chosen one. */
  readonly rackRisk?: ZoneRisk;
}

/** The figures of racks are those after the plan. */
export interface Summary extends RackFigures {
  readonly rackLossesBefore?: RackFigures['rackLosses'];
  readonly topics: number;
  readonly partitions: number;
  readonly before: Figures;
  readonly after: Figures;
  readonly brokers: readonly BrokerSummary[];
  readonly changes: Cost;
  readonly causes: Readonly<Record<CopyCause, Copies>>;
  /** What the optional copies buy: the end without them. */
  readonly neededOnly: NeededOnly | null;
  /** What the budget leaves for the next plan. */
  readonly deferred: Copies | null;
  /** Proven: no plan that is as level needs fewer. */
  readonly lowerBound: Pick<Cost, 'leaderChanges' | 'copies'>;
  /** Partitions that need only an election. */
  readonly elections: number;
  readonly batches: readonly (Cost & Pick<Batch, 'kind' | 'need'>)[];
  readonly zonePolicy: RackPolicy;
  /** The chosen policy, and then the other if that was planned too. Empty if there is nothing to trade. */
  readonly prices: readonly Price[];
  readonly notes: readonly Note[];
}

/** Measures a plan. */
export function summaryOf(plan: Plan): Summary {
  const { listing, brokers, scope, sizes, changes, otherPolicy, deferred } = plan;
  const all = listing.topics.flatMap(({ partitions }) => partitions);
  const planned = new Set(scope.topics.map(({ name }) => name));
  const among = [...brokers.targets, ...brokers.removed, ...brokers.demoted];
  const before = levelsOf(all, brokers, { sizes, among });
  const atEnd = changed(all, changes);
  const after = levelsOf(atEnd, brokers, { sizes });
  const { rackLosses } = rackLossesOf(atEnd, plan);
  const priceOf = (policy: RackPolicy, cost: Cost, end: readonly Partition[]): Price => {
    const losses = rackLossesOf(end, plan).rackLosses ?? [];
    const [rackRisk] = raisedLosses(rackLosses ?? [], losses);
    const levels = end === atEnd ? after : levelsOf(end, brokers, { sizes });
    const copies = levels.brokers.filter(({ id }) => brokers.targets.includes(id)).map((row) => row.copies);
    return {
      policy,
      ...cost,
      fewestCopies: Math.min(...copies),
      mostCopies: Math.max(...copies),
      rackViolations: levels.rackViolations?.length ?? null,
      withoutWrites: worstLoss(losses),
      ...(rackRisk && { rackRisk }),
    };
  };
  const cost = costOf(changes, sizes);
  const loadBefore = loadOf(all, among, plan);
  const loadAfter = loadBefore && loadOf(atEnd, brokers.targets, plan);
  const carried = (load: KafkaLoad | null, id: number): Pick<Load, 'load'> =>
    load === null ? {} : { load: load.byBroker.get(id) ?? 0 };
  const { rackLosses: rackLossesBefore } = rackLossesOf(all, plan);
  const figuresBefore = figuresOf(before, planned, loadBefore);
  return {
    topics: listing.topics.length,
    partitions: all.length,
    before: figuresBefore,
    after: figuresOf(after, planned, loadAfter),
    brokers: before.brokers.map(({ id, rack, live, leaders, copies, bytes }) => {
      const end = after.brokers.find((row) => row.id === id) ?? { leaders: 0, copies: 0, bytes: bytes && 0 };
      const disk = plan.disks.find((use) => use.id === id);
      return {
        id,
        rack,
        live,
        removed: brokers.removed.has(id),
        demoted: brokers.demoted.has(id),
        before: { leaders, copies, bytes, ...carried(loadBefore, id) },
        after: { leaders: end.leaders, copies: end.copies, bytes: end.bytes, ...carried(loadAfter, id) },
        ...(disk && { peakBytes: disk.peak }),
      };
    }),
    changes: cost,
    causes: causesOf(changes, brokers, sizes),
    neededOnly: plan.neededOnly,
    deferred:
      deferred === undefined
        ? null
        : { copies: deferred.copies, bytes: sizes === undefined ? null : deferred.bytes },
    lowerBound: lowerBoundOf(plan, before, after),
    elections: plan.elections.length,
    batches: plan.batches.map((batch) => ({
      kind: batch.kind,
      need: batch.need,
      ...costOf(batch.changes, sizes),
    })),
    zonePolicy: plan.policy,
    prices: plan.hasTrade
      ? [
          priceOf(plan.policy, cost, atEnd),
          ...(otherPolicy
            ? [
                priceOf(
                  otherPolicy.policy,
                  costOf(otherPolicy.changes, sizes),
                  changed(all, otherPolicy.changes),
                ),
              ]
            : []),
        ]
      : [],
    ...(rackLossesBefore && { rackLossesBefore }),
    ...(rackLosses && { rackLosses }),
    ...rackTradeOf(atEnd, after, plan, plan.policy),
    notes: [
      ...notesOf(plan, all, after),
      ...rackLossNotes(rackLossesBefore, rackLosses),
      ...growthNotes(plan.disks, figuresBefore.fullestBytes ?? 0),
      ...(loadAfter?.notes ?? []),
    ],
  };
}

function changed(all: readonly Partition[], changes: readonly Change[]): Partition[] {
  // Both lists are in the order of the listing.
  let next = 0;
  return all.map((each) => (changes[next]?.partition === each ? afterChange(changes[next++]!) : each));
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
    fullestBytes: levels.brokers.reduce<number | null>(
      (most, { bytes }) => (bytes === null ? most : Math.max(most ?? 0, bytes)),
      null,
    ),
    ...(load && { loadRatio: load.ratio }),
  };
}

/** The planner's proof, or what counting alone proves where that is more. */
function lowerBoundOf(plan: Plan, before: Levels, after: Levels): Summary['lowerBound'] {
  const { removed, demoted, targets } = plan.brokers;
  let leaderChanges = 0;
  let copies = 0;
  for (const [{ replicas }, size] of plan.scope.movable) {
    leaderChanges += Number(removed.has(replicas[0]!) || demoted.has(replicas[0]!));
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
