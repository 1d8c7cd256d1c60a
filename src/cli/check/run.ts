import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { printable } from '../../platform/text/printable.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { CliExit } from '../framework/run.ts';
import { checkRunnable } from './program.ts';
import { RULES, Violation } from './rules.ts';
import { STEPS } from './steps.ts';
import { Trial } from './trial.ts';

const EXIT_BROKEN_RULE = 1;
const EXIT_INTERRUPTED = 130;

/**
 * Runs a program through every step, and prints a line for each. It stops at the first broken rule.
 *
 * @param patienceMs - how long each wait may take.
 */
export async function runCheck(
  environment: CliEnvironment,
  command: readonly string[],
  patienceMs: number,
): Promise<void> {
  if (process.platform === 'win32')
    throw new EvenkeelError(
      'refused',
      'broker check pauses processes, which Windows cannot do: run it in WSL',
    );
  checkRunnable(command[0] ?? '', environment.env);
  const directory = await mkdtemp(join(tmpdir(), 'evenkeel-check-'));
  const trial = new Trial({ environment, command, directory, patienceMs });
  const interrupt = (): void => trial.fail(new CliExit(EXIT_INTERRUPTED));
  const stopListening = environment.onInterrupt(interrupt);
  // A closed output pipe counts as an interrupt. Otherwise it would end the check and leave the program
  // running.
  environment.onOutputLost(interrupt);
  try {
    await trial.ready();
    await runSteps(trial);
  } finally {
    await trial.close();
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
    stopListening();
  }
}

async function runSteps(trial: Trial): Promise<void> {
  const { out } = trial.environment;
  const pair = { first: await trial.start('c1'), second: await trial.start('c2') };
  for (const step of STEPS) {
    const name = step.name.padEnd(10);
    try {
      const skipped = await step.run(trial, pair);
      out(skipped === undefined ? `ok    ${name} ${step.shows}\n` : `skip  ${name} ${skipped}\n`);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      out(`FAIL  ${name} ${printable(error.message)}\n\nbroken rule "${error.rule}": ${RULES[error.rule]}\n`);
      const lines = trial.subjects.get(error.who)?.program?.output ?? [];
      if (lines.length > 0) out(`\nthe last output of ${error.who}:\n`);
      for (const line of lines) out(`  ${printable(line)}\n`);
      throw new CliExit(EXIT_BROKEN_RULE);
    }
  }
  out('\nno rule was broken\n');
}
