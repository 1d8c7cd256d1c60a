/**
 * The commands `plan`, `simulate` and `kafka plan` on clusters with uneven racks, sizes and loads. Each figure is the CPU of
 * a whole command, as the median of its turns. With `--release`, another built checkout takes turns with this one. Linux only.
 *   npm run bench -- commands [--sizes 1000,10000,100000] [--seed 1] [--turns 3] [--match joins] [--release DIRECTORY]
 */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type * as Placement from '../../placement/index.ts';
import type * as Files from '../../src/cluster-file/library.ts';
import { built, THIS_BUILD } from '../support/built.ts';
import { median, numbers } from '../support/load.ts';
import { drawAgedCluster, kafkaFilesOf, type AgedCluster } from '../support/planner/aged-clusters.ts';

const { values } = parseArgs({
  options: {
    sizes: { type: 'string', default: '1000,10000,100000' },
    seed: { type: 'string', default: '1' },
    turns: { type: 'string', default: '3' },
    match: { type: 'string', default: '' },
    release: { type: 'string' },
  },
});
const builds = values.release === undefined ? [THIS_BUILD] : [THIS_BUILD, values.release];
const { simulate } = await built<typeof Placement>('placement/index.js');
const { parseClusterFile } = await built<typeof Files>('src/cluster-file/library.js');
using directory = mkdtempDisposableSync(join(tmpdir(), 'evenkeel-bench-'));
const OUT = join(directory.path, 'out');
const USAGE = join(directory.path, 'usage.json');
const REPORTER = saved(
  'usage.cjs',
  `process.on('exit', () => require('node:fs').writeFileSync(${JSON.stringify(USAGE)}, JSON.stringify(process.resourceUsage())));`,
);

function saved(name: string, text: string): string {
  writeFileSync(join(directory.path, name), text);
  return join(directory.path, name);
}

/** Returns the cluster after evenkeel has balanced it. */
function settled(cluster: AgedCluster): AgedCluster {
  const { phases } = simulate(parseClusterFile(JSON.stringify(cluster)), { events: [] });
  const rows = new Map(phases[0]!.cluster.assignments.map((row) => [row.shard, row]));
  const assignments = cluster.assignments.map((row) => {
    const { leader, replicas } = rows.get(row.shard)!;
    return { ...row, leader, replicas };
  });
  return { ...cluster, assignments };
}

/** Each case writes its files, and returns the arguments of its command. */
function casesOf(aged: AgedCluster): Record<string, () => string[]> {
  let balanced: AgedCluster | undefined;
  const onBalanced = (command: string, changes: object) => (): string[] => {
    balanced ??= settled(aged);
    return [command, '-f', saved('cluster.json', JSON.stringify({ ...balanced, ...changes }))];
  };
  const [first, ...others] = aged.brokers;
  const joined = { brokers: [...aged.brokers, { ...first, id: 'new' }] };
  const drained = { brokers: [{ ...first, drain: true }, ...others] };
  const topic = { name: 'new', shards: 12, replicationFactor: 3 };
  const racks = aged.brokers.map(({ id, zone }) => `${id}=${zone}`).join();
  return {
    '`plan`, the first layout': onBalanced('plan', { assignments: [] }),
    '`plan`, a new topic': onBalanced('plan', { resources: [...aged.resources, topic] }),
    '`plan`, a broker joins': onBalanced('plan', joined),
    '`plan`, a drain': onBalanced('plan', drained),
    '`simulate`, a drain': onBalanced('simulate', drained),
    '`kafka plan`': () => [
      ...['kafka', 'plan', '--racks', racks, '--capacity', '9000TB', '--out', OUT],
      ...Object.entries(kafkaFilesOf(aged)).flatMap(([option, text]) => [`--${option}`, saved(option, text)]),
    ],
  };
}

function cpuSecondsOf(build: string, args: readonly string[]): number {
  rmSync(OUT, { recursive: true, force: true });
  const program = ['--require', REPORTER, join(build, 'dist/src/main.js')];
  execFileSync(process.execPath, [...program, ...args], { stdio: ['ignore', 'ignore', 'inherit'] });
  const { userCPUTime, systemCPUTime } = JSON.parse(readFileSync(USAGE, 'utf8')) as NodeJS.ResourceUsage;
  return (userCPUTime + systemCPUTime) / 1e6;
}

console.log('| shards | brokers | command | CPU, s | the release, s | ratio |');
console.log('| ---: | ---: | --- | ---: | ---: | ---: |');
for (const shards of numbers(values.sizes)) {
  const aged = drawAgedCluster(shards, Number(values.seed));
  for (const [name, prepare] of Object.entries(casesOf(aged))) {
    if (!new RegExp(values.match).test(name)) continue;
    const args = prepare();
    const turns = Array.from({ length: Number(values.turns) }, () =>
      builds.map((build) => cpuSecondsOf(build, args)),
    );
    const [own = NaN, other] = builds.map((_, i) => median(turns.map((turn) => turn[i]!)));
    const compared = other === undefined ? ['', ''] : [other.toFixed(1), (own / other).toFixed(2)];
    console.log(`| ${[shards, aged.brokers.length, name, own.toFixed(1), ...compared].join(' | ')} |`);
  }
}
