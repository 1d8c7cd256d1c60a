import { EvenkeelError } from '../errors.ts';
import { counted } from '../platform/text/counted.ts';
import { closedText, brokersToPlanOn, type BrokerOptions, type Brokers } from './brokers.ts';
import { checkRacksAreNotLost, inputNotes } from './input-check.ts';
import { measureBalance, type Levels } from './levels.ts';
import {
  MAX_PARTITIONS,
  partitionsOf,
  type Listing,
  type Note,
  type Partition,
  type RackPolicy,
  type Replicas,
  type Sizes,
  type Topic,
} from './model.ts';
import { fixedRows } from './plan/arrange.ts';
import { orderFollowers } from './plan/followers.ts';
import { place } from './plan/planner.ts';
import {
  computeRackLosses,
  rackLossNotes,
  computeRackTrade,
  type RackFigures,
  type RackOptions,
} from './racks.ts';
import { brokersText, invalid } from './words.ts';

/**
 * The placeholder for a new topic that has no name yet. Kafka allows no parentheses, so no real topic has
 * this name.
 */
const UNNAMED = '(new)';
/**
 * Topics that must not grow. Kafka locates groups and transactions by hashing over the partition count of
 * these topics.
 */
const INTERNAL_TOPICS = ['__consumer_offsets', '__transaction_state', '__share_group_state'];

export interface AssignOptions extends BrokerOptions, RackOptions {
  /** The topic's name. If the listing already has this topic, partitions are added to it. */
  readonly topic?: string | undefined;
  /** The total number of partitions, including those that the topic already has. */
  readonly partitions: number;
  /** The number of replicas for a new topic. An existing topic keeps its replication factor. */
  readonly replicationFactor?: number | undefined;
  /** Default: `zone`. */
  readonly zonePolicy?: RackPolicy | undefined;
  /**
   * The sizes of partitions. They do not affect the placement, and serve only for a note on partitions
   * without a size.
   */
  readonly sizes?: Sizes | undefined;
}

/** The leaders and copies of one broker once the new partitions exist. */
export interface AssignedBroker {
  readonly id: number;
  readonly rack: string | null;
  /** `leaders` and `copies` count the partitions of this topic only. */
  readonly leaders: number;
  readonly copies: number;
  /** `allLeaders` and `allCopies` count the partitions of all topics. */
  readonly allLeaders: number;
  readonly allCopies: number;
}

/**
 * Where the partitions of a new or grown topic go. `rackLosses` describes this topic, and `rackTrade` the
 * whole cluster.
 */
export interface NewTopic extends RackFigures {
  /** The value of `kafka-topics --replica-assignment`: `1:2:3,2:3:1`. It includes the partitions that exist. */
  readonly replicaAssignment: string;
  /** The same assignment as `replicaAssignment`, with one list of replicas for each partition. */
  readonly replicas: readonly Replicas[];
  /** How many of the partitions exist already. */
  readonly existing: number;
  readonly brokers: readonly AssignedBroker[];
  readonly notes: readonly Note[];
}

/**
 * Places new partitions so that their topic is balanced on its own. The remainder goes to the brokers with
 * the fewest partitions. No existing partition moves.
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`
 */
export function assignTopic(listing: Listing, options: AssignOptions): NewTopic {
  const { topic = UNNAMED, partitions, zonePolicy = 'zone' } = options;
  if (partitions > MAX_PARTITIONS)
    throw new EvenkeelError('limit_exceeded', `a topic may have at most ${MAX_PARTITIONS} partitions`);
  const brokers = brokersToPlanOn(listing, options);
  const found = listing.topics.find(({ name }) => name === topic);
  const factor = found === undefined ? options.replicationFactor : factorToGrow(found, options);
  if (factor === undefined)
    throw invalid(`there is no topic ${topic} to grow: give --replication-factor to create it`);
  checkFactor(factor, brokers);
  const minInsyncReplicas = options.minInsyncReplicas ?? commonMinimum(listing);
  const old = found?.partitions ?? [];
  const existing = partitionsOf(listing.topics);
  const fresh = Array.from({ length: partitions - old.length }, () => ({
    group: found?.name ?? 'new',
    factor,
    replicas: [],
  }));
  const placed = place([...fresh, ...fixedRows(existing, brokers, new Set([topic]))], brokers, zonePolicy);
  const lists = placed.replicas.slice(0, fresh.length).map((list) => [...list]);
  checkRacksAreNotLost(
    lists.map((to) => ({ from: [], to })),
    brokers,
  );
  orderFollowers(
    lists,
    existing.map((partition) => partition.replicas),
  );
  const added = lists.map((replicas, i): Partition => ({
    topic,
    partition: old.length + i,
    replicas,
    state: null,
  }));
  const own = old.concat(added);
  const all = existing.concat(added);
  const levels = measureBalance(all, brokers);
  const cluster = { listing, brokers, minInsyncReplicas };
  const { rackLosses } = computeRackLosses(own, cluster);
  const minimum = found?.minInSync ?? minInsyncReplicas ?? 1;
  return {
    replicaAssignment: own.map(({ replicas }) => replicas.join(':')).join(','),
    replicas: own.map(({ replicas }) => replicas),
    existing: old.length,
    brokers: brokersAfter(levels, topic),
    ...(rackLosses && { rackLosses }),
    ...computeRackTrade(all, { levels, ...computeRackLosses(all, cluster) }, cluster, zonePolicy),
    notes: [
      ...listing.notes.filter(({ code }) => code === 'in_flight' || code === 'remote_ignored'),
      ...inputNotes({ ...cluster, sizes: options.sizes }),
      // A topic without a spare replica stops when any of its brokers fails, so a note on racks would not
      // help.
      ...(factor > minimum ? rackLossNotes(computeRackLosses(old, cluster).rackLosses, rackLosses) : []),
      ...belowMinimumNotes(factor, minimum),
      ...(existing.length === 0 ? [] : unevenNotes(levels, topic, brokers, zonePolicy)),
      ...(found === undefined ? [] : [keysMove(found, partitions)]),
    ],
  };
}

function factorToGrow(
  { name, partitions: old, leftAlone }: Topic,
  { partitions, replicationFactor }: AssignOptions,
): number {
  const factor = old[0]!.replicas.length;
  if (INTERNAL_TOPICS.includes(name))
    throw invalid(`${name} must not grow: Kafka would no longer find the state that it has stored there`);
  if (leftAlone !== null) throw invalid(`${name} ${leftAlone}, so let Kafka place its partitions`);
  const moving = old.filter(({ adding }) => adding !== undefined);
  if (moving.length > 0)
    throw invalid(
      `${name} cannot grow while ${counted(moving.length, 'partition')} of it ${moving.length === 1 ? 'is' : 'are'} being reassigned. Wait until kafka-reassign-partitions --list shows none of them`,
    );
  if (partitions <= old.length)
    throw invalid(
      `${name} exists, and has ${counted(old.length, 'partition')}. To grow it, give --partitions a larger total`,
    );
  const repair = `evenkeel kafka plan --include ${name} --replication-factor ${replicationFactor ?? factor}`;
  if (old.some(({ replicas }) => replicas.length !== factor))
    throw invalid(
      `the partitions of ${name} differ in their number of replicas. Fix that first, with ${repair}`,
    );
  if (replicationFactor !== undefined && replicationFactor !== factor)
    throw invalid(
      `${name} has ${counted(factor, 'replica')}, and so must its new partitions. To change that, use ${repair}`,
    );
  return factor;
}

function checkFactor(factor: number, { targets, closed, down }: Brokers): void {
  const healthy = targets.length - closed.size;
  if (factor <= healthy) return;
  const but = closed.size === 0 ? '' : `, not counting ${closedText([...closed.keys()], closed)}`;
  throw invalid(
    `${factor} replicas do not fit on ${counted(healthy, 'live broker')}${but}${down.length === 0 ? '' : `: start ${brokersText(down)}`}`,
  );
}

/**
 * Guesses the brokers' default `min.insync.replicas`. That default shows in every topic, so the most frequent
 * value is likely it.
 */
function commonMinimum({ topics }: Listing): number | undefined {
  const groups = Map.groupBy(topics, ({ minInSync }) => minInSync);
  return groups.has(null)
    ? undefined
    : ([...groups].sort(([, a], [, b]) => b.length - a.length)[0]?.[0] ?? undefined);
}

function brokersAfter({ topics, brokers }: Levels, topic: string): AssignedBroker[] {
  const own = topics.find((row) => row.topic === topic)!;
  return brokers.map(({ id, rack, leaders, copies }) => ({
    id,
    rack,
    leaders: own.leaders.get(id) ?? 0,
    copies: own.copies.get(id) ?? 0,
    allLeaders: leaders,
    allCopies: copies,
  }));
}

/**
 * Returns a note if the brokers stay unbalanced after the new partitions. Copies are compared within each
 * rack, unless the policy balances them across racks too.
 */
function unevenNotes(levels: Levels, topic: string, { targets, racks }: Brokers, policy: RackPolicy): Note[] {
  const rows = brokersAfter(levels, topic).filter(({ id }) => targets.includes(id));
  const isAcross = policy === 'broker' && levels.rackViolations?.length !== 0;
  const peers = [...Map.groupBy(rows, ({ id }) => (isAcross ? null : racks.get(id))).values()];
  const differ = (among: readonly AssignedBroker[], key: Exclude<keyof AssignedBroker, 'rack'>): boolean =>
    Math.max(...among.map((row) => row[key])) - Math.min(...among.map((row) => row[key])) > 1;
  const isUneven =
    differ(rows, 'leaders') ||
    differ(rows, 'allLeaders') ||
    peers.some((own) => differ(own, 'copies') || differ(own, 'allCopies'));
  const detail =
    'new partitions alone cannot balance these brokers. evenkeel kafka plan shows what moving the others would gain';
  return isUneven ? [{ code: 'uneven', detail, names: [] }] : [];
}

function belowMinimumNotes(factor: number, minimum = 1): Note[] {
  const detail = `the topic has ${counted(factor, 'replica')}, fewer than a min.insync.replicas of ${minimum}, so Kafka may refuse all writes with acks=all`;
  return factor < minimum ? [{ code: 'below_min_isr', detail, names: [] }] : [];
}

function keysMove({ name, partitions: old }: Topic, partitions: number): Note {
  const detail = `with ${partitions} partitions in place of ${old.length}, many keys of ${name} move to another partition. Their old records stay, so consumers may see a key out of order. Kafka cannot remove partitions again`;
  return { code: 'keys_move', detail, names: [name] };
}
