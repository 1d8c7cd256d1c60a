import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { addSecurityInit } from './init.ts';
import { defineToken } from './token.ts';

export function defineSecurity(security: CliCommand, environment: CliEnvironment): void {
  addSecurityInit(security, environment);
  defineToken(security.command('token').description('create, list and revoke tokens'), environment);
}
