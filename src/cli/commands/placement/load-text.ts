import { bytesText } from '../../../platform/text/byte-sizes.ts';
import type { LoadedShard, LoadFigures } from '../../../views/index.ts';
import { excerpt, MOST_COLUMNS } from '../../framework/output/excerpt.ts';
import { resourceText, table, type Column } from '../../framework/output/output.ts';
import { highestText } from './levels-text.ts';

type BrokerLoad = LoadFigures['brokers'][number];
type Figure = readonly [name: string, cell: (broker: BrokerLoad) => string | null];

interface ResourceLoad {
  readonly key: string;
  readonly byBroker: Readonly<Record<string, number>>;
  readonly total: number;
}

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

/** Returns the figures that are shown for each broker. */
function figuresOf(brokers: readonly BrokerLoad[]): Figure[] {
  const figures: Figure[] = [
    ['total', ({ load }) => amountText(load)],
    ['bound', ({ bound }) => (bound === null ? null : amountText(bound))],
    ['ratio', ({ ratio }) => ratio?.toFixed(2) ?? null],
  ];
  const shareText = ({ fairShare }: BrokerLoad): string | null =>
    fairShare === null ? null : amountText(fairShare);
  if (brokers.some((row) => row.bound !== null && shareText(row) !== amountText(row.bound)))
    figures.push(['fair share', shareText]);
  if (brokers.some(({ sizeBytes }) => sizeBytes > 0))
    figures.push(['size', ({ sizeBytes }) => bytesText(sizeBytes)]);
  return figures;
}

/** Returns a table with a column for each broker. */
function grid(resources: readonly ResourceLoad[], brokers: readonly BrokerLoad[]): string {
  const rows = resources.map(({ key, byBroker }): Figure => {
    const loads = new Map(Object.entries(byBroker));
    return [resourceText(key), ({ broker }) => amountText(loads.get(broker) ?? 0)];
  });
  const columns: Column<Figure>[] = [
    { name: 'LOAD', cell: ([name]) => name },
    ...brokers.map((row) => ({ name: row.broker, cell: ([, cell]: Figure) => cell(row) })),
  ];
  return table(columns, [...rows, ...figuresOf(brokers)]);
}

function resourceList(resources: readonly ResourceLoad[], wide: boolean): string {
  return table<ResourceLoad>(
    [
      { name: 'RESOURCE', cell: ({ key }) => resourceText(key) },
      { name: 'LOAD', cell: ({ total }) => amountText(total) },
      { name: 'LEADERS', cell: ({ byBroker }) => highestText(byBroker, wide, amountText) },
    ],
    resources,
  );
}

function brokerList(brokers: readonly BrokerLoad[], wide: boolean): string[] {
  const columns = figuresOf(brokers).map(([name, cell]) => ({ name: name.toUpperCase(), cell }));
  const { rows, rest } = excerpt(brokers.toSorted(busiestFirst), { noun: 'broker', wide });
  return [table<BrokerLoad>([{ name: 'BROKER', cell: ({ broker }) => broker }, ...columns], rows), ...rest];
}

function busiestFirst(a: BrokerLoad, b: BrokerLoad): number {
  return Number(b.overloaded) - Number(a.overloaded) || (b.ratio ?? 0) - (a.ratio ?? 0);
}

/** Returns the load by resource and broker, how balanced it is, and the hottest shards. */
export function loadText(figures: LoadFigures, wide = false): string {
  const { brokers, hottest, tooHot } = figures;
  if (hottest.length === 0)
    return 'no shard has a load: it appears about two minutes after brokers begin to report traffic (docs/guides/load.md)';
  const all = Object.entries(figures.resources).map(([key, byBroker]) => ({
    key,
    byBroker,
    total: Object.values(byBroker).reduce((a, b) => a + b, 0),
  }));
  const { rows, rest } = excerpt(all, { noun: 'resource', order: (a, b) => b.total - a.total, wide });
  const overloaded = excerpt(
    brokers.filter((row) => row.overloaded),
    { noun: 'overloaded broker', order: busiestFirst, wide },
  );
  return [
    ...(brokers.length <= MOST_COLUMNS
      ? [grid(rows, brokers), ...rest]
      : [resourceList(rows, wide), ...rest, '', ...brokerList(brokers, wide)]),
    '',
    verdict(figures),
    ...overloaded.rows.map(
      ({ broker, load, fairShare }) =>
        `${broker} is overloaded: it has ${(load / fairShare!).toFixed(2)} times its fair share`,
    ),
    ...overloaded.rest,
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
