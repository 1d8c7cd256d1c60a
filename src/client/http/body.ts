import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Writable } from 'node:stream';
import { fieldOf } from '../../platform/thrown.ts';
import { encoderOf } from './parsed-body.ts';

/** The body of a request, as it is sent to one owner after another. */
export interface Body {
  /** Whether work on this worker would find the request as it arrived. */
  readonly isUntouched: boolean;
  /** Whether another attempt can send all of it. */
  readonly isWhole: boolean;
  /** Sets the headers that describe it. */
  describe(headers: OutgoingHttpHeaders): void;
  /** Writes it from its first byte on, and ends the stream. */
  sendTo(owner: Writable): void;
  /** Stops sending. */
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
 * @param parsed what a framework has made of the body, if the request does not have it as `body`
 * @throws {EvenkeelError} `invalid_argument` if the body has been read, and cannot be sent again
 */
export function bodyOf(request: IncomingMessage, parsed: unknown, maxKeptBytes: number): Body {
  const { headers } = request;
  if (!hasBody(request)) return NO_BODY;
  if (!request.readableDidRead) return new StreamedBody(request, maxKeptBytes);
  const encode = encoderOf(parsed === undefined ? fieldOf(request, 'body') : parsed, headers);
  const isBytes = ArrayBuffer.isView(parsed ?? fieldOf(request, 'body'));
  let bytes: Uint8Array | undefined;
  return {
    ...NO_BODY,
    describe(sent) {
      bytes ??= encode();
      sent['content-length'] = bytes.length;
      // A parser inflates a body, and decodes its text.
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

/** A body that is read at the owner's pace. Its beginning is kept for another attempt. */
class StreamedBody implements Body {
  readonly #request: IncomingMessage;
  #roomBytes: number;
  /** All that has been read; `null` once that is too much. */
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

  /** Whatever `Connection` names, the owner must see where the body ends. */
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
