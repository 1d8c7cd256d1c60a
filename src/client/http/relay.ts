// What a hop and a proxy do alike with the messages that they pass on.
import { maxHeaderSize, type IncomingMessage } from 'node:http';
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
 * Passes an answer on to its caller. Interim answers are not passed on, since Python's clients and older releases of nginx
 * take 103 Early Hints for the final one.
 *
 * @param dropped Matches the names of further headers to leave out.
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
