import { bytesText } from '../../../platform/text/byte-sizes.ts';
import type { LoadedShard, LoadFigures } from '../../../views/index.ts';
import { counted, resourceText, table, type Column } from '../../framework/output/output.ts';

type Row = readonly [name: string, cell: (broker: LoadFigures['brokers'][number]) => string | null];

const HOTTEST_COLUMNS: readonly Column<LoadedShard>[] = [
  { name: 'HOTTEST', cell: ({ shard }) => resourceText(shard) },
  { name: 'LEADER', cell: ({ leader }) => leader },
  { name: 'LOAD', cell: ({ load }) => amountText(load) },
  { name: 'SIZE', cell: ({ sizeBytes }) => (sizeBytes === null ? null : bytesText(sizeBytes)) },
];

/** The table has rows for as many resources as fit into this many cells, and for at least `rows`. */
const ROOM = { cells: 10_000, rows: 10 };

const PREFIXES = ['', 'k', 'M', 'G', 'T', 'P'];

/** Returns a load with three significant digits, such as `0.25`, `930` or `12.5k`. */
export function amountText(load: number): string {
  const rounded = Number(load.toPrecision(3));
  const power = rounded < 1 ? 0 : Math.min(PREFIXES.length - 1, Math.floor(Math.log10(rounded) / 3));
  return `${Number((rounded / 1_000 ** power).toPrecision(3))}${PREFIXES[power]}`;
}

/** Returns all resources in their order, or else the `most` with the highest load, the highest first. */
function busiestResources(
  resources: LoadFigures['resources'],
  most: number,
): [string, Readonly<Record<string, number>>][] {
  const all = Object.entries(resources);
  if (all.length <= most) return all;
  const totals = new Map(all.map(([key, sums]) => [key, Object.values(sums).reduce((a, b) => a + b, 0)]));
  return all.sort(([a], [b]) => totals.get(b)! - totals.get(a)!).slice(0, most);
}

/** Returns the load by resource and broker, how balanced it is, and the hottest shards. */
export function loadText(figures: LoadFigures): string {
  const { resources, brokers, hottest, tooHot } = figures;
  if (hottest.length === 0)
    return 'no shard has a load: it appears about two minutes after brokers begin to report traffic (docs/guides/load.md)';
  const shown = busiestResources(resources, Math.max(ROOM.rows, Math.floor(ROOM.cells / brokers.length)));
  const leftOut = Object.keys(resources).length - shown.length;
  const rows: Row[] = [
    ...shown.map(([key, sums]): Row => {
      const byBroker = new Map(Object.entries(sums));
      return [resourceText(key), ({ broker }) => amountText(byBroker.get(broker) ?? 0)];
    }),
    ['total', ({ load }) => amountText(load)],
    ['bound', ({ bound }) => (bound === null ? null : amountText(bound))],
    ['ratio', ({ ratio }) => ratio?.toFixed(2) ?? null],
  ];
  const shareText = ({ fairShare }: LoadFigures['brokers'][number]): string | null =>
    fairShare === null ? null : amountText(fairShare);
  if (brokers.some((row) => row.bound !== null && shareText(row) !== amountText(row.bound)))
    rows.push(['fair share', shareText]);
  if (brokers.some(({ sizeBytes }) => sizeBytes > 0))
    rows.push(['size', ({ sizeBytes }) => bytesText(sizeBytes)]);
  const columns: Column<Row>[] = [
    { name: 'LOAD', cell: ([name]) => name },
    ...brokers.map((row) => ({ name: row.broker, cell: ([, cell]: Row) => cell(row) })),
  ];
  return [
    table(columns, rows),
    ...(leftOut > 0
      ? [
          `${counted(leftOut, 'resource')} with less load ${leftOut === 1 ? 'is' : 'are'} left out; -o json has all`,
        ]
      : []),
    '',
    verdict(figures),
    ...brokers
      .filter(({ overloaded }) => overloaded)
      .map(
        ({ broker, load, fairShare }) =>
          `${broker} is overloaded: it has ${(load / fairShare!).toFixed(2)} times its fair share`,
      ),
    ...tooHot.map(
      ({ shard, load, share }) =>
        `${resourceText(shard)} is too hot for any placement: it has ${amountText(load)}, and a broker's share is ${amountText(share)}`,
    ),
    '',
    table(HOTTEST_COLUMNS, hottest),
  ].join('\n');
}

function verdict({ busiest, tolerance }: LoadFigures): string {
  const policy = tolerance === null ? 'loadTolerance is off' : `loadTolerance is ${tolerance} %`;
  if (busiest === null) return `no broker can take load now; ${policy}`;
  return `busiest: ${busiest.broker} at ${busiest.ratio.toFixed(2)} times its bound; ${policy}`;
}
