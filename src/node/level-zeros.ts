import { rowWithZeros } from '../../placement/layout/index.ts';
import type { Levels } from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { madeLater } from '../platform/encoding/json-in-slices.ts';
import { inSlices } from '../platform/slices.ts';

type LeaderRow = Levels['leaders'][string];

/** Gives each resource in `leaders` a count for every broker, which costs resources times brokers. */
export function addZeros(levels: Levels, clock: Clock): Promise<Levels> {
  return mapLeaders(levels, clock, (row) => rowWithZeros(levels, row));
}

/** Like `addZeros`, for an answer in JSON. Each row is made only when it is written, and then forgotten. */
export function addZerosLater(levels: Levels, clock: Clock): Promise<Levels> {
  return mapLeaders(levels, clock, (row) => madeLater(() => rowWithZeros(levels, row)));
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
  await inSlices(Object.keys(levels.leaders), clock, (key) => (leaders[key] = change(levels.leaders[key]!)));
  return { ...levels, leaders };
}
