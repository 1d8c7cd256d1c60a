// Records a request as its caller has sent it, whatever middleware makes of it afterwards.
import type { IncomingMessage, ServerResponse } from 'node:http';
import { fieldOf } from '../../platform/thrown.ts';
import { KeptBytes } from './kept-bytes.ts';

/** The longest body that is recorded. It is several times what the usual parsers accept by default. */
export const MAX_RECORDED_BYTES = 8 * 1024 * 1024;

/** The most that all recordings of the process hold together, and the length up to which a body is recorded all the same. */
export const ALL_RECORDED_BYTES = { most: 256 * 1024 * 1024, exempt: 64 * 1024 };

let recordedBytes = 0;

interface Recording {
  readonly method: string | undefined;
  readonly url: string | undefined;
  /** The request's former `push`. */
  readonly push: IncomingMessage['push'];
  body: KeptBytes | null;
  /** The part of `recordedBytes` that this body has. */
  bytes: number;
  hasEnded: boolean;
}

/** A property costs the garbage collector much less than an entry of a `WeakMap` for each request. */
const RECORDING = Symbol('evenkeel recording');
type Recorded = IncomingMessage & { [RECORDING]?: Recording };

/** Begins to record a request. Call it before any listener of the server sees the request. */
export function record(request: Recorded, response: ServerResponse): void {
  // oxlint-disable-next-line typescript/unbound-method -- It is called on the same request.
  const { method, url, push } = request;
  const isTooLong = Number(request.headers['content-length']) > MAX_RECORDED_BYTES;
  const body = hasBody(request) ? new KeptBytes(isTooLong ? 0 : MAX_RECORDED_BYTES) : null;
  request[RECORDING] = { method, url, push, body, bytes: 0, hasEnded: false };
  if (body === null) return;
  // Node hands the body over through `push`, so the stream flows just as it would otherwise.
  request.push = recordChunk;
  response.on('close', () => forgetBody(request));
}

function recordChunk(this: Recorded, chunk: unknown, encoding?: BufferEncoding): boolean {
  const recording = this[RECORDING]!;
  if (chunk instanceof Uint8Array) keep(recording, chunk);
  recording.hasEnded ||= chunk === null;
  return recording.push.call(this, chunk, encoding);
}

function keep(recording: Recording, chunk: Uint8Array): void {
  const { most, exempt } = ALL_RECORDED_BYTES;
  if (recording.body === null) return;
  if (recordedBytes >= most && recording.bytes + chunk.length > exempt) recording.body = new KeptBytes(0);
  recording.body.add(chunk);
  count(recording, recording.body.bytes?.length ?? 0);
}

function count(recording: Recording, bytes: number): void {
  recordedBytes += bytes - recording.bytes;
  recording.bytes = bytes;
}

/** Frees the recorded body, and records no more of it. */
export function forgetBody(request: Recorded): void {
  const recording = request[RECORDING];
  if (recording === undefined) return;
  recording.body = null;
  count(recording, 0);
}

/** Returns the whole body as it has arrived, or `null` if it has not ended or is not recorded. */
export function bodyAsSent(request: Recorded): Buffer | 'too long' | null {
  const { body = null, hasEnded = false } = request[RECORDING] ?? {};
  if (body === null) return null;
  const { bytes } = body;
  if (bytes === null) return 'too long';
  return hasEnded ? bytes : null;
}

export function lineAsSent(request: Recorded): Pick<Recording, 'method' | 'url'> {
  const recording = request[RECORDING];
  if (recording !== undefined) return recording;
  // A framework's router may have stripped a prefix from `url`.
  const original = fieldOf(request, 'originalUrl');
  return { method: request.method, url: typeof original === 'string' ? original : request.url };
}

export function hasBody(request: IncomingMessage): boolean {
  const { 'transfer-encoding': encoding, 'content-length': length } = request.headers;
  if (request.httpVersionMajor === 2 && length === undefined)
    return fieldOf(fieldOf(request, 'stream'), 'endAfterHeaders') === false;
  return encoding !== undefined || Number(length ?? 0) > 0;
}

/** Returns the values of a header as the caller has sent them. The name must be in lower case. */
export function valuesAsSent({ rawHeaders }: IncomingMessage, name: string): string[] {
  const values: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const spelled = rawHeaders[at]!;
    if (spelled.length === name.length && spelled.toLowerCase() === name) values.push(rawHeaders[at + 1]!);
  }
  return values;
}

/** Lets the headers that the program has added so far count as the caller's, so that a hop carries them. */
export function keepAddedHeaders({ headers, rawHeaders }: IncomingMessage): void {
  const sent = new Set<string>();
  for (let at = 0; at < rawHeaders.length; at += 2) sent.add(rawHeaders[at]!.toLowerCase());
  for (const name in headers) {
    if (sent.has(name)) continue;
    for (const value of [headers[name] ?? []].flat()) rawHeaders.push(name, value);
  }
}
