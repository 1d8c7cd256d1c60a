// The HTTP API for clients. Every request passes through `host.run`, which checks the lease and waits for the copies in sync.
import { isUtf8 } from 'node:buffer';
import { hash, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { EvenkeelError, type Copy, type ManagedCopies } from 'evenkeel/client';

const MAX_KEY_BYTES = 1_024;
const MAX_VALUE_BYTES = 64 * 1_024;
/** Each running request takes a thread in the broker. */
const MAX_CONNECTIONS = 256;

export interface Page {
  readonly records: readonly { readonly offset: number; readonly key: string; readonly value: string }[];
  /** The offset of the next page. A page without records is the last only if this has reached `end`. */
  readonly next: number;
  readonly end: number;
}

export interface LogCopy extends Copy {
  append(epoch: number, key: string, value: string): Promise<{ readonly offset: number }>;
  read(epoch: number, start: number, key: string | null): Promise<Page>;
}

type Reply = readonly [status: number, body: object];

const refusal = (status: number, code: string, message: string): Reply => [status, { code, message }];

/** @param joined Returns the host, or `null` until it has joined the cluster. */
export function createClientServer(password: string, joined: () => ManagedCopies<LogCopy> | null): Server {
  // Hashes have the same length, so the comparison does not reveal the length of the password either.
  const expected = hash('sha256', `Bearer ${password}`, 'buffer');

  async function reply(request: IncomingMessage): Promise<Reply> {
    if (!timingSafeEqual(hash('sha256', request.headers.authorization ?? '', 'buffer'), expected))
      return refusal(401, 'wrong_login', 'send the password as a bearer token');
    const host = joined();
    if (host === null) return refusal(421, 'unavailable', 'this host is starting');
    return serve(host, request).catch(replyToFailure);
  }

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [status, body] = await reply(request);
    // A refused request may have a body of any size, which is not worth reading.
    const connection = status === 200 ? 'keep-alive' : 'close';
    response.writeHead(status, { 'content-type': 'application/json', connection }).end(JSON.stringify(body));
  }

  const server = createServer((request, response) => void answer(request, response));
  server.maxConnections = MAX_CONNECTIONS;
  return server;
}

async function serve(host: ManagedCopies<LogCopy>, request: IncomingMessage): Promise<Reply> {
  const url = URL.parse(request.url ?? '', 'http://host');
  if (url?.pathname !== '/records' || (request.method !== 'GET' && request.method !== 'POST'))
    return refusal(404, 'not_found', 'use GET or POST on /records');
  const shardId = url.searchParams.get('shard');
  const key = url.searchParams.get('key');
  if (!shardId) return refusal(400, 'invalid_argument', 'give the id of a shard');
  if (Buffer.byteLength(key ?? '') > MAX_KEY_BYTES)
    return refusal(413, 'too_large', `a key may have at most ${MAX_KEY_BYTES} bytes`);

  if (request.method === 'GET') {
    const from = url.searchParams.get('from') ?? '0';
    if (!/^\d{1,15}$/.test(from)) return refusal(400, 'invalid_argument', 'from must be an offset');
    // A read also waits for the copies, so it shows no record that a failover could undo.
    return [200, await host.run({ shardId }, (copy, epoch) => copy.read(epoch, Number(from), key))];
  }

  if (key === null) return refusal(400, 'invalid_argument', 'give a key');
  const length = request.headers['content-length'];
  if (length === undefined) return refusal(411, 'invalid_argument', 'send a Content-Length');
  if (Number(length) > MAX_VALUE_BYTES)
    return refusal(413, 'too_large', `a value may have at most ${MAX_VALUE_BYTES} bytes`);
  const value = await buffer(request);
  if (!isUtf8(value)) return refusal(400, 'invalid_argument', 'a value must be text in UTF-8');
  return [200, await host.run({ shardId }, (copy, epoch) => copy.append(epoch, key, value.toString()))];
}

/** Only the first two codes promise that nothing was written, so that a client may send its record again. */
function replyToFailure(error: unknown): Reply {
  const code = error instanceof EvenkeelError ? error.code : null;
  const message = error instanceof Error ? error.message : String(error);
  if (code === 'unavailable') return refusal(421, code, message);
  if (code === 'too_few_in_sync') return refusal(503, code, message);
  return refusal(503, 'outcome_unknown', message);
}
