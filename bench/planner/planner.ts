/**
 * The planner at three sizes, beside a striped round robin and a greedy placer. Each layout runs in two processes: one calls the
 * planner itself, the other uses the planner's thread as a node does. Linux only.
 *   npm run bench -- planner [--layouts 0,1,2] [--match 'joins|dies']
 * With `--events` it measures what single events cost, beside another built checkout.
 *   npm run bench -- planner --events [--release DIRECTORY] [--turns 1] [--shards 100000] [--match joins] [--way pass|file]
 * The way `pass` is what a Raft leader does after the event, and `file` is what `evenkeel plan -f` does.
 * Set `NODE_OPTIONS=--max-semi-space-size=16` to compare peak memory, which otherwise depends on when V8 enlarges
 * its young generation.
 * With `--sweep` it looks for slow cases among random clusters with caps, weights, constraints and more.
 *   npm run bench -- planner --sweep [--sizes 300,3000,30000] [--clusters 20] [--release DIRECTORY]
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { compareEvents, measureEvent, type Way } from '../support/planner/events.ts';
import { LAYOUTS, type Layout } from '../support/planner/layouts.ts';
import { measurePasses } from '../support/planner/passes.ts';
import { sweep } from '../support/planner/sweep.ts';
import { printTables, type Measured } from '../support/planner/table.ts';
import { measureStops } from '../support/planner/thread.ts';
import { numbers } from '../support/load.ts';

const HEAP_MIB = 8_192;

const { values } = parseArgs({
  options: {
    layouts: { type: 'string', default: '0,1,2' },
    match: { type: 'string', default: '' },
    passes: { type: 'string' },
    stops: { type: 'string' },
    sweep: { type: 'boolean' },
    sizes: { type: 'string', default: '300,3000,30000' },
    clusters: { type: 'string', default: '20' },
    events: { type: 'boolean' },
    event: { type: 'string' },
    way: { type: 'string', default: 'pass' },
    turns: { type: 'string', default: '1' },
    release: { type: 'string' },
    shards: { type: 'string', default: '100000' },
  },
});

if (values.event !== undefined) await measureEvent(values.event, values.release!, values.way as Way);
else if (values.sweep === true) {
  const builds = values.release === undefined ? ['.'] : ['.', values.release];
  await sweep({ sizes: numbers(values.sizes), clusters: Number(values.clusters), builds });
} else if (values.events === true) {
  const node = [...process.execArgv, `--max-old-space-size=${HEAP_MIB}`, import.meta.filename];
  await compareEvents(
    {
      match: new RegExp(values.match),
      shards: Number(values.shards),
      release: values.release,
      way: values.way as Way,
      turns: Number(values.turns),
    },
    (file, build, way) => [...node, '--event', file, '--release', build, '--way', way],
  );
} else if (values.passes !== undefined)
  await measurePasses(layoutOf(Number(values.passes)), new RegExp(values.match));
else if (values.stops !== undefined)
  await measureStops(layoutOf(Number(values.stops)), new RegExp(values.match));
else {
  let before: Measured | null = null;
  for (const n of numbers(values.layouts)) {
    const passes = await rowsOf(['--expose-gc', import.meta.filename, '--passes', String(n)]);
    const stops = await rowsOf(['--expose-gc', import.meta.filename, '--stops', String(n)]);
    const measured: Measured = { layout: layoutOf(n), rows: [...passes, ...stops] };
    printTables(measured, before);
    before = measured;
  }
}

/** Returns the rows that a separate process prints. If it fails, returns the rows before the failure. */
async function rowsOf(args: readonly string[]): Promise<Measured['rows']> {
  const all = [...process.execArgv, `--max-old-space-size=${HEAP_MIB}`, ...args, `--match=${values.match}`];
  const child = spawn(process.execPath, all, { stdio: ['ignore', 'pipe', 'inherit'] });
  let text = '';
  const ended = once(child, 'close');
  for await (const chunk of child.stdout.setEncoding('utf8')) text += String(chunk);
  const [code, signal] = (await ended) as [number | null, string | null];
  if (code !== 0) {
    console.error(`${args.slice(-2).join(' ')} ended with ${code ?? signal}`);
    process.exitCode = 1;
  }
  const rows = text.split('\n').filter((line) => line !== '');
  return rows.map((line) => JSON.parse(line) as Measured['rows'][number]);
}

function layoutOf(n: number): Layout {
  const layout = LAYOUTS[n];
  if (layout === undefined) throw new Error(`no layout ${n}`);
  return layout;
}
