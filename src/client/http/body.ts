import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Writable } from 'node:stream';
import { EvenkeelError } from '../../errors.ts';
import { fieldOf } from '../../platform/thrown.ts';
import { bodyAsSent, headerLines, MAX_RECORDED_BYTES, valuesByName } from './as-sent.ts';

/** The body of a request, which may be sent to several owners in turn until one accepts it. */
export interface Body {
  /**
   * Whether nothing has been read from the request's stream for forwarding, so that work on this worker can
   * still read it.
   */
  readonly isUntouched: boolean;
  /** Whether the whole body is still available for another attempt. */
  readonly isWhole: boolean;
  /** Sets the headers that describe the body, such as its length. */
  describe(headers: OutgoingHttpHeaders): void;
  /** Writes the body to the owner from its first byte on, and ends the stream. */
  sendTo(owner: Writable): void;
  /** Stops sending the body to the current owner. */
  detach(): void;
  /** Drops what has not been sent, so that the caller's connection can take its next request. */
  discard(): void;
}

export const NO_BODY: Body = {
  isUntouched: true,
  isWhole: true,
  describe() {},
  sendTo: (owner) => owner.end(),
  detach() {},
  discard() {},
};

/**
 * Wraps the body of a request for forwarding, whether or not a framework has already read it. What a framework
 * has made of the body is never sent, since the owner's middleware would change that a second time.
 *
 * @param given The option `body`.
 * @throws {EvenkeelError} `invalid_argument` if the body has been read, and its bytes are not at hand
 */
export function wrapBody(
  request: IncomingMessage,
  {
    given,
    maxKeptBytes,
    isHop,
  }: { readonly given: unknown; readonly maxKeptBytes: number; readonly isHop: boolean },
): Body {
  if (!hasBody(request)) return NO_BODY;
  // A hop is never passed on, so its bytes are not needed.
  if (!request.readableDidRead || isHop) return new StreamedBody(request, maxKeptBytes);
  const chunks = bodyAsSent(request);
  if (chunks !== null)
    return {
      ...NO_BODY,
      describe: (sent) => frame(request, sent),
      sendTo: (owner) => owner.end(Buffer.concat(chunks)),
    };
  if (given instanceof Uint8Array) return givenBody(request, given);
  const message =
    `handle: the body of the request has been read, and a worker keeps only whole bodies of HTTP/1 up to ${MAX_RECORDED_BYTES} bytes: ` +
    'pass the bytes that the caller sent as the option body, or call handle before the parser';
  throw new EvenkeelError('invalid_argument', message);
}

function givenBody({ headers }: IncomingMessage, bytes: Uint8Array): Body {
  return {
    ...NO_BODY,
    describe(sent) {
      sent['content-length'] = bytes.length;
      // A framework's parser may have decompressed the body.
      const isGzip = bytes[0] === 0x1f && bytes[1] === 0x8b;
      const length = headers['content-length'];
      if (length === undefined ? !isGzip : bytes.length !== Number(length)) delete sent['content-encoding'];
    },
    sendTo: (owner) => owner.end(bytes),
  };
}

/**
 * Sets the length or chunked encoding again. The caller's `Connection` header may have had them stripped,
 * but the owner must see where the body ends.
 */
function frame(request: IncomingMessage, sent: OutgoingHttpHeaders): void {
  const [length] = valuesByName(headerLines(request))['content-length'] ?? [];
  if (length === undefined) sent['transfer-encoding'] = 'chunked';
  else sent['content-length'] = length;
}

function hasBody(request: IncomingMessage): boolean {
  const { 'transfer-encoding': encoding, 'content-length': length } = request.headers;
  if (request.httpVersionMajor === 2 && length === undefined)
    return fieldOf(fieldOf(request, 'stream'), 'endAfterHeaders') === false;
  return encoding !== undefined || Number(length ?? 0) > 0;
}

/**
 * A body that is streamed as fast as the owner reads it. Its beginning is kept in memory for another attempt.
 */
class StreamedBody implements Body {
  readonly #request: IncomingMessage;
  #roomBytes: number;
  /** The chunks that have been read so far, or `null` once they exceed the limit. */
  #kept: Buffer[] | null = [];
  #owner: Writable | null = null;
  #isUntouched = true;

  constructor(request: IncomingMessage, maxKeptBytes: number) {
    this.#request = request;
    this.#roomBytes = maxKeptBytes;
  }

  get isUntouched(): boolean {
    return this.#isUntouched;
  }

  get isWhole(): boolean {
    return this.#kept !== null;
  }

  describe(headers: OutgoingHttpHeaders): void {
    frame(this.#request, headers);
  }

  sendTo(owner: Writable): void {
    const request = this.#request;
    this.#owner = owner;
    for (const chunk of this.#kept ?? []) owner.write(chunk);
    if (request.readableEnded) {
      owner.end();
      return;
    }
    if (this.#isUntouched) request.on('data', this.#take).on('end', () => this.#owner?.end());
    this.#isUntouched = false;
    owner.on('drain', () => this.#owner === owner && request.resume());
    request.resume();
  }

  detach(): void {
    this.#owner = null;
    if (!this.#isUntouched) this.#request.pause();
  }

  discard(): void {
    if (!this.#isUntouched) this.#request.off('data', this.#take).resume();
  }

  readonly #take = (chunk: Buffer): void => {
    this.#roomBytes -= chunk.length;
    if (this.#roomBytes < 0) this.#kept = null;
    this.#kept?.push(chunk);
    if (this.#owner?.write(chunk) === false) this.#request.pause();
  };
}
