import type {
  DueRow,
  Findings,
  LayoutHeader,
  Plan,
  PlannedMove,
  Step,
} from '../../../../placement/model/index.ts';
import { sum } from '../../../platform/sum.ts';
import { WAITS } from '../../../../placement/model/layout/plan.ts';
import { riskSentences } from '../../../../placement/model/layout/zone-risks.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { causesText } from '../../../views/causes.ts';
import { durationText } from '../../../views/duration.ts';
import { postponementText, type Postponed } from '../../../views/postponement.ts';
import type { MoveTotals } from '../../../views/index.ts';
import { excerpt } from '../../framework/output/excerpt.ts';
import { counted, table, type Column } from '../../framework/output/output.ts';
import { bytesTables, priceLines } from './price-text.ts';

const WHAT: readonly Column<PlannedMove | Step>[] = [
  { name: 'SHARD', cell: ({ shard }) => shard },
  { name: 'ROLE', cell: ({ role }) => role },
  { name: 'FROM', cell: ({ from }) => from },
  { name: 'TO', cell: ({ to }) => to },
  { name: 'REASON', cell: ({ reason }) => reason },
];

const WHY: readonly Column<PlannedMove | Step>[] = [
  { name: 'RULE', cell: ({ why }) => why.rule },
  { name: 'RUNNER-UP', wide: true, cell: ({ why }) => why.runnerUp },
  { name: 'DETAIL', wide: true, cell: ({ why }) => why.detail },
];

const MOVE_COLUMNS: readonly Column<PlannedMove>[] = [
  ...WHAT,
  {
    name: 'COPIES',
    cell: ({ copies, sizeBytes }) => (sizeBytes === undefined ? copies : bytesText(sizeBytes)),
  },
  { name: 'DROPS', cell: ({ drops }) => drops },
  { name: 'STATE', cell: ({ state }) => (state === 'slot' ? 'queued' : state) },
  ...WHY,
];

/** The move of a service's shard only changes its owner, so its table does without these columns. */
const OF_COPIES: ReadonlySet<string> = new Set(['ROLE', 'COPIES', 'DROPS']);

const STEP_COLUMNS: readonly Column<Step>[] = [
  { name: 'NEXT PASS', cell: ({ step }) => step },
  ...WHAT,
  ...WHY,
];

interface NextLayout {
  readonly planningForMs?: number;
  readonly postponed?: Postponed;
}

/** Returns a line that says why an answer shows the current layout and not a new one, if it does. */
export function currentLayoutLines({ planningForMs, postponed }: NextLayout): string[] {
  if (postponed !== undefined)
    return [`a new layout waits ${postponementText(postponed)}: this is the current one, whose moves go on`];
  if (planningForMs === undefined) return [];
  return [
    `a new layout is being computed (${durationText(planningForMs)} so far): this is the current one, which lacks the latest changes`,
  ];
}

/** Returns a line with the layout's id, its cause and its size, and below it the price of its copies. */
export function layoutText(
  layout: LayoutHeader,
  { name = `layout ${layout.id}`, ofServices = false } = {},
): string {
  return [headline(layout, name, ofServices), ...priceLines(layout).map((line) => `  ${line}`)].join('\n');
}

function headline(layout: LayoutHeader, name: string, ofServices: boolean): string {
  const { because, leaderMoves, copies, minimumLeaderMoves, copiesLowerBound, copyBytes, discarded } = layout;
  const head = because.length === 0 ? name : `${name} (${causesText(because, ofServices)})`;
  const end = `${loadText(layout)}${discarded ? '; discarded' : ''}`;
  if (ofServices && copies === 0) return `${head}: ${counted(leaderMoves, 'move')}${end}`;
  if (leaderMoves + copies === 0) return `${head}: no leader moves, no copies${loadText(layout)}`;
  const unproven = layout.minimumLeaderMovesForCopies === undefined ? 'unknown' : 'for these copies';
  const minimum = minimumLeaderMoves ?? unproven;
  const leaders = `${counted(leaderMoves, 'leader move')} (minimum ${minimum})`;
  const bound = copies === 0 ? '' : ` (at least ${copiesLowerBound})`;
  const atLeast = layout.unsizedCopies === undefined ? '' : 'at least ';
  const size = copyBytes === undefined ? '' : `, ${atLeast}${bytesText(copyBytes)}`;
  return `${head}: ${leaders}, ${counted(copies, 'copy', 'copies')}${bound}${size}${end}`;
}

function loadText({ load }: LayoutHeader): string {
  if (load === undefined) return '';
  const ratios = new Set([load.before.toFixed(2), load.after.toFixed(2)]);
  return `; highest load ${[...ratios].join(' -> ')} times the bound`;
}

/** Returns a line for each shard that waits or breaks a rule, for each zone in conflict, and if the loss of a zone would stop more shards. */
export function findingsLines(findings: Findings & Pick<Plan, 'zoneRisks'>): string[] {
  const shards = (['waiting', 'unplaceable', 'unspread'] as const).flatMap((name) =>
    linesByReason(findings[name].filter(({ reason }) => reason !== 'awaits_approval')).map(
      (line) => `${name}: ${line}`,
    ),
  );
  const unapproved = findings.waiting.filter(({ reason }) => reason === 'awaits_approval').length;
  return [
    ...shards,
    ...(unapproved === 0
      ? []
      : [`waiting: ${counted(unapproved, 'shard')}: awaits_approval: ${WAITS.awaits_approval}`]),
    ...conflictLines(findings.conflicts),
    ...riskSentences(findings.zoneRisks).map((text) => `warning: ${text}`),
  ];
}

/** A cluster can have a conflict for each resource, and those must not bury the warnings. */
const MOST_CONFLICTS = 10;

function conflictLines(conflicts: Findings['conflicts']): string[] {
  const subjectOf = (row: Findings['conflicts'][number]): string =>
    'zone' in row ? `zone ${row.zone}` : (row.shard ?? row.resource ?? row.broker ?? 'the layout');
  const lines = [...new Set(conflicts.map((row) => `conflict: ${subjectOf(row)}: ${row.detail}`))];
  if (lines.length <= MOST_CONFLICTS + 1) return lines;
  const rest = `conflict: ${lines.length - MOST_CONFLICTS} more are left out; -o json shows all`;
  return [...lines.slice(0, MOST_CONFLICTS), rest];
}

/** Returns one line for all shards that have the same reason, with the first of them. */
function linesByReason(
  rows: readonly { shard: string; reason: string; detail: string; count?: number }[],
): string[] {
  const groups = Map.groupBy(rows, ({ reason, detail }) => `${reason}: ${detail}`);
  return Array.from(groups, ([why, all]) => {
    const more = sum(all.map(({ count = 1 }) => count)) - 1;
    return `${all[0]!.shard}${more === 0 ? '' : ` and ${more} more`}: ${why}`;
  });
}

/** Returns a line for each change that is due later. */
export function laterLines(later: readonly DueRow[]): string[] {
  return later.map(({ inMs, detail }) => `due in ${durationText(inMs)}: ${detail}`);
}

/**
 * Returns a plan for people: the layout, every move to come, their totals, the next pass, what waits, and what is due.
 * With `hasReasons`, each move has its runner-up and the details of its rule.
 */
export function planText(
  plan: Plan & {
    readonly totals: MoveTotals;
    readonly paused: boolean;
    readonly later: readonly DueRow[];
  } & NextLayout,
  wide: boolean,
  { hasReasons = wide, ofServices = false } = {},
): string {
  const { layout, pending, moves, steps, totals, paused } = plan;
  const current = currentLayoutLines(plan);
  const isPreview = pending !== null && current.length === 0;
  const head = [
    ...(paused ? [WAITS.paused] : []),
    ...(layout === null ? [] : [layoutText(layout, { ...(isPreview && { name: 'preview' }), ofServices })]),
    ...(isFinished(plan) ? ['this layout is finished: none of its moves is left'] : []),
    ...(isPreview ? [WAITS.settling] : []),
    ...current,
  ];
  const moved = ofServices
    ? { leaderMoves: 'MOVES' }
    : { leaderMoves: 'LEADER MOVES', copies: 'COPIES', drops: 'DROPS' };
  const flow = ofServices
    ? { leadersIn: 'SHARDS IN', leadersOut: 'SHARDS OUT' }
    : {
        leadersIn: 'LEADERS IN',
        leadersOut: 'LEADERS OUT',
        copiesIn: 'COPIES IN',
        copiesOut: 'COPIES OUT',
      };
  const tables = [
    table(
      MOVE_COLUMNS.filter(({ name }) => !ofServices || !OF_COPIES.has(name)),
      moves,
      hasReasons,
    ),
    totalsTable('REASON', totals.byReason, moved, wide),
    totalsTable('RESOURCE', totals.byResource, moved, wide),
    totalsTable(ofServices ? 'WORKER' : 'BROKER', totals.byBroker, flow, wide),
    ...bytesTables(plan.levels, wide),
  ];
  const tail = [
    steps.length === 0 ? 'the next pass writes nothing' : table(STEP_COLUMNS, steps, hasReasons),
    ...findingsLines(plan),
    ...laterLines(plan.later),
    ...minimumLines(plan, ofServices),
  ];
  return [...head, ...(moves.length === 0 ? [] : ['', tables.join('\n\n'), '']), ...tail].join('\n');
}

/** Whether the layout had moves, and none is left. Its headline still counts them all. */
function isFinished({ layout, pending, moves, steps }: Plan): boolean {
  if (layout === null || layout.discarded || pending !== null) return false;
  return layout.leaderMoves + layout.copies > 0 && moves.length + steps.length === 0;
}

/**
 * Returns the line with the minimum of leader moves. It adds a remark if some have finished, since the
 * layout's count includes those and the minimum does not.
 */
function minimumLines(plan: Plan, ofServices: boolean): string[] {
  const { layout, minimumLeaderMoves: left } = plan;
  const line = `minimum ${ofServices ? 'moves' : 'leader moves'}: ${left ?? 'unknown'}`;
  const isPartly = left !== null && left < (layout?.leaderMoves ?? 0) && !isFinished(plan);
  return isPartly ? ['the minimum leaves out the moves that have finished', line] : [line];
}

type Counts = Readonly<Record<string, number>>;

function totalsTable(
  title: string,
  totals: Readonly<Record<string, Counts>>,
  names: Readonly<Record<string, string>>,
  wide: boolean,
): string {
  const columns = Object.entries(names).map(([key, name]): Column<[string, Counts]> => ({
    name,
    cell: ([, row]) => row[key] ?? 0,
  }));
  const sum = (row: Counts): number => Object.keys(names).reduce((all, key) => all + (row[key] ?? 0), 0);
  const { rows, rest } = excerpt(Object.entries(totals), {
    noun: title.toLowerCase(),
    order: ([, a], [, b]) => sum(b) - sum(a),
    wide,
  });
  return [table([{ name: title, cell: ([key]) => key }, ...columns], rows), ...rest].join('\n');
}
