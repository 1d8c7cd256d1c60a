/**
 * How long short commands take, against a budget of 4.5 times `node -e 0`.
 *   npm run bench -- start
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { AdminNode } from '../../tests/support/fakes/admin-node.ts';
import { median } from '../support/load.ts';

const MAIN = process.argv[2] ?? join(import.meta.dirname, '..', '..', 'dist', 'src', 'main.js');
const ROUNDS = 11;
/** The budget is a multiple of Node's own start, so that it does not depend on the machine's speed. */
const BUDGET_FACTOR = 4.5;
const LINES = [
  '--version',
  '--help',
  'broker list',
  'cluster status',
  'shard list',
  'placement levels',
  'broker drain b1',
];

const node = await AdminNode.start();
node.node.harness.register('b1');
// Only these variables: NODE_EXTRA_CA_CERTS, for one, slows Node's own start and so would raise the budget.
const env = { PATH: process.env['PATH'], EVENKEEL_ENDPOINTS: node.address, TIMEFORMAT: '%R %U %S' };
const runs = [
  { name: 'node -e 0', args: ['-e', '0'] },
  ...LINES.map((name) => ({ name, args: [MAIN, ...name.split(' ')] })),
].map((run) => ({ ...run, wallMs: [] as number[], cpuMs: [] as number[] }));
for (let round = 0; round < ROUNDS; round += 1) {
  for (const { args, wallMs, cpuMs } of runs) {
    const { stderr } = await promisify(execFile)(
      'bash',
      ['--norc', '-c', 'time "$@"', 'bash', process.execPath, ...args],
      { env },
    );
    const [wall = NaN, user = NaN, system = NaN] = stderr
      .trim()
      .split(/\s/)
      .slice(-3)
      .map((seconds) => Math.round(1_000 * Number(seconds)));
    wallMs.push(wall);
    cpuMs.push(user + system);
  }
}
await node.stop();

const budgetOf = (time: 'wallMs' | 'cpuMs'): number => BUDGET_FACTOR * median(runs[0]?.[time] ?? []);
const rows = runs.map(({ name, wallMs, cpuMs }) => ({
  command: name,
  'wall ms': median(wallMs),
  'wall / budget': Number((median(wallMs) / budgetOf('wallMs')).toFixed(2)),
  'CPU ms': median(cpuMs),
  'CPU / budget': Number((median(cpuMs) / budgetOf('cpuMs')).toFixed(2)),
}));
console.table(rows);
if (!rows.every((row) => row['wall / budget'] <= 1)) process.exitCode = 1;
