import { parseArgs } from 'node:util';
import { FAULTS } from './faults/index.ts';
import { playRound, type Fault, type Report } from './round.ts';

const USAGE = `npm run chaos -- [--rounds N] [--seed S] [--jobs J] [--only A,B]

  --rounds N   rounds of each kind of fault (default 1)
  --seed S     the seed of the first round (default 1); each next round adds 1
  --jobs J     rounds at a time (default 1); most of a round is waiting
  --only A,B   kinds of fault (default all): ${FAULTS.map(({ name }) => name).join(', ')}
`;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '1' },
    seed: { type: 'string', default: '1' },
    jobs: { type: 'string', default: '1' },
    only: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

/** Exits because the arguments are invalid. */
function usage(problem: string): never {
  console.error(`${problem}\n\n${USAGE}`);
  process.exit(2);
}

function count(flag: string, text: string): number {
  if (!/^\d{1,9}$/.test(text)) usage(`${flag} must be a whole number, not ${text}`);
  return Number(text);
}

function chosen(names: string | undefined): readonly Fault[] {
  if (names === undefined) return FAULTS;
  return names.split(',').map((name) => {
    return FAULTS.find((fault) => fault.name === name) ?? usage(`unknown kind of fault ${name}`);
  });
}

function print(fault: Fault, seed: number, seconds: number, report: Report): void {
  const { failures, notes, acknowledged, longestGapMs, longestSilenceMs, said } = report;
  const result = failures.length === 0 ? 'ok  ' : 'FAIL';
  console.log(
    `${result} ${fault.name} seed ${seed}: ${acknowledged} records, unserved at most ${Math.round(longestGapMs)} ms ` +
      `(${Math.round(longestSilenceMs)} with green health), ${seconds.toFixed(0)} s; ${notes.join('; ')}`,
  );
  for (const failure of failures) console.log(`     ${failure}`);
  if (said !== '') console.log(said);
}

if (values.help) {
  console.log(USAGE);
  process.exit(0);
}
const faults = chosen(values.only);
const first = count('--seed', values.seed);
const seeds = Array.from({ length: count('--rounds', values.rounds) }, (_, round) => first + round);
const rounds = seeds.flatMap((seed) => faults.map((fault) => ({ fault, seed })));
const waiting = rounds.values();
let failed = 0;

async function work(): Promise<void> {
  for (const { fault, seed } of waiting) {
    const startedAt = performance.now();
    const report = await playRound(fault, seed);
    if (report.failures.length > 0) failed++;
    print(fault, seed, (performance.now() - startedAt) / 1000, report);
  }
}

await Promise.all(Array.from({ length: Math.max(1, count('--jobs', values.jobs)) }, work));
console.log(`\n${rounds.length} rounds, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
