import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Process } from '../support/processes/cluster.ts';

const BENCHMARK = join(import.meta.dirname, '../../bench/service/service.ts');

it('the benchmark of a service prints a row for a scene, and skips a peer that is missing', async () => {
  const flags = '--systems evenkeel,effect --scenes sigterm --workers 2 --shards 2';
  const bench = new Process(flags.split(' '), {}, BENCHMARK);
  expect((await bench.exited).code, bench.stderr).toBe(0);
  expect(bench.stdout).toMatch(/^\| SIGTERM of an owner \| evenkeel \|.* \| 0 of [\d,]+ \| 1 \(1\) \|$/m);
  expect(bench.stderr).toContain('Effect cluster is not measured');
});
