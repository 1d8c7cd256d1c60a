import { buildProgram, processEnvironment, runProgram } from './cli/index.ts';
import { hardenProcess } from './platform/process/harden.ts';
import { endOnUnhandledSignals } from './platform/process/signals.ts';

/** Runs the command line of this process, and ends the process with its exit code. */
export async function run(): Promise<never> {
  await hardenProcess();
  if (process.pid === 1) endOnUnhandledSignals();
  const environment = processEnvironment();
  const program = buildProgram(environment, [
    {
      name: 'serve',
      summary: 'run one control-plane node',
      load: async () => (await import('./serve.ts')).defineServe,
    },
  ]);
  const code = await runProgram(program, process.argv, environment);
  // The process exits only once its output is written, since output to a pipe is asynchronous.
  process.exitCode = code;
  await environment.flush();
  process.exit(code);
}
