import type { Steps } from '../../placement/layout/index.ts';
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
import { inSlices, mapInSlices, stepsInSlices } from '../platform/slices.ts';
import type { AssignmentRow } from '../state/index.ts';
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
  const counts = new Map<string, Tally>();
  // `shard` stands for `shards` shards of its resource, which all share its cause.
  const add = (shard: string, shards: number): void => {
    const { resource } = splitShard(shard);
    const row = state.assignments.get(shard);
    const found = conditions.of(shard, row);
    if (found.cause === null || !state.resources.has(resource)) return;
    const next = { shard, row, found, forMs: found.forMs };
    const key = `${resource} ${found.cause}`;
    const known = counts.get(key);
    if (known === undefined)
      return void counts.set(key, { resource, cause: found.cause, shards, example: next });
    known.shards += shards;
    if ((byHand(next) - byHand(known.example) || compareWaits(next, known.example)) < 0) known.example = next;
  };
  // If no Raft leader has answered, all shards of a resource have the same cause, so the first one stands for all.
  if (observed === null)
    await inSlices([...state.resources], clock, ([key, { shards }]) => add(`${key}/0`, shards));
  else {
    const { doubtful, unplaced } = await scanRows(state, clock);
    await stepsInSlices(
      eachOnce(doubtful, conditions.observedShards(), (shard) => add(shard, 1)),
      clock,
    );
    // Shards without a row are counted together, and the first of them is their example.
    await inSlices(unplaced, clock, ([key, shards]) => {
      let number = 0;
      while (state.assignments.get(`${key}/${number}`) !== undefined) number++;
      // The remaining shards may have been placed while the count was running.
      if (number < (state.resources.get(key)?.shards ?? 0)) add(`${key}/${number}`, shards);
    });
  }
  return mapInSlices([...counts.keys()].sort(compareStrings), clock, (key) => {
    const { resource, cause, shards, example } = counts.get(key)!;
    const { shard, row, found } = example;
    return { ...found, cause, resource, shard, broker: row?.leader ?? null, shards };
  });
}

type Waiting = Pick<CauseCount, 'shard' | 'forMs'>;

interface Example extends Waiting {
  readonly row: AssignmentRow | undefined;
  readonly found: ShardCondition;
}

interface Tally extends Pick<CauseCount, 'resource' | 'cause'> {
  shards: number;
  example: Example;
}

/** Shards that were parked by hand come last as examples, since the operator already knows about them. */
function byHand({ row }: Example): number {
  return Number(row?.parked?.untilMs === null);
}

/** Visits each shard of the lists once. */
function* eachOnce(
  first: readonly string[],
  others: Iterable<readonly string[]>,
  visit: (shard: string) => void,
): Steps<void> {
  const seen = new Set<string>();
  for (const lists of [[first], others])
    for (const list of lists)
      for (const shard of list) {
        if (!seen.has(shard)) visit(shard);
        seen.add(shard);
        yield;
      }
}

/** Sorts the shard that has waited longest first. */
export function compareWaits(a: Waiting, b: Waiting): number {
  return (b.forMs ?? 0) - (a.forMs ?? 0) || compareShards(a.shard, b.shard);
}

/** Returns how many of `shards` are in each condition. */
export function sumConditions(counts: readonly CauseCount[], shards: number): Record<Condition, number> {
  const sums = Object.fromEntries(CONDITIONS.map((condition) => [condition, 0])) as Record<Condition, number>;
  for (const count of counts) sums[count.condition] += count.shards;
  sums.served = Math.max(0, shards - counts.reduce((sum, count) => sum + count.shards, 0));
  return sums;
}
