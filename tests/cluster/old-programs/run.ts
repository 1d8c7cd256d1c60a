// Runs vitest in a workspace, and reads its report.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

export interface Outcome {
  /** The file and the titles, joined by ` > `. A file that fails outside its tests has only its path. */
  readonly name: string;
  readonly status: string;
  /** A test with soft assertions can have several. */
  readonly failures: readonly string[];
}

interface FileReport {
  readonly name: string;
  readonly status: string;
  readonly message: string;
  readonly assertionResults: readonly {
    readonly ancestorTitles: readonly string[];
    readonly title: string;
    readonly status: string;
    readonly failureMessages: readonly string[];
  }[];
}

/** Runs the tests of a workspace, and returns the outcome of each. */
export async function runTests(folder: string, signal: AbortSignal): Promise<Outcome[]> {
  const report = join(folder, 'report.json');
  const args = [
    'node_modules/vitest/vitest.mjs',
    'run',
    '--reporter=dot',
    '--reporter=json',
    `--outputFile=${report}`,
  ];
  // With `CI` and without `UPDATE`, no test writes the text that it expects.
  const env = { ...process.env, CI: '1', UPDATE: undefined };
  const vitest = spawn(process.execPath, args, {
    cwd: folder,
    env,
    signal,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let errors = '';
  vitest.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
  await once(vitest, 'close');
  if (!existsSync(report)) throw new Error(`vitest wrote no report: ${errors}`);
  const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as { testResults: FileReport[] };
  const outcomes = testResults.flatMap((file) => outcomesOf(relative(folder, file.name), file));
  // The report lacks the errors that no test has caught.
  const unhandled = /Unhandled Errors[^]*/.exec(errors)?.[0];
  if (unhandled !== undefined) outcomes.push({ name: 'the run', status: 'failed', failures: [unhandled] });
  return outcomes;
}

function outcomesOf(path: string, { status, message, assertionResults }: FileReport): Outcome[] {
  const tests = assertionResults.map((test) => ({
    name: [path, ...test.ancestorTitles, test.title].join(' > '),
    status: test.status,
    failures: test.failureMessages,
  }));
  const failsOutsideTests =
    status === 'failed' && (message !== '' || tests.every((test) => test.status !== 'failed'));
  return failsOutsideTests ? [...tests, { name: path, status, failures: [message] }] : tests;
}
