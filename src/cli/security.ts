import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { defineToken } from './token.ts';

export function defineSecurity(security: CliCommand, environment: CliEnvironment): void {
  defineToken(security.command('token').description('create, list and revoke tokens'), environment);
}
