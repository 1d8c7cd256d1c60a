import { worstLoss, type CopyCause } from '../../../placement/model/index.ts';
import { withCordonedRemoved } from '../brokers.ts';
import { measureBalance, type BrokerLevels, type Levels } from '../levels.ts';
import { partitionsOf, type Note, type Partition, type RackPolicy } from '../model.ts';
import type { NeededOnly } from './arrange.ts';
import type { Batch } from './batches.ts';
import { splitCopiesByCause, type Copies } from './causes.ts';
import { afterChange, measureCost, type Change, type Cost } from './change.ts';
import { measureLoad, type KafkaLoad } from './load.ts';
import { collectNotes } from './notes.ts';
import type { Plan } from './plan.ts';
import { growthNotes } from './capacity.ts';
import { computeRackLosses, rackLossNotes, computeRackTrade, type RackFigures } from '../racks.ts';

/** How balanced a cluster is. The topic spreads are those of the worst planned topic. */
export interface Figures extends Pick<Levels, 'leaderSpread' | 'copySpread' | 'leaderSpreadAfterFailure'> {
  readonly topicLeaderSpread: number;
  readonly topicCopySpread: number;
  /** Partitions on fewer racks than they could be on; `null` without racks. */
  readonly rackViolations: number | null;
  /** The bytes on the fullest broker; `null` without sizes. */
  readonly fullestBytes: number | null;
  /** The load of the busiest broker divided by its bound. It is absent if no loads were given. */
  readonly loadRatio?: number;
}

type Load = Pick<BrokerLevels, 'leaders' | 'copies' | 'bytes'> & { readonly load?: number };

export interface BrokerSummary extends Pick<BrokerLevels, 'id' | 'rack' | 'live'> {
  readonly removed: boolean;
  readonly demoted: boolean;
  readonly before: Load;
  readonly after: Load;
  /**
   * The most bytes on the broker's disks during the plan. It is absent without sizes, and for a broker that
   * gets no copy.
   */
  readonly peakBytes?: number;
}

/** The cost and the result of the plan under its zone policy. */
interface Price extends Cost, Pick<Figures, 'rackViolations'> {
  readonly policy: RackPolicy;
  /** The fewest and the most copies that any one broker ends with. */
  readonly fewestCopies: number;
  readonly mostCopies: number;
  /** How many partitions would refuse writes after the loss of the worst rack. */
  readonly withoutWrites: number;
}

/** The figures of a plan. `rackLosses` and `rackTrade` describe the cluster after the plan. */
export interface Summary extends RackFigures {
  readonly rackLossesBefore?: RackFigures['rackLosses'];
  readonly topics: number;
  readonly partitions: number;
  readonly before: Figures;
  readonly after: Figures;
  /** The fullest broker before and after, with any partitions that only its log directories show; `null` without sizes. */
  readonly fullest: Plan['fullest'];
  readonly brokers: readonly BrokerSummary[];
  readonly changes: Cost;
  /** How many of the leader changes serve load alone. It is absent unless loads were given. */
  readonly leaderChangesForLoad?: number;
  readonly causes: Readonly<Record<CopyCause, Copies>>;
  /** The balance that the plan would reach without its optional copies, which shows what those gain. */
  readonly neededOnly: NeededOnly | null;
  /** The optional copies that did not fit the budget, and are left for the next plan. */
  readonly deferred: Copies | null;
  /** A proven minimum: no plan that reaches the same balance needs fewer leader changes or copies. */
  readonly lowerBound: Pick<Cost, 'leaderChanges' | 'copies'>;
  /** Partitions that need only an election. */
  readonly elections: number;
  readonly batches: readonly (Cost & Pick<Batch, 'kind' | 'need'>)[];
  readonly zonePolicy: RackPolicy;
  /** The price of the chosen zone policy, if the racks are uneven. `rackTrade` has an estimate for the other. */
  readonly prices: readonly Price[];
  readonly notes: readonly Note[];
}

/** Computes the figures of a plan, before and after. */
export function summarisePlan(plan: Plan): Summary {
  const { listing, brokers, scope, sizes, changes, deferred } = plan;
  const all = partitionsOf(listing.topics);
  const planned = new Set(scope.topics.map(({ name }) => name));
  const among = [...brokers.targets, ...brokers.removed, ...brokers.demoted];
  const before = measureBalance(all, brokers, { sizes, among });
  const atEnd = partitionsAfter(all, changes);
  const after = measureBalance(atEnd, brokers, { sizes });
  const { rackLosses } = computeRackLosses(atEnd, plan);
  const cost = measureCost(changes, sizes);
  const loadBefore = measureLoad(all, among, plan);
  const loadAfter = loadBefore && measureLoad(atEnd, brokers.targets, plan);
  const carried = (load: KafkaLoad | null, id: number): Pick<Load, 'load'> =>
    load === null ? {} : { load: load.byBroker.get(id) ?? 0 };
  const { rackLosses: rackLossesBefore } = computeRackLosses(all, plan);
  return {
    topics: listing.topics.length,
    partitions: all.length,
    before: computeFigures(before, planned, loadBefore),
    after: computeFigures(after, planned, loadAfter),
    fullest: plan.fullest,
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
    ...(loadAfter && { leaderChangesForLoad: plan.leaderChangesForLoad }),
    causes: splitCopiesByCause(changes, brokers, sizes),
    neededOnly: plan.neededOnly,
    deferred:
      deferred === undefined
        ? null
        : { copies: deferred.copies, bytes: sizes === undefined ? null : deferred.bytes },
    lowerBound: computeLowerBound(plan, before, after),
    elections: plan.elections.length,
    batches: plan.batches.map((batch) => ({
      kind: batch.kind,
      need: batch.need,
      ...measureCost(batch.changes, sizes),
    })),
    zonePolicy: plan.policy,
    prices: plan.hasTrade ? [priceOf(plan, cost, after, rackLosses)] : [],
    ...(rackLossesBefore && { rackLossesBefore }),
    ...(rackLosses && { rackLosses }),
    ...computeRackTrade(atEnd, { levels: after, rackLosses }, plan, plan.policy),
    notes: [
      ...collectNotes(plan, all, after),
      ...rackLossNotes(rackLossesBefore, rackLosses),
      ...growthNotes(plan.disks),
      ...(loadAfter?.notes() ?? []),
    ],
  };
}

function priceOf(plan: Plan, cost: Cost, after: Levels, losses: RackFigures['rackLosses'] = []): Price {
  const copies = after.brokers.filter(({ id }) => plan.brokers.targets.includes(id)).map((row) => row.copies);
  return {
    policy: plan.policy,
    ...cost,
    fewestCopies: Math.min(...copies),
    mostCopies: Math.max(...copies),
    rackViolations: after.rackViolations?.length ?? null,
    withoutWrites: worstLoss(losses),
  };
}

function partitionsAfter(all: readonly Partition[], changes: readonly Change[]): Partition[] {
  // `changes` and `all` are both in the order of the listing, so one pass matches them.
  let next = 0;
  return all.map((each) => (changes[next]?.partition === each ? afterChange(changes[next++]!) : each));
}

function computeFigures(levels: Levels, planned: ReadonlySet<string>, load: KafkaLoad | null): Figures {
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

/**
 * Returns the fewest leader changes and copies that any plan needs: the planner's bound, or a bound from
 * simple counting if that is higher.
 */
function computeLowerBound(plan: Plan, before: Levels, after: Levels): Summary['lowerBound'] {
  const { removed, demoted, targets } = withCordonedRemoved(plan.brokers);
  let leaderChanges = 0;
  let copies = 0;
  for (const [{ replicas }, size] of plan.scope.movable) {
    leaderChanges += Number(removed.has(replicas[0]!) || demoted.has(replicas[0]!));
    copies += Math.max(0, size - replicas.filter((id) => !removed.has(id)).length);
  }
  // Any plan with the same balance must raise each broker to the lowest number of leaders that a broker ends
  // with in that topic.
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
