/** What one event costs the planner of this build, and that of another. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type * as Placement from '../../../placement/index.ts';
import type { PlacementSnapshot, Resource } from '../../../placement/model/index.ts';
import type * as Simulated from '../../../placement/what-if/index.ts';
import { built, THIS_BUILD } from '../built.ts';
import { brokersOf, NO_REPORTS, NOW_MS, placedBy, resourcesOf, withBroker } from './layouts.ts';
import { emptyCluster } from './scenes.ts';
import { timed } from './timing.ts';

const ROUNDS = 3;

interface Event {
  readonly name: string;
  readonly brokers: number;
  /** The shards of each stream, repeated until the cluster is full. */
  readonly sizes: readonly number[];
  readonly isService?: true;
  readonly happen: (level: PlacementSnapshot) => PlacementSnapshot;
}

interface Cost {
  readonly passSeconds: number;
  readonly planSeconds: number;
  readonly copies: number;
  readonly handOvers: number;
}

const joining =
  (count: number): Event['happen'] =>
  (level) => ({
    ...level,
    brokers: brokersFor(level.brokers.length + count, level.brokers[0]!.zone === null),
  });
const draining: Event['happen'] = (level) => withBroker(level, 'b5', { drain: true, lifecycle: 'draining' });
const creating: Event['happen'] = (level) => ({
  ...level,
  resources: [...level.resources, { ...level.resources[0]!, name: 'new', shards: 12 }],
});

const EVENTS: readonly Event[] = [
  { name: 'a stream of 12 is created', brokers: 99, sizes: [100], happen: creating },
  { name: 'a worker joins 1,000', brokers: 1_000, sizes: [100_000], isService: true, happen: joining(1) },
  { name: 'a broker joins 99, streams of 100', brokers: 99, sizes: [100], happen: joining(1) },
  { name: 'a broker leaves 99, streams of 100', brokers: 99, sizes: [100], happen: draining },
  { name: 'a broker joins 99, streams of 10', brokers: 99, sizes: [10], happen: joining(1) },
  { name: 'a broker leaves 99, streams of 10', brokers: 99, sizes: [10], happen: draining },
  { name: '21 brokers join 177', brokers: 177, sizes: [6, 12, 24], happen: joining(21) },
];

function brokersFor(count: number, areWorkers: boolean): PlacementSnapshot['brokers'] {
  return brokersOf(count).map((row) => (areWorkers ? { ...row, zone: null } : row));
}

async function levelCluster(
  { brokers, sizes, isService }: Event,
  shards: number,
): Promise<PlacementSnapshot> {
  const { plan } = await built<typeof Placement>('placement/index.js');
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
  const empty = { ...emptyCluster(shape), brokers: brokersFor(brokers, isService === true), resources };
  return { ...empty, assignments: placedBy(plan(empty, NO_REPORTS)) };
}

/** Prints the cost of the event in a file as a line of JSON. It runs in a process of its own. */
export async function measureEvent(file: string, build: string): Promise<void> {
  const { Planner, planFile } = await built<typeof Placement>('placement/index.js', build);
  const { WhatIfCluster } = await built<typeof Simulated>('placement/what-if/index.js', build);
  const { layout: _none, ...rows } = JSON.parse(readFileSync(file, 'utf8')) as PlacementSnapshot;
  const medianOf = (run: () => number): number =>
    Array.from({ length: ROUNDS }, run).sort((a, b) => a - b)[ROUNDS >> 1]! / 1_000;
  let moves = { copies: 0, handOvers: 0 };
  const passSeconds = medianOf(() => {
    const planner = new Planner(new WhatIfCluster(rows));
    const { value, cpuMs } = timed(() => planner.pass(NOW_MS, NO_REPORTS));
    moves = { copies: value.decided!.header.copies, handOvers: value.decided!.header.leaderMoves };
    return cpuMs;
  });
  const planSeconds = medianOf(() => timed(() => planFile({ ...rows, version: 1 })).cpuMs);
  console.log(JSON.stringify({ passSeconds, planSeconds, ...moves } satisfies Cost));
}

/** @param run Returns the arguments of Node that call `measureEvent`. */
export async function compareEvents(
  { match, shards, release }: { match: RegExp; shards: number; release: string | undefined },
  run: (file: string, build: string) => readonly string[],
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-bench-'));
  const file = join(directory, 'cluster.json');
  const costIn = (build: string): Cost =>
    JSON.parse(execFileSync(process.execPath, run(file, build), { encoding: 'utf8' })) as Cost;
  console.log(
    '| event | a pass, CPU s | `planFile`, CPU s | copies | hand-overs |\n| --- | ---: | ---: | ---: | ---: |',
  );
  try {
    for (const event of EVENTS.filter(({ name }) => match.test(name))) {
      writeFileSync(file, JSON.stringify(event.happen(await levelCluster(event, shards))));
      const own = costIn(THIS_BUILD);
      const other = release === undefined ? undefined : costIn(release);
      const time = (key: keyof Cost): string =>
        own[key].toFixed(2) +
        (other ? ` (${other[key].toFixed(2)}, ${(other[key] / own[key]).toFixed(1)} times)` : '');
      const count = (key: keyof Cost): string => `${own[key]}${other ? ` (${other[key]})` : ''}`;
      console.log(
        `| ${[event.name, time('passSeconds'), time('planSeconds'), count('copies'), count('handOvers')].join(' | ')} |`,
      );
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
}
