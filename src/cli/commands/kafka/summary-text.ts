import { loadText } from '../../../../placement/layout/index.ts';
import {
  brokersText,
  type BrokerSummary,
  type Copies,
  type Figures,
  type Note,
  type Summary,
} from '../../../kafka/index.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { counted } from '../../../platform/text/counted.ts';
import { shellWord, table, type Column } from '../../framework/output/output.ts';
import { noteLines } from './inputs.ts';
import { rackLossLines, rackTradeLines } from './rack-text.ts';

const FIGURES: readonly (readonly [string, keyof Figures])[] = [
  ['leader spread of the worst topic', 'topicLeaderSpread'],
  ['leader spread in total', 'leaderSpread'],
  ['leader spread after the worst failure', 'leaderSpreadAfterFailure'],
  ['copy spread of the worst topic', 'topicCopySpread'],
  ['copy spread in total', 'copySpread'],
  ['rack violations', 'rackViolations'],
  ['bytes on the fullest broker', 'fullestBytes'],
  ['highest load divided by the bound', 'loadRatio'],
];

const CAUSES: readonly (readonly [keyof Summary['causes'], string])[] = [
  ['repair', 'to repair partitions that lack a replica'],
  ['drain', 'to empty the removed brokers'],
  ['zones', 'to put partitions on more racks (optional)'],
  ['levelling', 'to balance the brokers (optional)'],
];

const sizeText = (bytes: number | null): string | null => (bytes === null ? null : bytesText(bytes));

const rateText = (load: number | undefined): string | null => (load === undefined ? null : loadText(load));

function figureOf(
  figures: { readonly [Key in keyof Figures]?: number | null },
  key: keyof Figures,
): string | number | null {
  const figure = figures[key] ?? null;
  if (figure === null) return null;
  return key === 'loadRatio' ? figure.toFixed(2) : key === 'fullestBytes' ? bytesText(figure) : figure;
}

const BROKER_COLUMNS: readonly Column<BrokerSummary>[] = [
  { name: 'BROKER', cell: ({ id }) => String(id) },
  { name: 'RACK', cell: ({ rack }) => rack },
  { name: 'LEADERS', cell: ({ before, after }) => changeText(before.leaders, after.leaders) },
  { name: 'COPIES', cell: ({ before, after }) => changeText(before.copies, after.copies) },
  { name: 'SIZE', cell: ({ before, after }) => changeText(sizeText(before.bytes), sizeText(after.bytes)) },
  {
    name: 'PEAK',
    cell: ({ before, after, peakBytes = 0 }) =>
      peakBytes > Math.max(before.bytes ?? 0, after.bytes ?? 0) ? bytesText(peakBytes) : null,
  },
  { name: 'LOAD', cell: ({ before, after }) => changeText(rateText(before.load), rateText(after.load)) },
  {
    name: 'STATE',
    cell: ({ live, removed, demoted }) =>
      [...(live ? [] : ['not live']), ...(removed ? ['removed'] : []), ...(demoted ? ['demoted'] : [])].join(
        ', ',
      ) || null,
  },
];

/** The notes that warn of nothing. */
const ASIDES: ReadonlySet<Note['code']> = new Set(['remote_ignored', 'broker_retired']);

const RACK_LOSSES = [
  ['withOneCopy', 'with one copy left'],
  ['withoutAppends', 'without writes'],
  ['withoutCopy', 'without a copy'],
] as const;

interface TextOptions {
  /** Whether to add the tables, and the notes that warn of nothing. */
  readonly wide: boolean;
  /** The directory with the plan's files, if they were written. */
  readonly out: string | undefined;
  readonly connection: string | undefined;
}

/** Returns the summary of a plan for people: what it does, what it costs, what gets worse, and its warnings. */
export function summaryText(summary: Summary, { wide, out, connection }: TextOptions): string {
  const warnings = summary.notes.filter(({ code }) => !ASIDES.has(code));
  const more = `-o wide also shows each broker${summary.rackLosses ? ', and the loss of each rack' : ''}.`;
  const policy = summary.rackTrade?.other
    ? ' The racks differ in size, so it estimates the other zone policy too.'
    : '';
  return [
    [...purposeLines(summary), ...costLines(summary), fullestLine(summary)].join('\n'),
    effectLines(summary).join('\n'),
    noteLines(warnings).join('\n'),
    ...(wide ? details(summary) : [more + policy]),
    nextText(summary, out, connection ?? '--bootstrap-server HOST:PORT'),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

function purposeLines({ brokers, changes, partitions }: Summary): string[] {
  if (changes.partitions === 0) return [];
  const emptied = brokers.filter(
    ({ removed, before, after }) => removed && before.copies > 0 && after.copies === 0,
  );
  const demoted = brokers.filter((row) => row.demoted && row.before.leaders > row.after.leaders);
  const does = (verb: string, rows: readonly BrokerSummary[]): string =>
    rows.length === 0 ? '' : `${verb} ${brokersText(rows.map(({ id }) => id))}, and `;
  return [
    `This plan ${does('empties', emptied)}${does('demotes', demoted)}changes ${changes.partitions} of ${counted(partitions, 'partition')}.`,
  ];
}

function fullestLine({ fullest }: Summary): string {
  if (fullest === null) return 'fullest broker: unknown without --log-dirs';
  const [before, after] = [fullest.before, fullest.after].map(
    ({ broker, bytes }) => `broker ${broker} with ${bytesText(bytes)}`,
  );
  return `fullest broker: ${before} before, ${after} after`;
}

/** Lists the figures that get better, and then those that get worse. A lower figure is always the better one. */
function effectLines(summary: Summary): string[] {
  const { before, after, brokers, rackLosses = [], rackLossesBefore = [] } = summary;
  const figures = (isWanted: (was: number, is: number) => boolean): string[] =>
    FIGURES.flatMap(([name, key]) => {
      const [was, is] = [figureOf(before, key), figureOf(after, key)];
      return was !== is && isWanted(before[key] ?? NaN, after[key] ?? NaN) ? `${name}: ${was} -> ${is}` : [];
    });
  const [peak] = brokers
    .filter(({ peakBytes = 0 }) => peakBytes > Math.max(before.fullestBytes ?? 0, after.fullestBytes ?? 0))
    .sort((a, b) => b.peakBytes! - a.peakBytes!);
  const losses = rackLosses.flatMap((loss) =>
    RACK_LOSSES.flatMap(([key, text]) => {
      const was = rackLossesBefore.find(({ zone }) => zone === loss.zone)?.[key] ?? 0;
      return loss[key] > was
        ? `partitions ${text} after the loss of rack ${loss.zone}: ${was} -> ${loss[key]}`
        : [];
    }),
  );
  const worse = [
    ...figures((was, is) => is > was),
    ...(peak ? [`bytes on broker ${peak.id} during the run: up to ${bytesText(peak.peakBytes!)}`] : []),
    ...losses,
  ];
  const titled = (title: string, lines: readonly string[]): string[] =>
    lines.map((line, at) => (at === 0 ? title : '').padEnd('better: '.length) + line);
  return [
    ...titled(
      'better:',
      figures((was, is) => is < was),
    ),
    ...titled('worse:', worse),
  ];
}

function details(summary: Summary): string[] {
  const { topics, partitions, brokers, before, after, notes } = summary;
  const withoutOptional: Column<(typeof FIGURES)[number]> = {
    name: 'WITHOUT OPTIONAL COPIES',
    cell: ([, key]) => figureOf(summary.neededOnly ?? {}, key),
  };
  const figures = table<(typeof FIGURES)[number]>(
    [
      { name: `${counted(topics, 'topic')}, ${counted(partitions, 'partition')}`, cell: ([name]) => name },
      { name: 'BEFORE', cell: ([, key]) => figureOf(before, key) },
      { name: 'AFTER', cell: ([, key]) => figureOf(after, key) },
      ...(summary.neededOnly === null ? [] : [withoutOptional]),
    ],
    FIGURES.filter(([, key]) => figureOf(after, key) !== null),
  );
  const asides = noteLines(notes.filter(({ code }) => ASIDES.has(code)));
  const exactPrice = summary.rackTrade?.other
    ? [`note: to see the exact price, plan again with --zone-policy ${summary.rackTrade.other.zonePolicy}`]
    : [];
  return [
    figures,
    filledTable(BROKER_COLUMNS, brokers),
    ...rackLossLines(summary, summary.rackLossesBefore),
    [...rackTradeLines(summary), ...exactPrice, ...asides].join('\n'),
  ];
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

function costLines(summary: Summary): string[] {
  const { after, changes, lowerBound, batches, elections, notes, deferred } = summary;
  const against = (count: number, least: number, bound = 'the minimum is'): string =>
    count === 0 ? '0' : `${count} (${count === least ? 'the proven minimum' : `${bound} at least ${least}`})`;
  // The proven lower bound covers only counts, not load.
  const leaderBound = after.loadRatio === undefined ? undefined : 'for load and counts; counts alone need';
  const forLoad = summary.leaderChangesForLoad ?? 0;
  const atLeast = notes.some(({ code }) => code === 'sizes_missing') ? 'at least ' : '';
  const size =
    changes.bytes === null ? 'size unknown without --log-dirs' : atLeast + bytesText(changes.bytes);
  const withoutCopies = batches.filter(({ copies }) => copies === 0).length;
  const cheap =
    withoutCopies === 0 ? '' : ` (${counted(withoutCopies, 'batch copies', 'batches copy')} nothing)`;
  const changeLines = [
    `leader changes: ${against(changes.leaderChanges, lowerBound.leaderChanges, leaderBound)}`,
    ...(forLoad === 0 ? [] : [`  ${forLoad} only to balance the load (optional): --load causes them`]),
    `new copies:     ${against(changes.copies, lowerBound.copies, 'this balance needs')}${changes.copies === 0 ? '' : `, ${size}`}`,
    ...causeLines(summary),
    `reassignments:  ${counted(changes.partitions, 'partition')} in ${counted(batches.length, 'batch', 'batches')}${cheap}`,
  ];
  return [
    ...(changes.partitions === 0 ? ['nothing to reassign'] : changeLines),
    ...(deferred === null ? [] : [`the budget leaves ${copiesText(deferred)} for the next plan`]),
    ...(elections === 0
      ? []
      : [`elections only: ${counted(elections, 'partition')} not led by the preferred leader`]),
  ];
}

/** The copies by cause, and how to do without the optional ones. */
function causeLines({ causes, changes, brokers }: Summary): string[] {
  const needed = causes.repair.copies + causes.drain.copies;
  const lines = CAUSES.flatMap(([cause, text]) =>
    causes[cause].copies === 0 ? [] : [`  ${copiesText(causes[cause])} ${text}`],
  );
  if (needed === changes.copies) return lines;
  const toReplace = brokers.reduce(
    (sum, row) => sum + (row.removed ? row.before.copies - row.after.copies : 0),
    0,
  );
  const cheapest =
    needed > 0 && needed === toReplace
      ? `--only remove makes only the ${counted(needed, 'needed copy', 'needed copies')}, and `
      : '';
  return [...lines, `  ${cheapest}--copy-budget N limits the optional ones`];
}

function copiesText({ copies, bytes }: Copies): string {
  return counted(copies, 'copy', 'copies') + (bytes === null ? '' : ` (${bytesText(bytes)})`);
}

function nextText({ changes, elections }: Summary, out: string | undefined, connection: string): string {
  if (changes.partitions + elections === 0) return '';
  if (out === undefined) return 'Add --out DIR to write the files.';
  const run = `evenkeel kafka run ${shellWord(out.startsWith('-') ? `./${out}` : out)} ${connection}`;
  return [
    `To run the plan:  ${run}`,
    ...(changes.partitions === 0 ? [] : [`To undo it:       ${run} --rollback`]),
  ].join('\n');
}
