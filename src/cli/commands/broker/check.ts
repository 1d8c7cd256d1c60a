import { parseTimeout } from '../../framework/arguments.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

const DEFAULT_STEP_MS = 20_000;

/** Adds `broker check`, which tests somebody's worker or broker against a throw-away cluster. */
export function addBrokerCheck(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('check <command...>')
    .description('run your worker or broker on a throw-away cluster, and say which rule it breaks')
    .example('broker check -- python3 worker.py')
    .option('--step-timeout <duration>', 'how long each wait may take (20s, at most 60s)', parseTimeout);
  command.action(async (words: string[]) => {
    const { stepTimeout = DEFAULT_STEP_MS } = command.opts<{ stepTimeout?: number }>();
    const { runCheck } = await import('../../check/run.ts');
    await runCheck(environment, words, stepTimeout);
  });
}
