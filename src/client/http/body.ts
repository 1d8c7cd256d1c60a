import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Writable } from 'node:stream';
import { fieldOf } from '../../platform/thrown.ts';
import { chooseEncoder } from './parsed-body.ts';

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
 * Wraps the body of a request for forwarding, whether or not a framework has already read it.
 * @param parsed The framework's parsed body, if it is not at `request.body`.
 * @throws {EvenkeelError} `invalid_argument` if the body has been read, and cannot be sent again
 */
export function wrapBody(request: IncomingMessage, parsed: unknown, maxKeptBytes: number): Body {
  const { headers } = request;
  if (!hasBody(request)) return NO_BODY;
  if (!request.readableDidRead) return new StreamedBody(request, maxKeptBytes);
  const encode = chooseEncoder(parsed === undefined ? fieldOf(request, 'body') : parsed, headers);
  const isBytes = ArrayBuffer.isView(parsed ?? fieldOf(request, 'body'));
  let bytes: Uint8Array | undefined;
  return {
    ...NO_BODY,
    describe(sent) {
      bytes ??= encode();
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

  /**
   * Sets the length or chunked encoding again. The caller's `Connection` header may have had them stripped,
   * but the owner must see where the body ends.
   */
  describe(headers: OutgoingHttpHeaders): void {
    const length = this.#request.headers['content-length'];
    if (length === undefined) headers['transfer-encoding'] = 'chunked';
    else headers['content-length'] = length;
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
