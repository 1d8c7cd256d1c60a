import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { addSecurityInit } from './security-init.ts';
import { defineToken } from './token.ts';

export function defineSecurity(security: CliCommand, environment: CliEnvironment): void {
  addSecurityInit(security, environment);
  defineToken(security.command('token').description('create, list and revoke tokens'), environment);
}
