import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Process } from '../support/processes/cluster.ts';

const BENCHMARK = join(import.meta.dirname, '../../bench/streams/streams.ts');

it('real brokers are balanced and restarted, and move a shard, under producers that never pause', async () => {
  const flags = '--scenes balance,restart,large --large-mib 20 --producers 12 --rate-s 1';
  const bench = new Process(flags.split(' '), {}, BENCHMARK);
  expect((await bench.exited).code, bench.stdout + bench.stderr).toBe(0);
  expect(bench.stdout.match(/\| 0 of [1-9][\d,]* \|$/gm)).toHaveLength(3);
}, 600_000);
