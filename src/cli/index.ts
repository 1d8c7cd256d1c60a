export type { CliCommand } from './command.ts';
export { buildProgram } from './program.ts';
export { processEnvironment, type CliEnvironment } from './environment.ts';
export { CliExit, runProgram } from './run.ts';
export { joinList } from './arguments.ts';
export { CLIENT_VARIABLES } from './connection.ts';
