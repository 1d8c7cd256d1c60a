export type { CliCommand } from './framework/command.ts';
export { buildProgram } from './program.ts';
export { processEnvironment, type CliEnvironment } from './framework/environment.ts';
export { CliExit, runProgram } from './framework/run.ts';
export { joinList } from './framework/arguments.ts';
export { CLIENT_VARIABLES } from './framework/connection.ts';
export { demoOfParent } from './dev/demo-channel.ts';
