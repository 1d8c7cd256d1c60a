import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Process } from '../support/processes/cluster.ts';

const BENCHMARK = join(import.meta.dirname, '../../bench/scale/breadth.ts');

it('the benchmark of breadth measures each interface, reaches open moves, and has a case for every read method', async () => {
  const titles = [
    ...['rpc shard.show', 'http shard.show', 'sdk shard.show', 'cli shard show shard', 'console shard'].map(
      (name) => `at rest: ${name}`,
    ),
    'moves are open: metrics',
  ];
  const flags = ['--shards', '50', '--shapes', 'tiny', '--cases', `^(${titles.join('|')})$`];
  const bench = new Process(flags, {}, BENCHMARK);
  expect((await bench.exited).code, bench.stdout + bench.stderr).toBe(0);
  for (const title of titles)
    expect(bench.stdout).toMatch(new RegExp(`^\\| tiny \\| ${title}( \\| [\\d,]+ → [\\d,]+){3} \\|`, 'm'));
  expect(bench.stdout).not.toContain('without a case');
  expect(bench.stderr).toMatch(/moves are open \(moves: [1-9]\d* open/);
});
