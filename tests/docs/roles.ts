import { BROKER_REQUEST_ROLES } from '../../src/wire/broker/roles.ts';
import { PATH_ROLES } from '../../src/wire/http/admit.ts';
import { RPC_METHODS } from '../../src/wire/index.ts';
import { table } from './pages.ts';

const code = (text: string): string => `\`${text}\``;

/** Returns the tables of docs/security.md. The first cell of a row is the request, and the second its role. */
export function roleTables(): string {
  const methods = RPC_METHODS.map(({ name, role, http }) => [
    code(name),
    role,
    http === null ? '-' : code(`${http.verb} /v1${http.path}`),
  ]);
  return [
    table(['method', 'role', 'HTTP'], methods),
    table(
      ['path', 'role'],
      [...PATH_ROLES].map(([path, role]) => [code(path), role ?? 'open']),
    ),
    table(
      ["broker's request", 'role'],
      Object.entries(BROKER_REQUEST_ROLES).map(([type, role]) => [code(type), role]),
    ),
  ].join('\n\n');
}
