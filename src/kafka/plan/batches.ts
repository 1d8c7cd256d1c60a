import type { Brokers } from '../brokers.ts';
import { add, nameOf, type Replicas, type Sizes } from '../model.ts';
import { changesLeader, copiesOf, type Change } from './change.ts';

export const DEFAULT_MOVES_PER_BROKER = 10;
/**
 * The default for the bytes that a broker may move in one batch. That takes about a quarter of an hour at the
 * default throttle.
 */
export const DEFAULT_BYTES_PER_BROKER = 50_000_000_000;
/**
 * The most partitions in one batch. Kafka checks an election file in quadratic time, and a KRaft controller
 * takes at most 10,000 records in one request.
 */
const MAX_BATCH_PARTITIONS = 1_000;
/**
 * The most characters that one batch may add to a topic's list of throttled replicas. Kafka takes 32,767 in a setting,
 * and a run may list the next batch before it removes the last.
 */
const MAX_LIST_CHARACTERS = 16_383;

/** The reasons for a batch, in the order in which their batches run. */
const NEEDS = ['repair', 'drain', 'level'] as const;
const KINDS = ['restore', 'reorder', 'copy'] as const;

/** One run of `kafka-reassign-partitions`. A partition is in one batch only. */
export interface Batch {
  /**
   * Why the batch is needed. `repair`: its partitions lack a replica. `drain`: they leave a removed broker.
   * `level`: they move for balance.
   */
  readonly need: (typeof NEEDS)[number];
  /** `reorder` copies nothing. `restore` replaces replicas on brokers that are down. */
  readonly kind: (typeof KINDS)[number];
  readonly changes: readonly Change[];
}

/** The limits on what one batch may ask of a single broker. */
export interface BatchLimits {
  /** The most partitions that a broker receives, sends as their leader, or drops in one batch. */
  readonly maxMovesPerBroker?: number | undefined;
  /**
   * The most bytes that a broker sends and receives in one batch. A partition above this limit still moves,
   * as the only copy of its brokers in that batch.
   */
  readonly maxBytesPerBroker?: number | undefined;
  readonly sizes?: Sizes | undefined;
}

/** Divides changes into batches: first all repairs, then the drains, and then the moves for balance. */
export function divideIntoBatches(
  changes: readonly Change[],
  brokers: Brokers,
  limits: BatchLimits,
): Batch[] {
  const groups = Map.groupBy(changes, (change) => `${needOf(change, brokers)} ${kindOf(change, brokers)}`);
  return NEEDS.flatMap((need) =>
    KINDS.flatMap((kind) => {
      const own = groups.get(`${need} ${kind}`) ?? [];
      const parts = kind === 'reorder' ? packReorders(own) : inPhases(own, need, limits);
      return parts.map((part): Batch => ({ need, kind, changes: part }));
    }),
  );
}

/** Splits a list of partitions into chunks that are small enough for one call to Kafka. */
export function inChunks<Item>(items: readonly Item[]): Item[][] {
  return Array.from({ length: Math.ceil(items.length / MAX_BATCH_PARTITIONS) }, (_, i) =>
    items.slice(i * MAX_BATCH_PARTITIONS, (i + 1) * MAX_BATCH_PARTITIONS),
  );
}

/** A change of order needs no throttle, but the rollback of a dropped replica does. */
function packReorders(changes: readonly Change[]): Change[][] {
  const drops = changes.some(({ partition, to }) => to.length < partition.replicas.length);
  return drops ? packFirstFit([], changes, { maxMovesPerBroker: Infinity }) : inChunks(changes);
}

/** Returns the most characters that the change or its rollback adds to a list of throttled replicas. */
function listCharactersOf({ partition: { partition, replicas }, to }: Change): number {
  const lengthOf = (ids: Replicas): number => ids.map((id) => `${partition}:${id},`).join('').length;
  return Math.max(lengthOf(replicas), lengthOf(to));
}

function needOf({ partition: { replicas, state }, to }: Change, { live, removed }: Brokers): Batch['need'] {
  const isLost = (id: number): boolean =>
    !live.has(id) || (removed.has(id) && state?.isr.includes(id) === false);
  if (to.length > replicas.length || replicas.some(isLost)) return 'repair';
  return replicas.some((id) => removed.has(id)) ? 'drain' : 'level';
}

function kindOf(change: Change, { live }: Brokers): Batch['kind'] {
  if (copiesOf(change) === 0) return 'reorder';
  return change.partition.replicas.every((id) => live.has(id)) ? 'copy' : 'restore';
}

/**
 * Orders the changes by urgency, and packs them into batches. Among repairs, the partitions with the fewest
 * in-sync replicas go first. Changes of the leader go before other changes, so that a plan which is made
 * again half-way chooses the same leaders.
 */
function inPhases(changes: readonly Change[], need: Batch['need'], limits: BatchLimits): Change[][] {
  const phaseOf = (change: Change): number => {
    const { replicas, state } = change.partition;
    return (need === 'repair' ? 2 * (state?.isr ?? replicas).length : 0) + Number(!changesLeader(change));
  };
  const batches: Change[][] = [];
  for (const [, phase] of [...Map.groupBy(changes, phaseOf)].sort(([a], [b]) => a - b)) {
    for (const batch of packFirstFit(batches.pop() ?? [], phase, limits)) batches.push(batch);
  }
  return batches;
}

/** The moves and bytes of one broker, indexed by batch. */
class Usage {
  readonly moves: number[] = [];
  readonly bytes: number[] = [];
  /** The index of the first batch that may still have room for the broker. */
  firstOpen = 0;
}

/**
 * Puts each change into the first batch that has room (first-fit packing). The smallest partitions go first,
 * so those of one batch take about equally long. A batch that is too full for one change is then too full for
 * all later ones.
 * @param begun The changes that are already in the first batch.
 */
function packFirstFit(begun: readonly Change[], changes: readonly Change[], limits: BatchLimits): Change[][] {
  const {
    maxMovesPerBroker = DEFAULT_MOVES_PER_BROKER,
    maxBytesPerBroker = DEFAULT_BYTES_PER_BROKER,
    sizes,
  } = limits;
  const batches: Change[][] = [];
  /** For each batch, the characters in the list of each topic. */
  const lists: Map<string, number>[] = [];
  const usages = new Map<number, Usage>();
  const usageOf = (id: number): Usage => usages.get(id) ?? usages.set(id, new Usage()).get(id)!;
  const fits = (at: number, usage: Usage, bytes: number): boolean => {
    if (at === batches.length) return true;
    if (batches[at]!.length === MAX_BATCH_PARTITIONS || (usage.moves[at] ?? 0) >= maxMovesPerBroker)
      return false;
    const used = usage.bytes[at] ?? 0;
    return used === 0 || bytes === 0 || used + bytes <= maxBytesPerBroker;
  };
  const sized = (change: Change): { change: Change; size: number } => ({
    change,
    size: Math.max(0, sizes?.get(nameOf(change.partition)) ?? 0),
  });
  const queue = [...begun.map(sized), ...changes.map(sized).sort((a, b) => a.size - b.size)];
  queue.forEach(({ change, size }, i) => {
    const shares = splitByBroker(change, size, usageOf);
    const { topic } = change.partition;
    const characters = listCharactersOf(change);
    const overflows = (at: number): boolean =>
      at < lists.length && (lists[at]!.get(topic) ?? 0) + characters > MAX_LIST_CHARACTERS;
    let at = 0;
    if (i >= begun.length) {
      for (const { usage, bytes } of shares) {
        while (!fits(usage.firstOpen, usage, Math.min(bytes, size))) usage.firstOpen++;
        at = Math.max(at, usage.firstOpen);
      }
      while (overflows(at) || shares.some(({ usage, bytes }) => !fits(at, usage, bytes))) at++;
    }
    (batches[at] ??= []).push(change);
    add((lists[at] ??= new Map()), topic, characters);
    for (const { usage, bytes } of shares) {
      usage.moves[at] = (usage.moves[at] ?? 0) + 1;
      usage.bytes[at] = (usage.bytes[at] ?? 0) + bytes;
    }
  });
  return batches;
}

/**
 * Returns the bytes that each involved broker sends or receives for the change. New replicas fetch from the
 * leader, which may be the current or the preferred one when the batch runs, so both are charged.
 */
function splitByBroker(
  change: Change,
  size: number,
  usageOf: (id: number) => Usage,
): { usage: Usage; bytes: number }[] {
  const { replicas, state } = change.partition;
  const sent = size * copiesOf(change);
  const shares = [];
  for (const id of change.to) if (!replicas.includes(id)) shares.push({ usage: usageOf(id), bytes: size });
  for (const id of replicas) {
    if (id === replicas[0] || id === state?.leader) shares.push({ usage: usageOf(id), bytes: sent });
    else if (!change.to.includes(id)) shares.push({ usage: usageOf(id), bytes: 0 });
  }
  return shares;
}
