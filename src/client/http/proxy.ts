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
import { forwardedHeaders, nameCaller, spelledAsSent } from './headers.ts';
import { MAX_HEAD_BYTES, relayAnswer, relayBody } from './relay.ts';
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
  /** Called with the cause if the caller gets 502, or if its answer breaks off. */
  readonly onFailure?: ((cause: Error, request: IncomingMessage) => void) | undefined;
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
  if (!hasBody(request)) return passed.end();
  request.pause();
  passed.once('socket', () => relayBody(request, passed));
  // After an early answer, the rest of the body is dropped, or it would hold up the next request on the caller's connection.
  return passed.on('close', () => request.readableEnded || request.unpipe().resume());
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
    .once('upgrade', (answer, socket, head) => tunnel(caller, { answer, socket, head }, clock, OWN_HEADER))
    .end();
}

function pass(caller: Caller, options: ProxyOptions, framing: OutgoingHttpHeaders): ClientRequest {
  const { request, stream } = caller;
  const { host, port, agent, abandonedMs = 30_000, onFailure } = options;
  const own = forwardedHeaders(request, OWN_HEADER);
  if (caller.upgrade !== null) delete own['content-length'];
  nameCaller(request, own);
  const headers = spelledAsSent(request, Object.assign(own, options.headers, framing));
  const { method, url: path } = request;
  const passed = httpRequest({ host, port, agent, method, path, headers, maxHeaderSize: MAX_HEAD_BYTES });
  let isAnswered = false;
  const stopListening = onEnd(caller, () => {
    if (isAnswered || !request.complete) return void passed.destroy();
    const timer = clock.setTimeout(() => passed.destroy(), abandonedMs);
    passed.once('close', () => clock.clearTimeout(timer));
  });
  const fail = (cause: Error): void => {
    if (stream.writableEnded || hasLeft(caller)) return;
    onFailure?.(cause, request);
    if (isAnswered) return breakOff(caller);
    // The rest of the body is dropped, so that the caller gets to read the answer.
    request.unpipe().resume();
    answer(caller, 502, ANSWERS.unknown);
  };
  passed.on('close', stopListening);
  // A server may answer, and close without reading the body. An answer that is incomplete has an error of its own.
  passed.on('error', (cause) => isAnswered || fail(cause));
  passed.on('response', (received) => {
    isAnswered = true;
    received.on('error', fail);
    if (hasLeft(caller) || stream.writableEnded) {
      // The end of the response tells the worker that the server is done with the shard.
      stream.end();
      return void passed.destroy();
    }
    try {
      relayAnswer(received, caller, OWN_HEADER);
    } catch (cause) {
      fail(cause as Error);
    }
  });
  return passed;
}
