import { basename, relative } from 'node:path';
import type { CliEnvironment } from '../framework/environment.ts';
import { resourceText } from '../framework/output/output.ts';
import type { Frame, Setting } from './screen/frame.ts';

/** Returns the words that start this program from the current folder. */
export function programName({ env }: CliEnvironment): string {
  const [, main = ''] = process.argv;
  if (env['npm_command'] === 'exec') return 'npx evenkeel';
  if (basename(main) === 'evenkeel' && !main.includes('node_modules')) return 'evenkeel';
  const path = relative('.', main);
  return `node ${path.startsWith('..') ? main : path}`;
}

/** Returns three commands that suit the cluster as it is, after the lines that they need. */
export function suggestions(frame: Frame, { exports, program }: Setting): string[] {
  const [resource] = Object.keys(frame.now);
  const shard = frame.finished[0]?.shard ?? `${resource}/0`;
  const explain = resource === undefined ? 'broker list' : `shard explain ${resourceText(shard)}`;
  return [
    ...exports,
    ...['cluster health', explain, nextChange(frame)].map((words) => `${program} ${words}`),
  ];
}

function nextChange({ state, brokers, now, load }: Frame): string {
  const draining = brokers.find(({ lifecycle }) => lifecycle === 'draining');
  if (state === 'no quorum') return 'cluster status';
  if (state === 'paused') return 'placement resume';
  if (draining !== undefined) return `broker undrain ${draining.id}`;
  if (state === 'waiting') return 'placement status';
  if (load !== undefined) return 'placement levels --by load';
  return 'stream:ads' in now ? 'placement levels' : 'stream create ads --shards 9';
}
