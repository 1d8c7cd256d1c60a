import { expect, it } from 'vitest';
import { DEFAULT_MAX_PASSES, simulate, splitShard, type Assignment } from '../../placement/index.ts';
import { parseClusterFile } from '../../src/cluster-file/index.ts';
import { readPage } from './pages.ts';

const BROKERS = ['b1', 'b2', 'b3'];
const STREAM = 'stream:perf-quorum';
/** From one shard to the next, px. */
const PITCH = 13;

const text = (x: number, y: number, words: string, style = ''): string =>
  `<text x="${x}" y="${y}" ${style}>${words}</text>`;
const box = (x: number, y: number, isMarked: boolean): string =>
  `<rect x="${x}" y="${y}" width="11" height="22" rx="2" fill="${isMarked ? '#d9480f' : '#b6c2cf'}"/>`;

/** One row for each broker, with a box for each shard that it leads. */
function panel(x: number, title: string, rows: readonly Assignment[]): string[] {
  const brokers = BROKERS.flatMap((broker, n) => {
    const y = 52 + 32 * n;
    const led = rows.filter(({ leader }) => leader === broker);
    const marked = led.filter(({ shard }) => splitShard(shard).resource === STREAM).length;
    return [
      text(x, y + 16, broker),
      ...led.map((_, i) => box(x + 26 + PITCH * i, y, i < marked)),
      text(x + 364, y + 16, `${marked} of ${led.length}`, 'text-anchor="end"'),
    ];
  });
  return [text(x, 34, title, 'font-weight="bold"'), ...brokers];
}

it('the picture of the README shows what the planner does with the example (-u draws it)', async () => {
  const file = parseClusterFile(readPage('examples/lopsided.json'));
  const after =
    simulate(file, { events: [], maxPasses: DEFAULT_MAX_PASSES }).phases[0]?.cluster.assignments ?? [];
  const before = new Map(file.assignments.map(({ shard, leader }) => [shard, leader]));
  const moves = after.filter(({ shard, leader }) => before.get(shard) !== leader).length;
  const svg = [
    '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 840 196" width="840" font-family="sans-serif" font-size="14" fill="#1f2933">',
    '<title>The shards that each broker leads, before and after levelling</title>',
    '<rect width="840" height="196" rx="8" fill="#f6f8fa"/>',
    ...panel(20, 'Even in total, lopsided in one stream', file.assignments),
    '<path d="M404 95h32m-9-8 9 8-9 8" fill="none" stroke="#1f2933" stroke-width="2"/>',
    ...panel(456, `After ${moves} moves: level in every stream`, after),
    ...[box(46, 158, true), text(64, 174, 'leads a shard of perf-quorum')],
    ...[box(300, 158, false), text(318, 174, 'leads another shard')],
    '</svg>\n',
  ];
  await expect(svg.join('\n')).toMatchFileSnapshot('../../docs/levelling.svg');
});
