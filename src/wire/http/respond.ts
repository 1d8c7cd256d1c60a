import { isUtf8 } from 'node:buffer';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock, Timer } from '../../platform/clock.ts';
import { BYTES_PER_REQUEST, type Quota } from '../../access/index.ts';
import { ERRORS, EvenkeelError } from '../../errors.ts';
import { adviceFor } from '../../platform/net/refusal.ts';
import type { Reply } from '../rpc/limits/answer-memory.ts';
import { READ_WINDOW_MS, ReadPace } from '../rpc/limits/read-pace.ts';
import type { Caller } from '../rpc/call.ts';
import { MAX_RPC_MESSAGE_BYTES } from '../../protocol/index.ts';

/** How long a client may take to send the body of a request, ms. */
export const BODY_TIMEOUT_MS = 10_000;

/** How often the node checks a client that reads slowly, ms. */
const POLL_MS = 1_000;

/** A body in another format than plain JSON. Its status is 415. */
class UnsupportedBody extends EvenkeelError {}

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  send(response, status, 'application/json; charset=utf-8', `${JSON.stringify(body)}\n`);
}

/**
 * Sends a response of any length. Each piece follows once the client has read those before it, and a client that reads
 * too slowly is disconnected. Resolves once the response is read or the connection is closed.
 */
export async function sendReply(response: ServerResponse, reply: Reply, clock: Clock): Promise<void> {
  try {
    if (response.headersSent || response.destroyed) return;
    response.writeHead(200, {
      'content-type': 'application/json; charset=utf-8',
      'content-length': reply.bytes + 1,
    });
    const pace = new ReadPace(clock.now());
    let written = 0;
    for (const piece of reply.pieces) {
      const hasRoom = response.write(piece);
      written += Buffer.byteLength(piece);
      if (hasRoom) continue;
      await taken(response, clock, () => pace.isTooSlow(clock.now(), written - response.writableLength));
      if (response.destroyed) return;
    }
    response.end('\n');
    if (!response.closed) await new Promise((resolve) => response.once('close', resolve));
  } finally {
    reply.release();
  }
}

/** Resolves once the response can take more, or the connection is closed. */
function taken(response: ServerResponse, clock: Clock, isTooSlow: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clock.clearTimeout(timer);
      response.off('drain', done).off('close', done);
      resolve();
    };
    let timer: Timer;
    const poll = (): void => {
      timer = clock.setTimeout(() => {
        if (isTooSlow()) response.destroy();
        else poll();
      }, POLL_MS);
    };
    poll();
    response.on('drain', done).on('close', done);
  });
}

/** Closes the connection if the client does not read the complete response in time. */
export function dropUnlessRead(response: ServerResponse, clock: Clock): void {
  response.once('prefinish', () => {
    const timer = clock.setTimeout(() => response.destroy(), READ_WINDOW_MS);
    response.once('close', () => clock.clearTimeout(timer));
  });
}

/** Waits until the principal's rate limit allows a message of this size. */
export function keepPace({ throttle }: Quota, bytes: number): Promise<void> {
  return new Promise((resolve) => {
    if (throttle?.admit(bytes, resolve) ?? true) resolve();
  });
}

export function sendText(response: ServerResponse, status: number, body: string): void {
  send(response, status, 'text/plain; charset=utf-8', body);
}

export function send(response: ServerResponse, status: number, contentType: string, body: string): void {
  if (response.headersSent || response.destroyed) return;
  response.writeHead(status, {
    ...adviceFor(status),
    'content-type': contentType,
    'content-length': Buffer.byteLength(body),
  });
  response.end(body);
}

/** Sends `{"error": {code, message, retriable, …}}` with the given status, or that of the error's code. */
export function sendError(
  response: ServerResponse,
  caller: Caller,
  error: EvenkeelError,
  status: number = error instanceof UnsupportedBody ? 415 : ERRORS[error.code].http,
): void {
  const { message, data } = caller.describe(error);
  if (error.code === 'unauthenticated' && !response.headersSent)
    response.setHeader('www-authenticate', 'Bearer realm="evenkeel"');
  sendJson(response, status, { error: { ...data, message } });
}

/**
 * Returns the HTTP method of a request, with HEAD treated as GET. Node leaves the body of the response out.
 */
export function verbOf({ method }: IncomingMessage): string | undefined {
  return method === 'HEAD' ? 'GET' : method;
}

/** Sends 405 and the verbs that the path takes. */
export function sendWrongVerb(response: ServerResponse, caller: Caller, verbs: readonly string[]): void {
  response.setHeader('allow', verbs.join(', '));
  const message = `this path takes only ${verbs.join(' and ')}`;
  sendError(response, caller, new EvenkeelError('unknown_method', message), 405);
}

/**
 * Reads the whole body as text.
 *
 * @throws `limit_exceeded` past 1 MiB, `invalid_argument` if it is compressed or not UTF-8, or if its type is not JSON
 * (so that no web page can send it unasked), `protocol_error` if the body is too slow or incomplete.
 */
export async function readJsonBody(request: IncomingMessage, clock: Clock, quota: Quota): Promise<string> {
  const body = await readBody(request, clock);
  if (body.length >= BYTES_PER_REQUEST) await keepPace(quota, body.length);
  if (body.length === 0) return '';
  const { 'content-type': type = '', 'content-encoding': encoding = 'identity' } = request.headers;
  if (!/^application\/json\s*(;|$)/i.test(type))
    throw new UnsupportedBody('invalid_argument', 'the content type of a body must be application/json');
  if (encoding.toLowerCase() !== 'identity')
    throw new UnsupportedBody(
      'invalid_argument',
      'the body must not be compressed: leave out content-encoding',
    );
  if (!isUtf8(body))
    throw new EvenkeelError('invalid_argument', 'the body is not UTF-8: send it in that encoding');
  return new TextDecoder().decode(body);
}

/**
 * Reads the body of a request. If it is refused, the rest is discarded but the request stays open, so that
 * the error response can still be sent.
 */
function readBody(request: IncomingMessage, clock: Clock): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const refuse = (error: EvenkeelError): void => {
      clock.clearTimeout(timer);
      request.removeAllListeners('data');
      request.resume();
      reject(error);
    };
    const timer = clock.setTimeout(() => {
      refuse(new EvenkeelError('protocol_error', `the body did not arrive within ${BODY_TIMEOUT_MS} ms`));
    }, BODY_TIMEOUT_MS);
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= MAX_RPC_MESSAGE_BYTES) chunks.push(chunk);
      else
        refuse(new EvenkeelError('limit_exceeded', `the body has more than ${MAX_RPC_MESSAGE_BYTES} bytes`));
    });
    request.once('end', () => {
      clock.clearTimeout(timer);
      resolve(Buffer.concat(chunks));
    });
    request.once('error', () =>
      refuse(new EvenkeelError('protocol_error', 'the connection closed before the end of the body')),
    );
  });
}
