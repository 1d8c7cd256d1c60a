// Sees each request of the process before any listener does. A program that calls `handle` has never given the
// worker its server, and its middleware has run by then. So Node's diagnostics channels are the only place.
import { subscribe } from 'node:diagnostics_channel';
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Clock } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep } from '../../platform/waits.ts';
import { record } from './as-sent.ts';
import { NO_BODY } from './body.ts';
import { answer, ANSWERS, callerOfRequest } from './caller.ts';
import { HOP_HEADER, REFUSED_HEADER } from './headers.ts';
import { holdBack } from './hold-back.ts';
import { isTrusted, trust } from './hop-keys.ts';
import { acceptProof, proofOf, type Proof } from './hop-proof.ts';

/** How long a hop waits for the routes to show its sender, ms. A refusal would cost a long upload its only attempt. */
const SENDER_WAIT_MS = 2_000;
const RECHECK_MS = 20;
/** How long the sender of hops may keep an idle connection, and how long this end keeps it, ms. */
const IDLE_MS = { stated: 35_000, kept: 120_000 };

/** A running worker of this process. */
interface Witness {
  readonly clock: Clock;
  /** Whether a worker of one of its resources has registered this key. */
  readonly knows: (key: string) => boolean;
}

interface RequestStart {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly server: EventEmitter;
}

const witnesses = new Set<Witness>();
let isSubscribed = false;

/**
 * Receives requests for a worker, and returns a function to call when it has stopped. The recording goes on
 * then, since a stopped worker still passes requests on.
 */
export function openReception(witness: Witness): () => void {
  if (!isSubscribed) {
    subscribe('http.server.request.start', (message) => receiveRequest(message as RequestStart));
    subscribe('net.server.socket', (message) =>
      watchServer((message as { socket: { server?: EventEmitter } }).socket.server),
    );
  }
  isSubscribed = true;
  witnesses.add(witness);
  return () => void witnesses.delete(witness);
}

/** Restores the caller of an upgrade that is a proven hop. The gateway refuses one whose proof has failed. */
export function receiveUpgrade(request: IncomingMessage): void {
  const proof = proofOf(request);
  if (proof !== null && isFellow(proof.sender)) acceptProof(request, proof, true);
}

/** Node has no channel for upgrades, and none for the requests of HTTP/2. */
function watchServer(server: EventEmitter | undefined): void {
  if (server === undefined) return;
  listenFirst(server, 'upgrade', receiveUpgrade);
  if ('updateSettings' in server) listenFirst(server, 'request', receiveHttp2);
}

/** An event without a listener gets none, since that would change what the server does. */
function listenFirst(server: EventEmitter, event: string, listener: Parameters<EventEmitter['on']>[1]): void {
  const [first = listener] = server.listeners(event);
  if (first !== listener) server.off(event, listener).prependListener(event, listener);
}

function receiveHttp2(request: IncomingMessage, response: ServerResponse): void {
  if (request.httpVersionMajor === 2) record(request, response);
}

function receiveRequest(start: RequestStart): void {
  const { request, response } = start;
  // A hop is never passed on, so it needs no recording.
  if (request.headers[HOP_HEADER] === undefined) return record(request, response);
  const proof = proofOf(request);
  if (proof === null) return;
  if (isFellow(proof.sender) && acceptProof(request, proof, false)) return keepConnection(start);
  holdBack(start.server, request, (deliver) => unawaited(admitLate(start, proof, deliver)));
}

/**
 * Leaves it to the sender to close an idle connection. Timers run before sockets are read, so after a pause this end would close
 * it with a request unread.
 */
function keepConnection({ request: { socket }, response, server }: RequestStart): void {
  // Without a `keepAliveTimeout`, Node would not lift our idle limit for the next request.
  if (!(server as Server).keepAliveTimeout) return;
  // A server also accepts a plain stream as a connection, and that has no idle limit.
  if (!('setTimeout' in socket)) return;
  // Node states this field in `Keep-Alive`. A header of ours would change how `writeHead` treats the program's.
  Object.assign(response, { _keepAliveTimeout: IDLE_MS.stated });
  response.once('close', () => socket.setTimeout(IDLE_MS.kept));
}

function isFellow(key: string): boolean {
  return isTrusted(key) || ([...witnesses].some(({ knows }) => knows(key)) && trust(key));
}

/** Waits for the routes to show the sender of a hop, and refuses the hop if its proof still fails. */
async function admitLate(start: RequestStart, proof: Proof, deliver: () => void): Promise<void> {
  const { request, response } = start;
  const [witness] = witnesses;
  const endMs = (witness?.clock.now() ?? 0) + SENDER_WAIT_MS;
  if (witness !== undefined)
    while (!isFellow(proof.sender) && witness.clock.now() < endMs) await sleep(witness.clock, RECHECK_MS);
  if (request.destroyed) return;
  if (acceptProof(request, proof, false)) {
    keepConnection(start);
    return deliver();
  }
  const refused = { [REFUSED_HEADER]: request.headers[HOP_HEADER] };
  answer(callerOfRequest(request, response, NO_BODY), 421, ANSWERS.notOwner, refused);
}
