// Runs parts of the nightly suite in turn, even after one has failed: `npm run test:nightly -- [PART…]`.
// Without a name it runs every part. It ends with the time and the counts of each step.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { PARTS, type Part } from './nightly-parts.ts';

/** The reports keep the message of every failure, so that a rare one can still be read when the terminal is gone. */
const REPORTS = resolve('reports');

interface Step {
  readonly title: string;
  readonly seconds: number;
  readonly passed: boolean;
}

interface Report {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
}

function runScript(title: string, script: string, variables: Record<string, string> = {}): Step {
  const beganMs = performance.now();
  const { status } = spawnSync('npm', ['run', script], {
    stdio: 'inherit',
    env: { ...process.env, ...variables },
  });
  return { title, seconds: Math.round((performance.now() - beganMs) / 1_000), passed: status === 0 };
}

function countTests(report: string): string {
  if (!existsSync(report)) return 'no report';
  const counts = JSON.parse(readFileSync(report, 'utf8')) as Report;
  return `${counts.numPassedTests} passed, ${counts.numFailedTests} failed, ${counts.numPendingTests} skipped`;
}

function runFiles({ name }: Part): Step {
  const report = join(REPORTS, `${name}.json`);
  rmSync(report, { force: true });
  const step = runScript(name, 'test:long', {
    TEST_PART: name,
    TEST_REPORT: report,
  });
  return { ...step, title: `${name}: ${countTests(report)}` };
}

function runPart(part: Part): Step[] {
  const files = part.paths.length > 0 ? [runFiles(part)] : [];
  return [...files, ...part.scripts.map((script) => runScript(`${part.name}: ${script}`, script))];
}

function main(names: readonly string[]): number {
  const known = PARTS.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    console.error(`"${unknown}" is not a part of the nightly suite. The parts are ${known.join(', ')}.`);
    return 2;
  }
  mkdirSync(REPORTS, { recursive: true });
  const chosen = PARTS.filter(({ name }) => names.length === 0 || names.includes(name));
  const steps = chosen.flatMap(runPart);
  console.log('\nseconds  result  step');
  for (const { seconds, passed, title } of steps) {
    console.log(`${String(seconds).padStart(7)}  ${passed ? 'passed' : 'FAILED'}  ${title}`);
  }
  return steps.every(({ passed }) => passed) ? 0 : 1;
}

process.exitCode = main(process.argv.slice(2));
