/**
 * Imports a million shards into three real processes and exports them again, with no extra flag. Linux only.
 *   npm run bench -- import [--shards 1000000]
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster } from '../../tests/support/processes/cluster.ts';
import { residentMib } from '../../tests/support/processes/sized-cluster.ts';

const { values } = parseArgs({ options: { shards: { type: 'string', default: '1000000' } } });
const PER_STREAM = 100;
const BROKERS = Array.from({ length: 100 }, (_, n) => `b${n}`);

function clusterFile(streams: number): string {
  const resources = Array.from({ length: streams }, (_, n) => ({
    name: `s${n}`,
    shards: PER_STREAM,
    replicationFactor: 3,
  }));
  const assignments = resources.flatMap(({ name }) =>
    Array.from({ length: PER_STREAM }, (_, n) => {
      const replicas = [0, 1, 2].map((k) => BROKERS[(n + k) % BROKERS.length]);
      return { shard: `stream:${name}/${n}`, leader: replicas[0], replicas };
    }),
  );
  const brokers = BROKERS.map((id) => ({ id }));
  return JSON.stringify({ version: 1, brokers, resources, assignments });
}

const cluster = await Cluster.start();

async function measure(command: string, ...args: string[]): Promise<void> {
  const beganAtMs = performance.now();
  const { code, stderr } = await cluster.cli(command, ...args);
  if (code !== 0) throw new Error(`${command}: ${stderr}`);
  const seconds = ((performance.now() - beganAtMs) / 1_000).toFixed(1);
  const memory = cluster.nodes.map((_, node) => residentMib(cluster, node));
  console.log(`| ${command} | ${seconds} | ${memory.join(' / ')} |`);
}

try {
  const file = join(cluster.directory, 'cluster.json');
  const streams = Math.ceil(Number(values.shards) / PER_STREAM);
  writeFileSync(file, clusterFile(streams));
  console.log('| command | seconds | resident MiB of each node |\n| --- | ---: | ---: |');
  await measure('import', '-f', file);
  await measure('export', '--out', file);
  const { assignments } = JSON.parse(readFileSync(file, 'utf8')) as { assignments: unknown[] };
  if (assignments.length !== streams * PER_STREAM)
    throw new Error(`the export has ${assignments.length} assignments`);
} finally {
  await cluster.stop();
}
