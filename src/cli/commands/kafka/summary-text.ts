import { loadText } from '../../../../placement/layout/index.ts';
import type { BrokerSummary, Figures, Price, Summary } from '../../../kafka/index.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { counted } from '../../../platform/text/counted.ts';
import { shellWord, table, type Column } from '../../framework/output/output.ts';
import { noteLines } from './inputs.ts';

const FIGURES: readonly (readonly [string, keyof Figures])[] = [
  ['leader spread of the worst topic', 'topicLeaderSpread'],
  ['leader spread in total', 'leaderSpread'],
  ['leader spread after the worst failure', 'leaderSpreadAfterFailure'],
  ['copy spread of the worst topic', 'topicCopySpread'],
  ['copy spread in total', 'copySpread'],
  ['rack violations', 'rackViolations'],
  ['highest load divided by the bound', 'loadRatio'],
];

const sizeText = (bytes: number | null): string | null => (bytes === null ? null : bytesText(bytes));

const rateText = (load: number | undefined): string | null => (load === undefined ? null : loadText(load));
const figureOf = (figures: Figures, key: keyof Figures): string | number | null =>
  (key === 'loadRatio' ? figures[key]?.toFixed(2) : figures[key]) ?? null;

const BROKER_COLUMNS: readonly Column<BrokerSummary>[] = [
  { name: 'BROKER', cell: ({ id }) => String(id) },
  { name: 'RACK', cell: ({ rack }) => rack },
  { name: 'LEADERS', cell: ({ before, after }) => changeText(before.leaders, after.leaders) },
  { name: 'COPIES', cell: ({ before, after }) => changeText(before.copies, after.copies) },
  { name: 'SIZE', cell: ({ before, after }) => changeText(sizeText(before.bytes), sizeText(after.bytes)) },
  { name: 'LOAD', cell: ({ before, after }) => changeText(rateText(before.load), rateText(after.load)) },
  {
    name: 'STATE',
    cell: ({ live, removed, demoted }) =>
      [...(live ? [] : ['not live']), ...(removed ? ['removed'] : []), ...(demoted ? ['demoted'] : [])].join(
        ', ',
      ) || null,
  },
];

const PRICE_COLUMNS: readonly Column<Price>[] = [
  { name: 'COPIES ON A BROKER', cell: ({ fewestCopies, mostCopies }) => `${fewestCopies} to ${mostCopies}` },
  { name: 'RACK VIOLATIONS', cell: ({ rackViolations }) => rackViolations },
  { name: 'NEW COPIES', cell: ({ copies }) => copies },
  { name: 'SIZE', cell: ({ bytes }) => sizeText(bytes) },
];

/** @param out the directory that has the files, if they were written */
export function summaryText(summary: Summary, out: string | undefined): string {
  const { topics, partitions, brokers, before, after, notes } = summary;
  const figures = table<(typeof FIGURES)[number]>(
    [
      { name: `${counted(topics, 'topic')}, ${counted(partitions, 'partition')}`, cell: ([name]) => name },
      { name: 'BEFORE', cell: ([, key]) => figureOf(before, key) },
      { name: 'AFTER', cell: ([, key]) => figureOf(after, key) },
    ],
    FIGURES.filter(([, key]) => figureOf(after, key) !== null),
  );
  return [
    figures,
    filledTable(BROKER_COLUMNS, brokers),
    pricesText(summary),
    costLines(summary).join('\n'),
    noteLines(notes).join('\n'),
    nextText(summary, out),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

/** A table without the columns that no row has a value for. */
function filledTable<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string {
  return table(
    columns.filter((column) => rows.some((row) => column.cell(row) !== null)),
    rows,
  );
}

function changeText(before: string | number | null, after: string | number | null): string | null {
  if (before === null) return null;
  return before === after ? String(before) : `${before} -> ${after}`;
}

function pricesText({ prices, zonePolicy }: Summary): string {
  if (prices.length === 0) return '';
  const policy: Column<Price> = {
    name: '--zone-policy',
    cell: (price) => (price.policy === zonePolicy ? `${price.policy} (this plan)` : price.policy),
  };
  const heading = 'The racks differ in size, so even copies and separate racks may exclude each other:';
  const hint =
    prices.length === 1
      ? ['For a cluster this large, plan again with the other policy to see its price.']
      : [];
  return [heading, filledTable([policy, ...PRICE_COLUMNS], prices), ...hint].join('\n');
}

function costLines({ after, changes, lowerBound, batches, elections, notes }: Summary): string[] {
  const against = (count: number, least: number, bound = 'the minimum is'): string =>
    count === 0 ? '0' : `${count} (${count === least ? 'the proven minimum' : `${bound} at least ${least}`})`;
  // The proof knows only counts.
  const leaderBound = after.loadRatio === undefined ? undefined : 'for load and counts; counts alone need';
  const atLeast = notes.some(({ code }) => code === 'sizes_missing') ? 'at least ' : '';
  const size =
    changes.bytes === null ? 'size unknown without --log-dirs' : atLeast + bytesText(changes.bytes);
  const withoutCopies = batches.filter(({ copies }) => copies === 0).length;
  const cheap =
    withoutCopies === 0 ? '' : ` (${counted(withoutCopies, 'batch copies', 'batches copy')} nothing)`;
  const changeLines = [
    `leader changes: ${against(changes.leaderChanges, lowerBound.leaderChanges, leaderBound)}`,
    `new copies:     ${against(changes.copies, lowerBound.copies)}${changes.copies === 0 ? '' : `, ${size}`}`,
    `reassignments:  ${counted(changes.partitions, 'partition')} in ${counted(batches.length, 'batch', 'batches')}${cheap}`,
  ];
  return [
    ...(changes.partitions === 0 ? ['nothing to reassign'] : changeLines),
    ...(elections === 0
      ? []
      : [`elections only: ${counted(elections, 'partition')} not led by the preferred leader`]),
  ];
}

function nextText({ changes, elections }: Summary, out: string | undefined): string {
  if (changes.partitions + elections === 0) return '';
  if (out === undefined) return 'Add --out DIR to write the files.';
  const run = `evenkeel kafka run ${shellWord(out.startsWith('-') ? `./${out}` : out)} --bootstrap-server HOST:PORT`;
  return [
    `To run the plan:  ${run}`,
    ...(changes.partitions === 0 ? [] : [`To undo it:       ${run} --rollback`]),
  ].join('\n');
}
