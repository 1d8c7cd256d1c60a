// What a hop and a proxy do alike with the messages that they pass on.
import {
  maxHeaderSize,
  ServerResponse,
  type ClientRequest,
  type IncomingMessage,
  type InformationEvent,
} from 'node:http';
import type { Writable } from 'node:stream';
import { createSystemClock } from '../../platform/clock.ts';
import type { Caller } from './caller.ts';
import { endToEnd } from './headers.ts';

/** The largest head of an answer that a proxy takes from its server. */
export const MAX_HEAD_BYTES = Math.max(maxHeaderSize, 64 * 1024);
/** Many programs send a body just after its head. One write for both is cheaper at both ends, ms. */
const BODY_WAIT_MS = 2;

const clock = createSystemClock();

/** Sends the head of a message by itself unless its body begins soon, since that body may take long. */
export function sendHeadIfBodyIsLate(from: IncomingMessage, to: Writable): void {
  const isLate = (): boolean => !from.complete && !from.readableDidRead && from.readableLength === 0;
  if (!isLate()) return;
  clock.setTimeout(() => {
    // `flushHeaders` would encode the bytes of the headers as UTF-8 once more.
    if (isLate() && !to.destroyed && !to.writableEnded) to.write('', 'latin1');
  }, BODY_WAIT_MS);
}

/**
 * Passes the interim answers to a request on, such as 103 Early Hints.
 *
 * @param dropped Matches the names of further headers to leave out.
 */
export function relayInterim(sent: ClientRequest, { request, stream }: Caller, dropped?: RegExp): void {
  sent.on('information', ({ statusCode, rawHeaders }: InformationEvent) => {
    // The caller has had its 100 Continue, and HTTP/1.0 has no interim answers.
    if (statusCode === 100 || request.httpVersion === '1.0' || !(stream instanceof ServerResponse)) return;
    try {
      stream.writeInformation(statusCode, endToEnd(rawHeaders, dropped));
    } catch {
      // An interim answer is only a hint, so one that Node refuses to send costs no request.
    }
  });
}

/**
 * Passes an answer on to its caller.
 *
 * @throws if Node refuses to send a status line or a header that it has accepted
 */
export function relayAnswer(answer: IncomingMessage, caller: Caller, dropped?: RegExp): void {
  const { statusCode = 502, statusMessage, rawHeaders } = answer;
  caller.writeHead(statusCode, endToEnd(rawHeaders, dropped), statusMessage);
  // By then, the parser has read what has come together with the head.
  process.nextTick(relayBody, answer, caller.stream);
}

/** Passes the body of a message on, and ends the stream. */
export function relayBody(from: IncomingMessage, to: Writable): void {
  if (to.writableEnded) return;
  // Most bodies have arrived whole, and a pipe costs more than all else that is done with them.
  if (from.complete) {
    for (let chunk; (chunk = from.read()) !== null;) to.write(chunk);
    to.end();
  } else {
    sendHeadIfBodyIsLate(from, to);
    from.pipe(to);
  }
}
