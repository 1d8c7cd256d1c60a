// Finds out after which requests the program's server would fail the next request on the same connection. That one may be
// another caller's, so such a connection is not used again. A new connection costs more than the rest of a request, so other
// servers keep theirs.
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import type { Clock } from '../platform/clock.ts';
import { within } from '../platform/waits.ts';
import { Connection } from './connection.ts';
import { HOOK_PATHS, PROGRAM_HOST, readHealth, type Answer } from './contract.ts';
import { answerOf, hookRequest } from './hook-call.ts';

/**
 * Says after which requests a connection is used again.
 *
 * - `after one read`: those that the server has got in one read. While gunicorn skips the rest of a body that no route has
 *   read, it may read the next request too, which it then overlooks.
 * - `without a body`: Python's `http.server` takes an unread body for a request, so a caller could write a hook into it.
 *   A server that closes each connection is of this kind too.
 * - `never`: uvicorn closes a connection whenever a background task of an earlier request on it fails.
 */
export type Reuse = 'always' | 'after one read' | 'without a body' | 'never';

/** A server that is slower than this only loses the reuse of some connections, ms. */
const PATIENCE_MS = 1_000;
const BODY = 'this line tests whether the server skips an unread body\r\n\r\n';

/** @param health - an answer of the hook `health` */
export async function findReuse(port: number, clock: Clock, health: Answer): Promise<Reuse> {
  if (!(await skipsBodies(port))) return 'without a body';
  // No call can make a background task fail, so only the name tells.
  if (/\buvicorn\b/i.test(health.server ?? '')) return 'never';
  return (await answersBothAtOnce(port, clock)) ? 'always' : 'after one read';
}

/** Whether the server must be told to close the connection after this request. Others are not, since that can break an early answer off. */
export function isLastOnConnection(reuse: Reuse, { headers }: IncomingMessage): boolean {
  if (reuse !== 'without a body') return false;
  return (headers['content-length'] ?? '0') !== '0' || headers['transfer-encoding'] !== undefined;
}

async function skipsBodies(port: number): Promise<boolean> {
  const to = { port, agent: new Connection(port) };
  try {
    await answerOf(hookRequest('health', to, { 'content-length': BODY.length }).end(BODY));
    return readHealth(await answerOf(hookRequest('health', to).end())) !== null;
  } catch {
    return false;
  } finally {
    to.agent.destroy();
  }
}

/** Whether the server answers a request that it gets in one read with the body of an earlier one. */
async function answersBothAtOnce(port: number, clock: Clock): Promise<boolean> {
  const head = `GET ${HOOK_PATHS.health} HTTP/1.1\r\nHost: ${PROGRAM_HOST}:${port}\r\n`;
  const socket = connect({ host: PROGRAM_HOST, port }).on('error', () => {});
  socket.write(`${head}Content-Length: ${BODY.length}\r\n\r\n${BODY}${head}Connection: close\r\n\r\n`);
  let received = '';
  socket.on('data', (bytes) => (received += bytes.toString('latin1')));
  await within(clock, PATIENCE_MS, new Promise((resolve) => socket.on('close', resolve)), () => {});
  socket.destroy();
  return received.match(/HTTP\/1\.1 \d{3}/g)?.length === 2;
}
