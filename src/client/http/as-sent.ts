import type { IncomingMessage } from 'node:http';
import { fieldOf } from '../../platform/thrown.ts';

/** The longest body that is recorded. It is several times what the usual parsers accept by default. */
export const MAX_RECORDED_BYTES = 8 * 1024 * 1024;

/** A request as its caller has sent it, whatever middleware makes of it afterwards. */
interface Recording {
  readonly method: string | undefined;
  readonly url: string | undefined;
  /** The body so far, or `null` if it is not kept. */
  chunks: Uint8Array[] | null;
}

const recordings = new WeakMap<IncomingMessage, Recording>();

/** Begins to record a request. Call it before any listener of the server sees the request. */
export function record(request: IncomingMessage): void {
  const { method, url, headers } = request;
  const length = Number(headers['content-length'] ?? 0);
  const isKept = length > 0 ? length <= MAX_RECORDED_BYTES : headers['transfer-encoding'] !== undefined;
  const recording: Recording = { method, url, chunks: isKept ? [] : null };
  recordings.set(request, recording);
  if (!isKept) return;
  // Node's parser hands the body over through `push`, so the stream flows just as it would otherwise.
  const push = request.push.bind(request);
  let roomBytes = MAX_RECORDED_BYTES;
  request.push = (chunk: Uint8Array | null, encoding?: BufferEncoding): boolean => {
    roomBytes -= chunk?.length ?? 0;
    if (roomBytes < 0) recording.chunks = null;
    if (chunk !== null) recording.chunks?.push(chunk);
    return push(chunk, encoding);
  };
}

/** Frees the body of a request that will not be passed on from its recording. */
export function forgetBody(request: IncomingMessage): void {
  const recording = recordings.get(request);
  if (recording !== undefined) recording.chunks = null;
}

/** Returns the whole body as it has arrived, or `null` if it is not at hand. */
export function bodyAsSent(request: IncomingMessage): readonly Uint8Array[] | null {
  return request.complete ? (recordings.get(request)?.chunks ?? null) : null;
}

export function lineAsSent(request: IncomingMessage): Pick<Recording, 'method' | 'url'> {
  // Upgrades and HTTP/2 are not recorded. A framework's router may have stripped a prefix from their `url`.
  const original = fieldOf(request, 'originalUrl');
  return (
    recordings.get(request) ?? {
      method: request.method,
      url: typeof original === 'string' ? original : request.url,
    }
  );
}

/** One line of a request's head, with the name in its sender's spelling. */
export type HeaderLine = readonly [name: string, value: string];

export function headerLines({ rawHeaders }: IncomingMessage): HeaderLine[] {
  const lines: HeaderLine[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) lines.push([rawHeaders[at]!, rawHeaders[at + 1]!]);
  return lines;
}

/** Returns the values of each header, by its name in lower case. */
export function valuesByName(lines: readonly HeaderLine[]): Record<string, string[]> {
  const values = Object.create(null) as Record<string, string[]>;
  for (const [name, value] of lines) (values[name.toLowerCase()] ??= []).push(value);
  return values;
}

/** Lets the headers that the program has added so far count as the caller's, so that a hop carries them. */
export function keepAddedHeaders(request: IncomingMessage): void {
  const sent = valuesByName(headerLines(request));
  for (const [name, values = []] of Object.entries(request.headers))
    if (!(name in sent)) for (const value of [values].flat()) request.rawHeaders.push(name, value);
}
