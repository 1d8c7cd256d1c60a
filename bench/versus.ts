/**
 * Judges this planner and that of another build on the same random clusters. Both start each phase from the same rows.
 *   npm run bench:versus -- --other PATH/dist [--clusters 2000] [--seed 0]
 */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type * as Placement from '../placement/index.ts';
import type { ClusterFile, Phase } from '../placement/index.ts';
import {
  copiesOf,
  hasCaps,
  isByHand,
  leaderMovesOf,
  MAX_PASSES,
  objectiveAt,
  rowsAlone,
  runToRest,
  sameFromHalfWay,
  trial,
} from '../tests/placement/support/trials.ts';
import { built } from './built.ts';

/** One cluster in this many is also planned again from half-way and from its end. */
const AGAIN_EVERY = 5;
const COLUMNS = ['no caps: other', 'no caps: this', 'caps: other', 'caps: this'];

const { values } = parseArgs({
  options: {
    other: { type: 'string' },
    clusters: { type: 'string', default: '2000' },
    seed: { type: 'string', default: '0' },
  },
});
if (values.other === undefined) throw new Error('--other must name the dist/ folder of another build');
const other = (await import(
  pathToFileURL(resolve(values.other, 'placement/index.js')).href
)) as typeof Placement;
const own = await built<typeof Placement>('placement/index.js');
const table = new Map<string, (number | undefined)[]>();

for (let i = 0; i < Number(values.clusters); i++) {
  trial(Number(values.seed) + i, (start) => {
    const [theirs, ours] = [run(other, start), run(own, start)];
    const column = hasCaps(start) ? 2 : 0;
    const bound = ours.phase.layouts.length === 1 ? ours.phase.layouts[0]?.copiesLowerBound : undefined;
    add(column, figures(start, theirs, ours, bound));
    add(column + 1, figures(start, ours, theirs, bound));
    if (i % AGAIN_EVERY === 0 && ours.phase.moves.length > 1 && !isByHand(start))
      add(column + 1, again(start, ours.phase));
    return ours.phase.cluster;
  });
}
console.log(
  `| ${values.clusters} clusters | ${COLUMNS.join(' | ')} |\n| --- |${' ---: |'.repeat(COLUMNS.length)}`,
);
for (const [name, cells] of table) {
  console.log(
    `| ${name} | ${COLUMNS.map((_, i) => cells[i]?.toLocaleString('en-US', { maximumFractionDigits: 0 }) ?? '–').join(' | ')} |`,
  );
}

interface Run {
  readonly phase: Phase;
  readonly cpuSeconds: number;
  readonly objective: readonly number[];
}

type Figures = Record<string, number | boolean>;

function run({ simulate }: typeof Placement, start: ClusterFile): Run {
  const before = process.cpuUsage();
  const phase = simulate(start, { events: [], maxPasses: MAX_PASSES }).phases[0]!;
  const { user, system } = process.cpuUsage(before);
  const objective = [...objectiveAt(start, phase.cluster)];
  // Under these policies a zone comes before the balance of a resource.
  if (start.resources.every(({ zonePolicy }) => (zonePolicy ?? start.policy.zonePolicy) !== 'broker'))
    objective.splice(4, 2, objective[5]!, objective[4]!);
  return { phase, cpuSeconds: (user + system) / 1e6, objective };
}

function figures(
  start: ClusterFile,
  { phase, cpuSeconds, objective }: Run,
  rival: Run,
  bound: number | undefined,
): Figures {
  const differs = objective.findIndex((part, i) => part !== rival.objective[i]);
  const isBetter = differs >= 0 && objective[differs]! < rival.objective[differs]!;
  const { made, inVain } = copiesOf(start, phase);
  const isBounded =
    differs < 0 && bound !== undefined && start.assignments.every(({ move }) => move === null);
  return {
    phases: 1,
    'not at rest': !phase.settled,
    'ends better in part 1': isBetter && differs === 0,
    'ends better in parts 2 or 3': isBetter && (differs === 1 || differs === 2),
    'ends better in parts 4 to 7': isBetter && differs > 2,
    'minimum of leadership moves claimed': phase.minimumLeaderMoves !== null,
    'claimed but not kept':
      phase.minimumLeaderMoves !== null && phase.minimumLeaderMoves !== leaderMovesOf(phase),
    'phases with copies in vain': inVain > 0,
    'equal ends: leaderships moved': differs < 0 && leaderMovesOf(phase),
    'equal ends: copies made': differs < 0 && made,
    'equal ends, one layout: lower bound of copies': isBounded && bound,
    'copies above that bound': isBounded && made - bound,
    'most above it in one phase': isBounded && made - bound,
    passes: phase.passes,
    'CPU, s': cpuSeconds,
  };
}

function again(start: ClusterFile, phase: Phase): Figures {
  const { leaders, copies } = sameFromHalfWay(start, phase);
  return {
    'phases planned again': 1,
    'same leaders from half-way': leaders,
    'same copies from half-way': copies,
    'nothing wanted at the end': runToRest(rowsAlone(phase.cluster)).steps.length === 0,
  };
}

function add(column: number, found: Figures): void {
  for (const [name, value] of Object.entries(found)) {
    const cells = table.get(name) ?? [];
    const before = cells[column] ?? 0;
    cells[column] = name.startsWith('most') ? Math.max(before, Number(value)) : before + Number(value);
    table.set(name, cells);
  }
}
