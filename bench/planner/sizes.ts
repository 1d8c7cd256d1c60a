/**
 * One broker in ten joins a level cluster in three zones, without sizes, with skewed sizes, and under a `sizeTolerance`.
 *   npm run bench -- sizes [--shards 10000,100000]
 */
import { parseArgs } from 'node:util';
import type { ClusterFile } from '../../placement/index.ts';
import { layout } from '../../placement/layout/index.ts';
import { broker, snapshot } from '../../tests/placement/support/rows.ts';
import { levelCluster, skewed } from '../../tests/placement/support/skewed.ts';
import { numbers } from '../support/load.ts';

const BROKERS = { old: 90, added: 9 };
const SHARDS_OF_A_STREAM = 50;
const TOLERANCE = 2;

const { values } = parseArgs({ options: { shards: { type: 'string', default: '10000,100000' } } });

console.log(
  '| shards | sizes | CPU, in times that without | copies | emptiest and fullest broker, in times the mean |',
);
console.log('| ---: | --- | ---: | ---: | ---: |');
for (const shards of numbers(values.shards)) {
  const level = levelCluster({
    brokers: BROKERS.old,
    streams: shards / SHARDS_OF_A_STREAM,
    shards: SHARDS_OF_A_STREAM,
  });
  const added = Array.from({ length: BROKERS.added }, (_, b) => broker(`n${b}`, { zone: `z${b % 3}` }));
  const blind = { ...level, brokers: [...level.brokers, ...added] };
  const sized = skewed(blind, 'sizeBytes', { skew: 0.6, seed: 1 });
  const tolerant = { ...sized, policy: { ...sized.policy, sizeTolerance: TOLERANCE } };
  const runs = {
    none: measure(blind),
    skewed: measure(sized),
    [`sizeTolerance ${TOLERANCE}`]: measure(tolerant),
  };
  for (const [name, { cpuMs, copies, range }] of Object.entries(runs)) {
    const cpu = `${Math.round(cpuMs)} ms, ${(cpuMs / runs.none.cpuMs).toFixed(2)}`;
    console.log(`| ${shards} | ${name} | ${cpu} | ${copies} | ${range} |`);
  }
}

/** Measures the second of two layouts, so that the code is compiled. */
function measure(file: ClusterFile): { cpuMs: number; copies: number; range: string } {
  const rows = snapshot({ ...file, layout: null });
  layout(rows);
  const before = process.cpuUsage();
  const { copies, bytes } = layout(rows);
  const { user, system } = process.cpuUsage(before);
  const ends = Object.values(bytes?.after ?? {});
  const mean = ends.reduce((sum, own) => sum + own, 0) / ends.length;
  const range = [Math.min(...ends), Math.max(...ends)].map((own) => (own / mean).toFixed(3));
  return { cpuMs: (user + system) / 1_000, copies, range: bytes === undefined ? '–' : range.join(' to ') };
}
