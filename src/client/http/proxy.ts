// Passes a request to a server behind this worker, by the same rules for headers and tunnels as a hop.
import {
  request as httpRequest,
  type Agent,
  type ClientRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type ServerResponse,
} from 'node:http';
import type { Duplex } from 'node:stream';
import { createSystemClock } from '../../platform/clock.ts';
import { hasBody } from './as-sent.ts';
import { NO_BODY } from './body.ts';
import {
  answer,
  ANSWERS,
  breakOff,
  callerOfRequest,
  callerOfUpgrade,
  hasLeft,
  onEnd,
  type Caller,
} from './caller.ts';
import { endToEnd, forwardedHeaders, lengthLast, nameCaller, spelledAsSent } from './headers.ts';
import { tunnel } from './tunnel.ts';

/** Servers that follow CGI take `Evenkeel_Key` for `Evenkeel-Key`, so any separator counts. */
const OWN_HEADER = /^evenkeel[^a-z0-9]/;

const clock = createSystemClock();

/** The options of `proxyRequest` and `proxyUpgrade`. */
export interface ProxyOptions {
  /** The server's address. It speaks plain HTTP. */
  readonly host: string;
  readonly port: number;
  readonly agent: Agent;
  /** Further headers, with names in lower case. No other header whose name begins with `evenkeel-` passes, in either direction. */
  readonly headers?: OutgoingHttpHeaders | undefined;
  /** How long the server may still work on a request whose caller has left, ms; 30,000 by default. A hand-over waits for it. */
  readonly abandonedMs?: number | undefined;
}

/**
 * Passes a request to another server, and its answer back. The caller gets 502 if the server fails before it answers.
 *
 * @returns the request to that server. Destroy it to give up.
 * @example
 * const server = createServer((request, response) => proxyRequest(request, response, { host, port, agent }));
 */
export function proxyRequest(
  request: IncomingMessage,
  response: ServerResponse,
  options: ProxyOptions,
): ClientRequest {
  const { 'content-length': length, 'transfer-encoding': coding } = request.headers;
  // A caller could name these in `Connection`. Without them, the server would take the body for a further request.
  const framing =
    coding === undefined
      ? length !== undefined && { 'content-length': length }
      : { 'transfer-encoding': coding };
  const passed = pass(callerOfRequest(request, response, NO_BODY), options, { ...framing });
  // After an early answer, the rest of the body is dropped, or it would hold up the next request on the caller's connection.
  if (hasBody(request)) request.pipe(passed).on('close', () => request.unpipe().resume());
  else passed.end();
  return passed;
}

/** Like `proxyRequest`, for the event `upgrade` of a server. The request closes once the server has answered, and the tunnel goes on. */
export function proxyUpgrade(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  options: ProxyOptions,
): ClientRequest {
  const caller = callerOfUpgrade(request, socket, head);
  return pass(caller, options, { connection: 'upgrade', upgrade: request.headers.upgrade })
    .once('upgrade', (answer, socket, head) => tunnel(caller, { answer, socket, head }, clock))
    .end();
}

function pass(caller: Caller, options: ProxyOptions, framing: OutgoingHttpHeaders): ClientRequest {
  const { request, stream } = caller;
  const { host, port, agent, abandonedMs = 30_000 } = options;
  const own = withoutOwn(forwardedHeaders(request));
  if (caller.upgrade !== null) delete own['content-length'];
  nameCaller(request, own);
  const headers = spelledAsSent(request, Object.assign(own, options.headers, framing));
  const passed = httpRequest({ host, port, agent, method: request.method, path: request.url, headers });
  let isAnswered = false;
  const stopListening = onEnd(caller, () => {
    if (isAnswered || !request.complete) return void passed.destroy();
    const timer = clock.setTimeout(() => passed.destroy(), abandonedMs);
    passed.once('close', () => clock.clearTimeout(timer));
  });
  passed.on('close', stopListening);
  passed.on('error', () => {
    if (isAnswered || stream.writableEnded) return;
    // The rest of the body is dropped, so that the caller gets to read the answer.
    request.unpipe().resume();
    answer(caller, 502, ANSWERS.unknown);
  });
  passed.on('response', (received) => {
    isAnswered = true;
    received.on('error', () => stream.writableEnded || breakOff(caller));
    if (!hasLeft(caller) && !stream.writableEnded) return relay(received, caller);
    // The end of the response tells the worker that the server is done with the shard.
    stream.end();
    passed.destroy();
  });
  return passed;
}

function relay(received: IncomingMessage, caller: Caller): void {
  const { statusCode = 502, statusMessage, headers } = received;
  try {
    caller.writeHead(statusCode, lengthLast(withoutOwn(endToEnd(headers))), statusMessage);
  } catch {
    // Node refuses to send some status lines that it has accepted.
    return breakOff(caller);
  }
  received.pipe(caller.stream);
}

function withoutOwn(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  for (const name in headers) if (OWN_HEADER.test(name)) Reflect.deleteProperty(headers, name);
  return headers;
}
