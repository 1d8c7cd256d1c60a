import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Guard, Authorization } from '../../access/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { handshakeOf } from '../../platform/net/handshake.ts';
import { keepPace } from './respond.ts';

/** The paths that run no method, and the role that each needs. `null`: open to everybody. */
export const PATH_ROLES: ReadonlyMap<string, 'view' | null> = new Map([
  ['/', null],
  ['/livez', null],
  ['/readyz', null],
  ['/metrics', 'view'],
  ['/version', 'view'],
]);

export function isOpenPath(path: string, { config }: Guard): boolean {
  return PATH_ROLES.get(path) === null || (path === '/metrics' && config.openMetrics);
}

/**
 * Logs the sender of a request in, waits until its rate limit allows the request, and runs `serve`. The body
 * of an unauthenticated request is never parsed. If the credentials lapse before the response is read, the
 * connection is dropped.
 *
 * @throws EvenkeelError the reason why the login failed
 */
export async function admitted(
  request: IncomingMessage,
  response: ServerResponse,
  { guard, path }: { guard: Guard; path: string },
  serve: (authorization: Authorization) => Promise<void>,
): Promise<void> {
  const credentials = guard.credentialsOf(handshakeOf(request));
  const authorization = guard.needsLogin(credentials)
    ? await guard.login(credentials, () => request.socket.destroy())
    : guard.waive(credentials);
  try {
    if (authorization.principal === null) {
      response.setHeader('connection', 'close');
      authorization.require('any', { method: `${request.method} ${path}` });
    }
    await keepPace(authorization.quota, 0);
    if (request.destroyed) throw new EvenkeelError('protocol_error', 'the connection has closed');
    await serve(authorization);
  } finally {
    authorization.close();
  }
}
