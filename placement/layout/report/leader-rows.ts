// The rows of `Levels.leaders` are sparse. Zeros are added only at the edge, for the answers that promise them.
import { compareStrings, type Levels } from '../../model/index.ts';
import type { ShareTable } from './share-table.ts';

type LeaderRow = Levels['leaders'][string];

/** Returns the leaderships of a resource by broker, without the brokers that lead none. */
export function leaderRow(table: ShareTable, resource: string): LeaderRow {
  const entries: [string, number][] = [];
  for (const [id, { leaders }] of table.tally.of(resource).held) if (leaders > 0) entries.push([id, leaders]);
  return Object.fromEntries(entries.sort(([a], [b]) => compareStrings(a, b)));
}

/** Returns the row with a count for every broker that the levels have a total for. */
export function rowWithZeros({ leadersTotal }: Levels, row: LeaderRow): LeaderRow {
  return Object.fromEntries(
    Object.keys(leadersTotal).map((id) => [id, Object.hasOwn(row, id) ? row[id]! : 0]),
  );
}

/** Returns the levels with a count for every resource on every broker. */
export function withZeros(levels: Levels): Levels {
  const rows = Object.entries(levels.leaders).map(([key, row]) => [key, rowWithZeros(levels, row)] as const);
  return { ...levels, leaders: Object.fromEntries(rows) };
}
