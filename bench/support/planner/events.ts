/** What one event costs the planner of this build, and that of another. */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Placement from '../../../placement/index.ts';
import type { LayoutHeader, PlacementSnapshot, Resource } from '../../../placement/model/index.ts';
import type * as Plans from '../../../placement/plan/index.ts';
import type * as Simulated from '../../../placement/what-if/index.ts';
import { built, THIS_BUILD } from '../built.ts';
import { median } from '../load.ts';
import { brokersOf, NO_REPORTS, NOW_MS, placedBy, resourcesOf, withBroker } from './layouts.ts';
import { emptyCluster } from './scenes.ts';

const LATER_RUNS = 3;
const SWEEP_MS = 200;

interface Event {
  readonly name: string;
  readonly brokers: number;
  /** The shards of each stream, repeated until the cluster is full. */
  readonly sizes: readonly number[];
  readonly isService?: true;
  /** The zones of the brokers, in turn. Default: three of equal size. */
  readonly zones?: string;
  readonly happen: (cluster: PlacementSnapshot) => PlacementSnapshot;
}

/** CPU seconds, and what the layout moves. */
interface Cost {
  /** The first in a process, which also pays for compiling the planner. */
  readonly first: number;
  /** The median of further ones. */
  readonly later: number;
  /** The peak memory of the process, MiB. */
  readonly mib: number;
  readonly copies: number;
  readonly handOvers: number;
}

/** `pass` is what a leader does after an event, and `file` what `evenkeel plan -f` does after reading the file. */
export type Way = 'pass' | 'file';

const joining =
  (count: number, zones?: string): Event['happen'] =>
  (cluster) => ({
    ...cluster,
    brokers: [
      ...cluster.brokers,
      ...brokersFor(cluster.brokers.length + count, cluster.brokers[0]!.zone === null, zones).slice(-count),
    ],
  });
const draining: Event['happen'] = (cluster) =>
  withBroker(cluster, 'b5', { drain: true, lifecycle: 'draining' });
const creating: Event['happen'] = (cluster) => ({
  ...cluster,
  resources: [...cluster.resources, { ...cluster.resources[0]!, name: 'new', shards: 12 }],
});

const UNEVEN = { brokers: 100, sizes: [100], zones: 'abcab' };

const EVENTS: readonly Event[] = [
  { name: 'a stream of 12 is created', brokers: 99, sizes: [100], happen: creating },
  { name: 'a worker joins 1,000', brokers: 1_000, sizes: [100_000], isService: true, happen: joining(1) },
  { name: 'a broker joins 99, streams of 100', brokers: 99, sizes: [100], happen: joining(1) },
  { name: 'a broker leaves 99, streams of 100', brokers: 99, sizes: [100], happen: draining },
  { name: 'a broker joins 99, streams of 10', brokers: 99, sizes: [10], happen: joining(1) },
  { name: 'a broker leaves 99, streams of 10', brokers: 99, sizes: [10], happen: draining },
  { name: '21 brokers join 177', brokers: 177, sizes: [6, 12, 24], happen: joining(21) },
  { name: 'uneven zones: a stream of 12 is created', ...UNEVEN, happen: creating },
  { name: 'uneven zones: a broker joins a large one', ...UNEVEN, happen: joining(1, 'a') },
  { name: 'uneven zones: a broker joins the small one', ...UNEVEN, happen: joining(1, 'c') },
  { name: 'uneven zones: a broker leaves', ...UNEVEN, happen: draining },
];

function brokersFor(count: number, areWorkers: boolean, zones?: string): PlacementSnapshot['brokers'] {
  return brokersOf(count).map((row, b) => ({
    ...row,
    zone: areWorkers ? null : (zones?.[b % zones.length] ?? row.zone),
  }));
}

async function balancedCluster(
  { brokers, sizes, isService, zones }: Event,
  shards: number,
): Promise<PlacementSnapshot> {
  const { plan } = await built<typeof Plans>('placement/plan/index.js');
  const shape = { name: '', brokers, streams: 1, shards: 1, caches: 0 };
  const [stream] = resourcesOf(shape);
  const resources: Resource[] = [];
  for (let left = shards; left > 0; left -= resources.at(-1)!.shards) {
    const own = {
      name: `s${resources.length}`,
      shards: Math.min(left, sizes[resources.length % sizes.length]!),
    };
    resources.push({ ...stream!, ...own, ...(isService && { durable: false, replicationFactor: 1 }) });
  }
  const empty = {
    ...emptyCluster(shape),
    brokers: brokersFor(brokers, isService === true, zones),
    resources,
  };
  return { ...empty, assignments: placedBy(plan(empty, NO_REPORTS)) };
}

/** Prints the cost of the event in a file as a line of JSON. It runs in a process of its own. */
export async function measureEvent(file: string, build: string, way: Way): Promise<void> {
  const { Planner, planFile } = await built<typeof Placement>('placement/index.js', build);
  const { WhatIfCluster } = await built<typeof Simulated>('placement/what-if/index.js', build);
  const { layout: _none, ...rows } = JSON.parse(readFileSync(file, 'utf8')) as PlacementSnapshot;
  const cluster = way === 'pass' ? new WhatIfCluster(rows) : null;
  const run = (): LayoutHeader =>
    cluster === null
      ? planFile({ ...rows, version: 1 }).layout!
      : new Planner(cluster).pass(NOW_MS, NO_REPORTS).decided!.header;
  globalThis.gc?.();
  // The collector sweeps in other threads, whose time would count.
  await sleep(SWEEP_MS);
  const [first, ...later] = Array.from({ length: 1 + LATER_RUNS }, () => {
    const before = process.cpuUsage();
    const header = run();
    const { user, system } = process.cpuUsage(before);
    return { header, seconds: (user + system) / 1e6 };
  });
  const cost: Cost = {
    first: first!.seconds,
    later: median(later.map(({ seconds }) => seconds)),
    mib: process.resourceUsage().maxRSS / 1_024,
    copies: first!.header.copies,
    handOvers: first!.header.leaderMoves,
  };
  console.log(JSON.stringify(cost));
}

interface Comparison {
  readonly match: RegExp;
  readonly shards: number;
  /** The folder of the other build, if there is one. */
  readonly release: string | undefined;
  readonly way: Way;
  /** How often each build is measured. The builds take turns, and each figure is the median. */
  readonly turns: number;
}

/** @param run Returns the arguments of Node that call `measureEvent`. */
export async function compareEvents(
  { match, shards, release, way, turns }: Comparison,
  run: (file: string, build: string, way: Way) => readonly string[],
): Promise<void> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'evenkeel-bench-'));
  const file = join(directory.path, 'cluster.json');
  const measure = (build: string): Cost =>
    JSON.parse(execFileSync(process.execPath, run(file, build, way), { encoding: 'utf8' })) as Cost;
  const builds = release === undefined ? [THIS_BUILD] : [THIS_BUILD, release];
  const print = (cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`);
  const titles = ['first, CPU s', 'later, CPU s', 'peak MiB', 'copies', 'hand-overs'];
  if (release !== undefined) console.log('In brackets: the other build, and this one as a part of it.');
  print(['event', ...titles]);
  print(['---', ...titles.map(() => '---:')]);
  for (const event of EVENTS.filter(({ name }) => match.test(name))) {
    writeFileSync(file, JSON.stringify(event.happen(await balancedCluster(event, shards))));
    const costsByTurn = Array.from({ length: turns }, () => builds.map(measure));
    const medians = (key: keyof Cost): number[] =>
      builds.map((_, at) => median(costsByTurn.map((costs) => costs[at]![key])));
    print([
      event.name,
      costText(medians('first'), 2),
      costText(medians('later'), 2),
      costText(medians('mib'), 0),
      countText(medians('copies')),
      countText(medians('handOvers')),
    ]);
  }
}

function costText([own = NaN, other]: readonly number[], digits: number): string {
  const text = own.toFixed(digits);
  return other === undefined ? text : `${text} (${other.toFixed(digits)}, ${(own / other).toFixed(2)})`;
}

function countText([own, other]: readonly number[]): string {
  return other === undefined ? String(own) : `${own} (${other})`;
}
