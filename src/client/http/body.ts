import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Writable } from 'node:stream';
import { EvenkeelError } from '../../errors.ts';
import { fieldOf } from '../../platform/thrown.ts';
import { bodyAsSent, forgetBody, hasBody, MAX_RECORDED_BYTES, valuesAsSent } from './as-sent.ts';
import { KeptBytes } from './kept-bytes.ts';
import { encodeBody } from './parsed-body.ts';

/** The body of a request, which may be sent to several owners in turn until one accepts it. */
export interface Body {
  /**
   * Whether nothing has been read from the request's stream for forwarding, so that work on this worker can
   * still read it.
   */
  readonly isUntouched: boolean;
  /** Whether the whole body is still available for another attempt. */
  readonly isWhole: boolean;
  /**
   * Called before the body is forwarded. Work on this worker needs none of its bytes.
   * @throws {EvenkeelError} `invalid_argument` if the body cannot be sent
   */
  prepare(): void;
  /** Sets the headers that describe the body, such as its length. */
  describe(headers: OutgoingHttpHeaders): void;
  /** Writes the body to the owner from its first byte on, and ends the stream. */
  sendTo(owner: Writable): void;
  /** Stops sending the body to the current owner. */
  detach(): void;
  /** Frees the kept bytes, and drops what has not been sent, so that the caller's connection can take its next request. */
  discard(): void;
}

export const NO_BODY: Body = {
  isUntouched: true,
  isWhole: true,
  prepare() {},
  describe() {},
  sendTo: (owner) => owner.end(),
  detach() {},
  discard() {},
};

/**
 * Wraps the body of a request for forwarding, whether or not a framework has already read it. It ends the
 * request's recording.
 *
 * @param given The option `body`.
 * @throws {EvenkeelError} `invalid_argument` if the body was too long to record, and its bytes are not at hand
 */
export function wrapBody(
  request: IncomingMessage,
  { given, maxKeptBytes }: { readonly given: unknown; readonly maxKeptBytes: number },
): Body {
  const recorded = request.readableDidRead ? bodyAsSent(request) : null;
  forgetBody(request);
  if (recorded !== null && recorded !== 'too long') return recordedBody(request, recorded);
  if (!hasBody(request)) return NO_BODY;
  if (!request.readableDidRead) return new StreamedBody(request, maxKeptBytes);
  const parsed = given === undefined ? fieldOf(request, 'body') : given;
  if (recorded === null || ArrayBuffer.isView(parsed)) return parsedBody(request, parsed);
  // The owner refuses too, or else a caller could have middleware change its body twice by making it long.
  const message =
    `handle: the body of the request has been read, and is longer than ${MAX_RECORDED_BYTES} bytes, or too many long ones were under way: ` +
    'pass the bytes that the caller sent as the option body, or call handle before the parser';
  throw new EvenkeelError('invalid_argument', message);
}

function recordedBody(request: IncomingMessage, bytes: Buffer | undefined): Body {
  return {
    ...NO_BODY,
    describe: (sent) => frame(request, sent),
    sendTo: (owner) => owner.end(bytes),
    discard: () => (bytes = undefined),
  };
}

/** A body without a recording, as that of a request which a test or an adapter has made without a server. */
function parsedBody({ headers }: IncomingMessage, parsed: unknown): Body {
  const isBytes = ArrayBuffer.isView(parsed);
  let bytes: Uint8Array;
  return {
    ...NO_BODY,
    prepare: () => (bytes = encodeBody(parsed, headers)),
    describe(sent) {
      sent['content-length'] = bytes.length;
      // A framework's parser may have decompressed the body and decoded its text, so the headers are adjusted
      // to the bytes that are sent.
      const isGzip = bytes[0] === 0x1f && bytes[1] === 0x8b;
      const length = headers['content-length'];
      const isAsSent = isBytes && (length === undefined ? isGzip : bytes.length === Number(length));
      if (!isAsSent) delete sent['content-encoding'];
      if (!isBytes && headers['content-type'] !== undefined)
        sent['content-type'] = headers['content-type'].replace(/charset=[^;]*/i, 'charset=utf-8');
    },
    sendTo: (owner) => owner.end(bytes),
  };
}

/**
 * Sets the length or chunked encoding again. The caller's `Connection` header may have had them stripped,
 * but the owner must see where the body ends.
 */
function frame(request: IncomingMessage, sent: OutgoingHttpHeaders): void {
  const [length] = valuesAsSent(request, 'content-length');
  if (length === undefined) sent['transfer-encoding'] = 'chunked';
  else sent['content-length'] = length;
}

/**
 * A body that is streamed as fast as the owner reads it. Its beginning is kept in memory for another attempt.
 */
class StreamedBody implements Body {
  readonly #request: IncomingMessage;
  #kept: KeptBytes | null;
  #owner: Writable | null = null;
  #isUntouched = true;

  constructor(request: IncomingMessage, maxKeptBytes: number) {
    this.#request = request;
    this.#kept = new KeptBytes(maxKeptBytes);
  }

  get isUntouched(): boolean {
    return this.#isUntouched;
  }

  get isWhole(): boolean {
    return this.#kept !== null && this.#kept.bytes !== null;
  }

  prepare(): void {}

  describe(headers: OutgoingHttpHeaders): void {
    frame(this.#request, headers);
  }

  sendTo(owner: Writable): void {
    const request = this.#request;
    this.#owner = owner;
    if (!this.#isUntouched) owner.write(this.#kept?.bytes ?? '');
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
    if (this.#isUntouched) return;
    this.#kept = null;
    this.#request.off('data', this.#take).resume();
  }

  readonly #take = (chunk: Buffer | string): void => {
    this.#kept?.add(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
    if (this.#owner?.write(chunk) === false) this.#request.pause();
  };
}
