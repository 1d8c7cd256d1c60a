import { BROKER_REQUEST_ROLES } from '../../src/wire/broker/guarded.ts';
import { PATH_ROLES } from '../../src/wire/http/admit.ts';
import { code, table } from './pages.ts';

/** Returns the roles of paths and of brokers' requests. The first cell of a row is the request, and the second its role. */
export function roleTables(): string {
  return [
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
