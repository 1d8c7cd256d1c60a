/**
 * Judges this planner and that of another build on the same random clusters. Both start each phase from the same rows.
 *   npm run bench:versus -- --other PATH/dist [--clusters 2000] [--seed 0] [--record FILE]
 * It names on stderr each phase that this planner loses, or in which it copies in vain. `--record` saves how the other
 * ends each phase.
 */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type * as Placement from '../placement/index.ts';
import type { ClusterFile, Phase } from '../placement/index.ts';
import { compareObjectives } from '../placement/layout/objective.ts';
import { judgeCopies } from '../tests/placement/support/least.ts';
import {
  copiesOf,
  detoursOf,
  fingerprintOf,
  hasCaps,
  hasStaleSurplus,
  isByHand,
  leaderMovesOf,
  MAX_PASSES,
  needsApproval,
  rankAt,
  rowsAlone,
  runApproving,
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
    record: { type: 'string' },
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
const ends: Record<number, string[]> = {};
const [first, clusters] = [Number(values.seed), Number(values.clusters)];

for (let seed = first; seed < first + clusters; seed++) {
  let phases = 0;
  trial(seed, (start) => {
    const [theirs, ours] = [run(other, start, false), run(own, start, needsApproval(seed))];
    const column = hasCaps(start) ? 2 : 0;
    const bound = ours.phase.layouts.length === 1 ? ours.phase.layouts[0]?.copiesLowerBound : undefined;
    add(column, figures(start, theirs, ours, bound));
    add(column + 1, { ...figures(start, ours, theirs, bound), 'phases with approval': needsApproval(seed) });
    if (seed % AGAIN_EVERY === 0 && !needsApproval(seed) && ours.phase.moves.length > 1 && !isByHand(start))
      add(column + 1, again(start, ours.phase));
    if (compareObjectives(ours.objective, theirs.objective) > 0)
      console.error(
        `seed ${seed}, phase ${phases}, ${COLUMNS[column + 1]} ${ours.objective.join()}, other ${theirs.objective.join()}`,
      );
    const { inVain } = copiesOf(start, ours.phase);
    const detours = inVain > 0 ? detoursOf(start, needsApproval(seed)) : 0;
    add(column + 1, { 'phases whose copies in vain are all detours': inVain > 0 && inVain <= detours });
    if (inVain > 0)
      console.error(`seed ${seed}, phase ${phases}: ${inVain} copies in vain, ${detours} detours`);
    const parts = theirs.objective.some((part) => part > 0) ? theirs.objective : [];
    (ends[seed] ??= [])[phases++] = [fingerprintOf(start), ...parts].join();
    return ours.phase.cluster;
  });
}
if (values.record !== undefined) writeFileSync(values.record, JSON.stringify(ends));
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

function run(build: typeof Placement, start: ClusterFile, approving: boolean): Run {
  const before = process.cpuUsage();
  const phase = approving
    ? runApproving(start, build)
    : build.simulate(start, { events: [], maxPasses: MAX_PASSES }).phases[0]!;
  const { user, system } = process.cpuUsage(before);
  return { phase, cpuSeconds: (user + system) / 1e6, objective: rankAt(start, phase.cluster) };
}

/** Whether further moves would balance these rows better, as a new layout or, without caps, a plain flow finds. */
function couldBeBetter({ policy }: ClusterFile, phase: Phase): boolean {
  const end = { ...rowsAlone(phase.cluster), policy };
  if (compareObjectives(rankAt(end, runToRest(end).cluster), rankAt(end, end)) < 0) return true;
  try {
    if (!hasCaps(end)) judgeCopies({ cluster: end });
    return false;
  } catch {
    return true;
  }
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
    'a level is off though room allows':
      !isByHand(start) && objective.slice(1).some((part) => part > 0) && couldBeBetter(start, phase),
    'minimum of leadership moves claimed': phase.minimumLeaderMoves !== null,
    'claimed but not kept':
      phase.minimumLeaderMoves !== null && phase.minimumLeaderMoves !== leaderMovesOf(phase),
    'phases with copies in vain': inVain > 0,
    'of these, with a surplus copy out of sync': inVain > 0 && hasStaleSurplus(start),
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
