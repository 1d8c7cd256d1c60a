import { rowWithZeros } from '../../placement/layout/index.ts';
import type { Levels } from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { inSlices } from '../platform/slices.ts';

/** How many counts one slice writes, which takes two or three milliseconds. */
const COUNTS_PER_SLICE = 5_000;

type LeaderRow = Levels['leaders'][string];

/** Gives each resource in `leaders` a count for every broker, which costs resources times brokers. */
export function addZeros(levels: Levels, clock: Clock): Promise<Levels> {
  return mapLeaders(levels, clock, (row) => rowWithZeros(levels, row));
}

/** Leaves the brokers that lead none of a resource out of `leaders`. */
export function dropZeros(levels: Levels, clock: Clock): Promise<Levels> {
  return mapLeaders(levels, clock, (row) =>
    Object.fromEntries(Object.entries(row).filter(([, count]) => count > 0)),
  );
}

async function mapLeaders(
  levels: Levels,
  clock: Clock,
  change: (row: LeaderRow) => LeaderRow,
): Promise<Levels> {
  const leaders: Record<string, LeaderRow> = {};
  await inSlices(
    Object.entries(levels.leaders),
    clock,
    ([key, row]) => (leaders[key] = change(row)),
    Math.ceil(COUNTS_PER_SLICE / Math.max(1, Object.keys(levels.leadersTotal).length)),
  );
  return { ...levels, leaders };
}
