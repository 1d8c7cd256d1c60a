import type { LeftOut, Levels, Spreads } from '../../../../placement/model/index.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { excerpt, firstOf, MOST_COLUMNS, MOST_ROWS } from '../../framework/output/excerpt.ts';
import { counted, pairsText, resourceText, table, type Column } from '../../framework/output/output.ts';
import { pairLines } from './pair-text.ts';
import type { Standing } from './standing.ts';
import { zoneLines } from './zone-text.ts';

type Counts = Readonly<Record<string, number>>;
type ResourceRow = readonly [key: string, counts: Counts];

/** The most brokers that one cell or line names. */
const MOST_NAMED = 6;

/** Returns `perf-quorum:b1=4,b2=4,b3=4`. */
export function balanceLine(key: string, counts: Counts): string {
  return `${resourceText(key)}:${pairsText(counts)}`;
}

/** Returns `b7=4,b2=3 and 9 more`: the brokers with the highest amounts, without those that have none. */
export function highestText(
  amounts: Counts,
  wide: boolean,
  textOf: (amount: number) => string = String,
): string {
  const pairs = Object.entries(amounts)
    .filter(([, amount]) => amount > 0)
    .sort(([, a], [, b]) => b - a)
    .map(([id, amount]) => `${id}=${textOf(amount)}`);
  return firstOf(pairs, wide ? Infinity : MOST_NAMED, ',');
}

/** Whether a table with a cell for each resource on each broker is readable. */
export function isSmall({ leaders, leadersTotal }: Levels): boolean {
  return Object.keys(leadersTotal).length <= MOST_COLUMNS && Object.keys(leaders).length <= MOST_ROWS;
}

/** Returns a line for each resource, the table of all counts, and how far apart brokers are. */
export function levelsText(levels: Levels, areServices = false): string {
  const rows = Object.entries(levels.leaders);
  const zeros = Object.fromEntries(Object.keys(levels.leadersTotal).map((id) => [id, 0]));
  const lines = rows.map(([key, counts]) => balanceLine(key, { ...zeros, ...counts }));
  const summary = summaryLines(levels, true, areServices);
  return [...lines, '', grid(levels, rows, areServices), ...summary].join('\n');
}

/** Returns the levels of a large cluster, with the unbalanced resources and brokers first. */
export function rankedLevelsText(
  levels: Levels,
  standing: Standing,
  wide: boolean,
  areServices = false,
): string {
  const distance = ([key]: ResourceRow): number => standing.distances.get(key) ?? 0;
  const all = Object.entries(levels.leaders).sort((a, b) => distance(b) - distance(a));
  const { rows, rest } = excerpt(all, { noun: 'resource', wide });
  const tables =
    Object.keys(levels.leadersTotal).length <= MOST_COLUMNS
      ? [grid(levels, rows, areServices), ...rest]
      : [
          resourceList(rows, standing, wide, areServices),
          ...rest,
          '',
          ...brokerList(levels, standing, wide, areServices),
        ];
  const head = `resources with unbalanced ${areServices ? 'shards' : 'leaders'}: ${standing.unbalanced} of ${all.length}`;
  return [head, '', ...tables, ...summaryLines(levels, wide, areServices)].join('\n');
}

/** Returns a table of leaderships, copies and bytes with a column for each broker. */
function grid(
  { leadersTotal, copiesTotal, bytesTotal }: Levels,
  resources: readonly ResourceRow[],
  areServices = false,
): string {
  const brokers = Object.keys(leadersTotal);
  type Row = readonly [string, Readonly<Record<string, number | string>>];
  const rows: Row[] = [
    ...resources.map(([key, counts]): Row => [resourceText(key), counts]),
    ['total', leadersTotal],
  ];
  if (!areServices) rows.push(['copies', copiesTotal]);
  if (bytesTotal !== undefined)
    rows.push(['size', Object.fromEntries(brokers.map((id) => [id, bytesText(bytesTotal[id] ?? 0)]))]);
  const columns: Column<Row>[] = [
    { name: areServices ? 'SHARDS' : 'LEADERS', cell: ([name]) => name },
    ...brokers.map((id) => ({
      name: id,
      cell: ([, counts]: Row) => (Object.hasOwn(counts, id) ? counts[id]! : 0),
    })),
  ];
  return table(columns, rows);
}

function resourceList(
  rows: readonly ResourceRow[],
  { distances, unbalanced }: Standing,
  wide: boolean,
  areServices: boolean,
): string {
  // A resource without a distance is known to be balanced only if all unbalanced ones have theirs.
  const otherwise = distances.size === unbalanced ? 0 : null;
  return table<ResourceRow>(
    [
      { name: 'RESOURCE', cell: ([key]) => resourceText(key) },
      { name: 'TO MOVE', cell: ([key]) => distances.get(key) ?? otherwise },
      { name: areServices ? 'OWNERS' : 'LEADERS', cell: ([, counts]) => highestText(counts, wide) },
    ],
    rows,
  );
}

function brokerList(
  { leadersTotal, copiesTotal, bytesTotal }: Levels,
  { shares }: Standing,
  wide: boolean,
  areServices: boolean,
): string[] {
  const all = Object.entries(leadersTotal).map(([id, leaders]) => {
    const { floor = 0, ceiling = null } = shares.get(id) ?? {};
    const share = ceiling === null ? null : [...new Set([floor, ceiling])].join(' to ');
    return { id, leaders, share, off: Math.max(0, floor - leaders, leaders - (ceiling ?? Infinity)) };
  });
  all.sort((a, b) => b.off - a.off || b.leaders - a.leaders);
  const columns: Column<(typeof all)[number]>[] = [
    { name: areServices ? 'WORKER' : 'BROKER', cell: ({ id }) => id },
    { name: areServices ? 'SHARDS' : 'LEADERS', cell: ({ leaders }) => leaders },
    { name: 'SHARE', cell: ({ share }) => share },
  ];
  if (!areServices) columns.push({ name: 'COPIES', cell: ({ id }) => copiesTotal[id] ?? 0 });
  if (bytesTotal !== undefined)
    columns.push({ name: 'SIZE', cell: ({ id }) => bytesText(bytesTotal[id] ?? 0) });
  const { rows, rest } = excerpt(all, { noun: areServices ? 'worker' : 'broker', wide });
  return [table(columns, rows), ...rest];
}

function summaryLines(levels: Levels, wide: boolean, areServices = false): string[] {
  return [
    '',
    ...spreadLines(levels, wide, areServices),
    ...pairLines(levels.worstPair, 'shards'),
    ...zoneLines(levels),
  ];
}

/** The reasons for which a broker is left out of every spread. */
const ABSENT: ReadonlySet<string> = new Set(['down', 'left', 'drained']);

/** Returns the actual spreads, and then those without the brokers that should have no share. */
function spreadLines(levels: Levels, wide: boolean, areServices: boolean): string[] {
  const { actual, leftOut } = levels;
  const resources = Object.keys(levels.leaders).length;
  const named = (rows: readonly LeftOut[]): string =>
    firstOf(
      rows.map(
        ({ broker, reason, resources: count }) =>
          `${broker} (${reason}${count < resources ? `, ${counted(count, 'resource')}` : ''})`,
      ),
      wide ? Infinity : MOST_NAMED,
    );
  const absent = leftOut.filter(({ reason }) => ABSENT.has(reason));
  const limited = leftOut.filter(({ reason }) => !ABSENT.has(reason));
  const lines = areServices
    ? [`spread of shards: ${leaderSpreadText(actual)}`]
    : [`leader spread: ${leaderSpreadText(actual)}`, `copy spread: ${copySpreadText(actual)}`];
  if (absent.length > 0) lines.push(`left out: ${named(absent)}`);
  if (limited.length === 0) return lines;
  lines.push(`counted, but not meant to have a share: ${named(limited)}`);
  const leftOutOf = new Map<string, number>();
  for (const row of leftOut) leftOutOf.set(row.broker, (leftOutOf.get(row.broker) ?? 0) + row.resources);
  const hasOthers = Object.keys(levels.leadersTotal).some((id) => (leftOutOf.get(id) ?? 0) < resources);
  if (hasOthers)
    lines.push(
      `among the ${areServices ? 'workers that should have shards' : 'brokers that should lead'}: ${leaderSpreadText(levels)}`,
    );
  return lines;
}

function leaderSpreadText({ maxLeaderSpreadPerResource, leaderSpreadTotal }: Spreads): string {
  return `${maxLeaderSpreadPerResource} at most per resource, ${leaderSpreadTotal} in total`;
}

function copySpreadText({ maxCopySpreadPerResource, copySpreadTotal }: Spreads): string {
  return `${maxCopySpreadPerResource} at most per resource, ${copySpreadTotal} in total`;
}
