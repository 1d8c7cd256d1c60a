#!/usr/bin/env -S NODE_OPTIONS=--no-inspect node --max-semi-space-size=8
// A small young generation keeps garbage collection short. It blocks the event loop, and with it Raft, longer
// than anything else. NODE_OPTIONS is replaced, because it could open an inspector or load code.
import { buildProgram, processEnvironment, runProgram } from './cli/index.ts';
import { hardenProcess } from './platform/harden-process.ts';

await hardenProcess();
const environment = processEnvironment();
const program = buildProgram(environment, [
  {
    name: 'serve',
    summary: 'run one control-plane node',
    load: async () => (await import('./serve.ts')).defineServe,
  },
]);
const code = await runProgram(program, process.argv, environment);
// Output to a pipe may still be under way: exit once it is written.
process.exitCode = code;
await environment.flush();
process.exit(code);
