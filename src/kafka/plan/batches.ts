import type { Brokers } from '../brokers.ts';
import { add, groupBy, nameOf, type Sizes } from '../model.ts';
import { changesLeader, copiesOf, dropped, gained, type Change } from './change.ts';

export const DEFAULT_MOVES_PER_BROKER = 10;
/** About a quarter of an hour at the default throttle. */
export const DEFAULT_BYTES_PER_BROKER = 50_000_000_000;
/** Kafka checks an election file in quadratic time, and a KRaft controller takes 10,000 records in one request. */
const MAX_BATCH_PARTITIONS = 1_000;

/** In the order in which they run. */
const NEEDS = ['repair', 'drain', 'level'] as const;
const KINDS = ['restore', 'reorder', 'copy'] as const;

/** One run of `kafka-reassign-partitions`. A partition is in one batch only. */
export interface Batch {
  /** `repair`: its partitions lack a replica. `drain`: they leave a removed broker. `level`: all others. */
  readonly need: (typeof NEEDS)[number];
  /** `reorder` copies nothing. `restore` replaces replicas on brokers that are down. */
  readonly kind: (typeof KINDS)[number];
  readonly changes: readonly Change[];
}

/** What one batch with copies may ask of a broker. */
export interface BatchLimits {
  /** The most partitions that it receives, sends as their leader, or drops. */
  readonly maxMovesPerBroker?: number | undefined;
  /** The most bytes that it sends and receives together. A larger partition is the only one with bytes for its brokers. */
  readonly maxBytesPerBroker?: number | undefined;
  readonly sizes?: Sizes | undefined;
}

/** Divides changes into batches: all repairs first, then the drains, and then the levelling. */
export function batchesOf(changes: readonly Change[], brokers: Brokers, limits: BatchLimits): Batch[] {
  const groups = groupBy(changes, (change) => `${needOf(change, brokers)} ${kindOf(change, brokers)}`);
  return NEEDS.flatMap((need) =>
    KINDS.flatMap((kind) => {
      const own = groups.get(`${need} ${kind}`) ?? [];
      const parts = kind === 'reorder' ? inChunks(own) : inPhases(own, need, limits);
      return parts.map((part): Batch => ({ need, kind, changes: part }));
    }),
  );
}

/** Divides partitions into as many as one call to Kafka should name. */
export function inChunks<Item>(items: readonly Item[]): Item[][] {
  return Array.from({ length: Math.ceil(items.length / MAX_BATCH_PARTITIONS) }, (_, i) =>
    items.slice(i * MAX_BATCH_PARTITIONS, (i + 1) * MAX_BATCH_PARTITIONS),
  );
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
 * Among repairs, the partitions with the fewest replicas in sync go first. Otherwise changes of the leader do: a new
 * follower would offer other leaders to a plan that is made half-way.
 */
function inPhases(changes: readonly Change[], need: Batch['need'], limits: BatchLimits): Change[][] {
  const phaseOf = (change: Change): number => {
    const { replicas, state } = change.partition;
    return (need === 'repair' ? 2 * (state?.isr ?? replicas).length : 0) + Number(!changesLeader(change));
  };
  const batches: Change[][] = [];
  for (const [, phase] of [...groupBy(changes, phaseOf)].sort(([a], [b]) => a - b)) {
    for (const batch of packed(batches.pop() ?? [], phase, limits)) batches.push(batch);
  }
  return batches;
}

/**
 * Puts each change into the first batch that has room. The smallest go first, so the partitions of a batch take about
 * equally long, and a batch that is too full for one is too full for all later ones.
 * @param begun the changes that the first batch has already
 */
function packed(begun: readonly Change[], changes: readonly Change[], limits: BatchLimits): Change[][] {
  const {
    maxMovesPerBroker = DEFAULT_MOVES_PER_BROKER,
    maxBytesPerBroker = DEFAULT_BYTES_PER_BROKER,
    sizes,
  } = limits;
  const batches: { changes: Change[]; moves: Map<number, number>; bytes: Map<number, number> }[] = [];
  const put = (change: Change, work: ReadonlyMap<number, number>, at: number): void => {
    const batch = (batches[at] ??= { changes: [], moves: new Map(), bytes: new Map() });
    batch.changes.push(change);
    for (const [id, bytes] of work) {
      add(batch.moves, id);
      add(batch.bytes, id, bytes);
    }
  };
  const fits = (at: number, id: number, bytes: number): boolean => {
    const batch = batches[at];
    if (batch === undefined) return true;
    const used = batch.bytes.get(id) ?? 0;
    const hasRoom = used === 0 || bytes === 0 || used + bytes <= maxBytesPerBroker;
    return (
      hasRoom && (batch.moves.get(id) ?? 0) < maxMovesPerBroker && batch.changes.length < MAX_BATCH_PARTITIONS
    );
  };
  const sized = (change: Change): { change: Change; size: number } => ({
    change,
    size: Math.max(0, sizes?.get(nameOf(change.partition)) ?? 0),
  });
  for (const { change, size } of begun.map(sized)) put(change, workOf(change, size), 0);
  /** By broker: no earlier batch has room for it. */
  const firstOpen = new Map<number, number>();
  for (const { change, size } of changes.map(sized).sort((a, b) => a.size - b.size)) {
    const work = workOf(change, size);
    const shares = [...work];
    for (const [id, bytes] of shares)
      while (!fits(firstOpen.get(id) ?? 0, id, Math.min(bytes, size))) add(firstOpen, id);
    let at = Math.max(...shares.map(([id]) => firstOpen.get(id) ?? 0));
    while (shares.some(([id, bytes]) => !fits(at, id, bytes))) at++;
    put(change, work, at);
  }
  return batches.map((batch) => batch.changes);
}

/**
 * By broker that the change involves: the bytes that it sends or receives. New replicas fetch from the leader, and Kafka
 * may have elected the preferred one by the time that the batch runs.
 */
function workOf(change: Change, size: number): Map<number, number> {
  const { replicas, state } = change.partition;
  const receivers = gained(change);
  const work = new Map<number, number>();
  for (const id of dropped(change)) work.set(id, 0);
  for (const id of receivers) work.set(id, size);
  for (const id of [replicas[0]!, state?.leader ?? replicas[0]!]) work.set(id, size * receivers.length);
  return work;
}
