import { paint, painted, type Tone } from '../../framework/output/colour.ts';
import { counted, resourceText } from '../../framework/output/output.ts';
import { countText, type Frame, type Setting } from './frame.ts';
import { clipped, leaderTable } from './leader-table.ts';
import { busiestText, loadBars } from './load-bars.ts';
import type { ShownMove } from './moves.ts';
import { suggestions } from '../suggestions.ts';

const MAX_MOVES = 15;

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

/** The parts of the screen, in the order in which a small terminal keeps them. */
const PARTS = [
  'status',
  'warning',
  'load',
  'worst',
  'suggestion',
  'legend',
  'lastMove',
  'total',
  'nextWorst',
  'gap',
  'recentMove',
  'raft',
  'banner',
  'resource',
  'olderMove',
] as const;

interface Line {
  readonly part: (typeof PARTS)[number];
  readonly text: string;
}

/** Returns the screen while the cluster starts: as many of the last steps as fit. */
export function startPicture(
  steps: readonly string[],
  { banner, warnings }: Setting,
  { columns, rows }: Size,
): string[] {
  const loud = warnings.map((text) => paint('bad', clipped(text, columns)));
  const lines = [...banner, '', ...steps].map((text) => clipped(text, columns));
  return [...loud, ...lines.slice(-Math.max(1, rows - loud.length))].slice(-rows);
}

/** Returns the screen for a frame, with the marks of `paint`. It fits the size, and begins with the status. */
export function picture(frame: Frame, setting: Setting, size: Size, mayTry = true): string[] {
  const line = (part: Line['part'], text = '', tone: Tone | null = null): Line => ({
    part,
    text: paint(tone, clipped(text, size.columns)),
  });
  const table = leaderTable(frame, size.columns);
  const resources = table.resources.map((text, i): Line => ({
    part: i < 1 ? 'worst' : i < 5 ? 'nextWorst' : 'resource',
    text,
  }));
  const moves = frame.finished
    .slice(-MAX_MOVES)
    .reverse()
    .map((move, i) => line(i < 1 ? 'lastMove' : i < 3 ? 'recentMove' : 'olderMove', moveText(move)));
  // The commands are not clipped but wrapped by the terminal, since a command that is cut off is useless.
  const commands = suggestions(frame, setting).map((text): Line => ({ part: 'suggestion', text }));
  const isAtRest = mayTry && frame.state !== 'starting' && frame.state !== 'balancing';
  const legend = line('legend');
  const bars = loadBars(frame).map(({ text, tone }) => line('load', text, tone));
  const kept = fit(size, [
    line('status', ...status(frame)),
    ...setting.warnings.map((text) => line('warning', text, 'bad')),
    ...(frame.troubles.length === 0 ? [] : [line('warning', frame.troubles.join(', '), 'warning')]),
    ...(frame.results ?? []).map((text) => line('warning', text)),
    ...setting.banner.map((text) => line('banner', text)),
    ...(setting.consoleUrl === undefined ? [] : [line('banner', `console ${setting.consoleUrl}`)]),
    line('raft', `raft leader ${frame.leaderId ?? 'none'}, term ${frame.term}`),
    ...(bars.length === 0
      ? []
      : [line('gap'), line('load', 'LOAD in bytes a second, before → now'), ...bars]),
    line('gap'),
    { part: 'worst', text: table.head },
    ...resources,
    { part: 'total', text: table.total },
    legend,
    ...(moves.length === 0 ? [] : [line('gap'), line('recentMove', 'LAST MOVES'), ...moves]),
    ...(isAtRest
      ? [line('gap'), line('suggestion', 'TRY in another terminal (Ctrl-C here stops all)'), ...commands]
      : []),
  ]);
  const hidden = resources.filter((row) => !kept.includes(row)).length;
  return kept.map((each) =>
    each === legend ? legendText(hidden, table.hiddenBrokers, size.columns) : each.text,
  );
}

/** Leaves out the least important lines until the rest fits. */
function fit({ columns, rows }: Size, lines: readonly Line[]): Line[] {
  const kept = new Set<Line>();
  let used = 0;
  for (const line of lines.toSorted((a, b) => PARTS.indexOf(a.part) - PARTS.indexOf(b.part))) {
    used += Math.max(1, Math.ceil(painted(line.text, false).length / columns));
    if (used > rows) break;
    kept.add(line);
  }
  return lines.filter((line) => kept.has(line));
}

function status(frame: Frame): [text: string, tone: Tone] {
  const { state, brokers, minimum } = frame;
  const done = frame.finished.length;
  const busiest = busiestText(frame);
  switch (state) {
    case 'starting':
      if (busiest !== null) return [`HOT: ${busiest}; balancing begins in a moment`, 'bad'];
      return [
        minimum ? 'UNBALANCED: balancing begins in a moment' : 'READY: placement begins in a moment',
        'warning',
      ];
    case 'balancing':
      return [`BALANCING: ${countText(done, minimum)} leadership moves done`, 'warning'];
    case 'balanced':
      if (done === 0) return ['BALANCED: nothing to move', 'good'];
      return [
        `BALANCED after ${counted(done, 'move')}${done === minimum ? ', the proven minimum' : ''}`,
        'good',
      ];
    case 'waiting':
      if (brokers.some(({ lifecycle }) => lifecycle === 'draining'))
        return ['WAITING: the drain may need one more broker', 'warning'];
      return ['WAITING: `placement status` says for what', 'warning'];
    case 'paused':
      return ['PAUSED: nothing moves until `placement resume`', 'warning'];
    case 'no quorum':
      return ['NO QUORUM: this is the last known state', 'bad'];
  }
}

function moveText({ shard, from, to, reason, led }: ShownMove): string {
  const counts = reason === 'balance' ? `: led ${led[0]} against ${led[1]}` : '';
  return `${resourceText(shard)} ${from} → ${to}, ${reason}${counts}`;
}

function legendText(rows: number, brokers: number, columns: number): string {
  const hidden = [
    ...(rows > 0 ? [counted(rows, 'row')] : []),
    ...(brokers > 0 ? [counted(brokers, 'broker')] : []),
  ];
  const short = `shards led, before → now${hidden.length === 0 ? '' : `; ${hidden.join(', ')} hidden`}`;
  const long = `${short}; spread is most minus fewest`;
  return long.length <= columns ? long : clipped(short, columns);
}
