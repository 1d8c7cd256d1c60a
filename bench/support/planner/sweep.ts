import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Placement from '../../../placement/index.ts';
import type * as Files from '../../../src/cluster-file/library.ts';
import { drawCluster } from './random-clusters.ts';

interface Sweep {
  readonly sizes: readonly number[];
  readonly clusters: number;
  readonly builds: readonly string[];
}

/** Returns a function that plans a cluster file with this build, and returns the CPU seconds of that. */
async function loadBuild(build: string): Promise<(text: string) => number> {
  const load = (path: string): Promise<unknown> => import(pathToFileURL(resolve(build, 'dist', path)).href);
  const { planFile } = (await load('placement/index.js')) as typeof Placement;
  const { parseClusterFile } = (await load('src/cluster-file/library.js')) as typeof Files;
  return (text) => {
    const file = parseClusterFile(text);
    const before = process.cpuUsage();
    planFile(file);
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1e6;
  };
}

/** Plans random clusters of each size, with the builds in turn, and prints the median and the worst. */
export async function sweep({ sizes, clusters, builds }: Sweep): Promise<void> {
  const planners = await Promise.all(builds.map(loadBuild));
  // A few small clusters come first, so that V8's compiler is not counted.
  for (const plan of planners) for (let seed = 1; seed <= 5; seed++) plan(drawCluster(300, seed).text);
  console.log(
    '| shards | build | median, s | worst, s | the worst cluster |\n| ---: | --- | ---: | ---: | --- |',
  );
  for (const shards of sizes) {
    const runs = Array.from({ length: clusters }, (_, n) => {
      const { text, description } = drawCluster(shards, n + 1);
      const seconds = planners.map((plan) => plan(text));
      console.error(
        `${shards} shards, ${description}: ${seconds.map((each) => each.toFixed(2)).join(' and ')} s`,
      );
      return { description, seconds };
    });
    for (const [at, build] of builds.entries()) {
      runs.sort((a, b) => a.seconds[at]! - b.seconds[at]!);
      const [median, worst] = [runs[runs.length >> 1]!, runs.at(-1)!];
      const times = [median, worst].map(({ seconds }) => seconds[at]!.toFixed(2));
      console.log(`| ${[shards, build, ...times, worst.description].join(' | ')} |`);
    }
  }
}
