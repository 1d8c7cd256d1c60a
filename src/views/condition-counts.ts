import {
  addTo,
  compareShards,
  compareStrings,
  CONDITIONS,
  splitShard,
  type Condition,
  type ShardCause,
} from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { inSlices } from '../platform/slices.ts';
import { Conditions, type ShardCondition } from './conditions.ts';
import { perRevision } from './per-revision.ts';
import { runningCount, type Rows } from './running-count.ts';

/**
 * The shards of one resource that are unserved for one cause. `shard` is the one that has been unserved
 * longest.
 */
export interface CauseCount extends ShardCondition {
  readonly cause: ShardCause;
  readonly resource: string;
  readonly shards: number;
  readonly shard: string;
  /** The owner of that shard; `null` if it is not placed. */
  readonly broker: string | null;
}

const runningDoubts = runningCount((state) => {
  const doubtful = new Set<string>();
  const placed = new Map<string, number>();
  let judge: { readonly rows: Rows; readonly byRows: Conditions } | undefined;
  return {
    doubtful,
    placed,
    count(row, by, rows) {
      addTo(placed, splitShard(row.shard).resource, by);
      if (by < 0) return void doubtful.delete(row.shard);
      // This reads the newest state. If a broker or a resource has changed since `rows`, its shards come again.
      if (judge?.rows !== rows) judge = { rows, byRows: Conditions.byRows(state) };
      if (judge.byRows.of(row.shard, row).cause !== null) doubtful.add(row.shard);
    },
  };
});

/** Finds the shards that their rows show as unserved, and counts each resource's shards without a row. */
const scanRows = perRevision((state, clock) =>
  runningDoubts(state, clock, ({ doubtful, placed }, { resources }) => {
    const unplaced: [string, number][] = [];
    resources.forEach(({ shards }, key) => {
      const missing = shards - (placed.get(key) ?? 0);
      if (missing > 0) unplaced.push([key, missing]);
    });
    return { doubtful: [...doubtful], unplaced };
  }),
);

/** Counts the shards that are not served, sorted by resource and cause. Each count names one shard as an example. */
export async function countCauses(conditions: Conditions, clock: Clock): Promise<CauseCount[]> {
  const { state, observed } = conditions;
  const counts = new Map<string, CauseCount>();
  // Shards that were parked by hand come last as examples, since the operator already knows about them.
  const byHand = (shard: string): number => Number(state.assignments.get(shard)?.parked?.untilMs === null);
  // `shard` stands for `shards` shards of its resource, which all share its cause.
  const add = (shard: string, shards: number): void => {
    const { resource } = splitShard(shard);
    const { cause, ...found } = conditions.of(shard);
    if (cause === null || !state.resources.has(resource)) return;
    const broker = state.assignments.get(shard)?.leader ?? null;
    const next = { ...found, cause, resource, shard, broker, shards };
    const known = counts.get(`${resource} ${cause}`);
    const isFirst =
      known === undefined || (byHand(shard) - byHand(known.shard) || compareWaits(next, known)) < 0;
    const example = isFirst ? next : known;
    counts.set(`${resource} ${cause}`, { ...example, shards: shards + (known?.shards ?? 0) });
  };
  // If no Raft leader has answered, all shards of a resource have the same cause, so the first one stands for all.
  if (observed === null)
    await inSlices([...state.resources], clock, ([key, { shards }]) => add(`${key}/0`, shards));
  else {
    const { doubtful, unplaced } = await scanRows(state, clock);
    await inSlices([...new Set([...doubtful, ...conditions.observedShards()])], clock, (shard) =>
      add(shard, 1),
    );
    // Shards without a row are counted together, and the first of them is their example.
    await inSlices(unplaced, clock, ([key, shards]) => {
      let number = 0;
      while (state.assignments.get(`${key}/${number}`) !== undefined) number++;
      // The remaining shards may have been placed while the count was running.
      if (number < (state.resources.get(key)?.shards ?? 0)) add(`${key}/${number}`, shards);
    });
  }
  return [...counts].sort(([a], [b]) => compareStrings(a, b)).map(([, count]) => count);
}

/** Sorts the shard that has waited longest first. */
export function compareWaits(a: CauseCount, b: CauseCount): number {
  return (b.forMs ?? 0) - (a.forMs ?? 0) || compareShards(a.shard, b.shard);
}

/** Returns how many of `shards` are in each condition. */
export function sumConditions(counts: readonly CauseCount[], shards: number): Record<Condition, number> {
  const sums = Object.fromEntries(CONDITIONS.map((condition) => [condition, 0])) as Record<Condition, number>;
  for (const count of counts) sums[count.condition] += count.shards;
  sums.served = Math.max(0, shards - counts.reduce((sum, count) => sum + count.shards, 0));
  return sums;
}
