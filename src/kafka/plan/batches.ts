import type { Brokers } from '../brokers.ts';
import { add, groupBy } from '../model.ts';
import { changesLeader, copiesOf, dropped, gained, type Change } from './change.ts';

export const DEFAULT_MOVES_PER_BROKER = 10;
/** Kafka checks an election file in quadratic time, and a KRaft controller takes 10,000 records in one request. */
const MAX_BATCH_PARTITIONS = 1_000;

/** One run of `kafka-reassign-partitions`. A partition is in one batch only. */
export interface Batch {
  /**
   * `reorder` copies nothing. `restore` replaces replicas on brokers that are down: Kafka's tool would try to set the
   * throttle on these too, and fail.
   */
  readonly kind: 'reorder' | 'restore' | 'copy';
  readonly changes: readonly Change[];
}

/**
 * Divides changes into batches, those without copies first.
 * @param movesPerBroker the most partitions of a batch that one broker receives, sends as their leader, or drops
 */
export function batchesOf(changes: readonly Change[], { live }: Brokers, movesPerBroker: number): Batch[] {
  const byCopying = groupBy(changes, (change) => copiesOf(change) > 0);
  const reorders = inChunks(byCopying.get(false) ?? []);
  const batches = reorders.map((part): Batch => ({ kind: 'reorder', changes: part }));
  // Changes of the leader go first: a new follower would offer other leaders to a plan that is made half-way.
  for (const isForLeaders of [true, false]) {
    const phase = (byCopying.get(true) ?? []).filter((change) => changesLeader(change) === isForLeaders);
    const byKind = groupBy(phase, ({ partition }) =>
      partition.replicas.every((id) => live.has(id)) ? 'copy' : 'restore',
    );
    for (const kind of ['restore', 'copy'] as const) {
      const last = batches.at(-1)?.kind === kind ? batches.pop()!.changes : [];
      for (const part of packed([...last, ...(byKind.get(kind) ?? [])], movesPerBroker))
        batches.push({ kind, changes: part });
    }
  }
  return batches;
}

/** Divides partitions into as many as one call to Kafka should name. */
export function inChunks<Item>(items: readonly Item[]): Item[][] {
  return [...groupBy(items.keys(), (i) => Math.floor(i / MAX_BATCH_PARTITIONS)).values()].map((chunk) =>
    chunk.map((i) => items[i]!),
  );
}

/** Puts each change into the first batch that has room. */
function packed(changes: readonly Change[], limit: number): Change[][] {
  const batches: { changes: Change[]; moves: Map<number, number> }[] = [];
  /** By broker: no earlier batch has room for it. */
  const firstOpen = new Map<number, number>();
  const isFull = (at: number, id: number): boolean =>
    (batches[at]?.moves.get(id) ?? 0) >= limit || batches[at]?.changes.length === MAX_BATCH_PARTITIONS;
  for (const change of changes) {
    const ids = [...new Set([...gained(change), ...dropped(change), ...sendersOf(change)])];
    let at = Math.max(...ids.map((id) => firstOpen.get(id) ?? 0));
    while (ids.some((id) => isFull(at, id))) at++;
    const batch = (batches[at] ??= { changes: [], moves: new Map() });
    batch.changes.push(change);
    for (const id of ids) {
      add(batch.moves, id);
      while (isFull(firstOpen.get(id) ?? 0, id)) add(firstOpen, id);
    }
  }
  return batches.map((batch) => batch.changes);
}

/** New replicas fetch from the leader. Kafka may have elected the preferred one by the time that the batch runs. */
function sendersOf({ partition: { replicas, state } }: Change): number[] {
  return [replicas[0]!, state?.leader ?? replicas[0]!];
}
