import { bytesText } from '../../../platform/text/byte-sizes.ts';
import type { LoadedShard, LoadFigures } from '../../../views/index.ts';
import { resourceText, table, type Column } from '../../framework/output/output.ts';

type Row = readonly [name: string, cell: (broker: LoadFigures['brokers'][number]) => string | null];

const HOTTEST_COLUMNS: readonly Column<LoadedShard>[] = [
  { name: 'HOTTEST', cell: ({ shard }) => resourceText(shard) },
  { name: 'LEADER', cell: ({ leader }) => leader },
  { name: 'LOAD', cell: ({ load }) => amountText(load) },
  { name: 'SIZE', cell: ({ sizeBytes }) => (sizeBytes === null ? null : bytesText(sizeBytes)) },
];

const PREFIXES = ['', 'k', 'M', 'G', 'T', 'P'];

/** Returns a load with three significant digits, such as `0.25`, `930` or `12.5k`. */
export function amountText(load: number): string {
  const rounded = Number(load.toPrecision(3));
  const power = rounded < 1 ? 0 : Math.min(PREFIXES.length - 1, Math.floor(Math.log10(rounded) / 3));
  return `${Number((rounded / 1_000 ** power).toPrecision(3))}${PREFIXES[power]}`;
}

/** Returns the load by resource and broker, how balanced it is, and the hottest shards. */
export function loadText(figures: LoadFigures): string {
  const { resources, brokers, hottest, tooHot } = figures;
  if (hottest.length === 0)
    return 'no shard has a load: it appears about two minutes after brokers begin to report traffic (docs/guides/load.md)';
  const rows: Row[] = [
    ...Object.entries(resources).map(([key, sums]): Row => {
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
