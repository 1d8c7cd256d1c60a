import type { Clock } from '../clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { nextTurn } from '../slices.ts';

/** A value with at most this many nodes is written in one go. That takes about 0.1 ms. */
const NODES_AT_ONCE = 500;
/** Characters written per turn of the event loop. That takes about a millisecond. */
const CHARS_PER_TURN = 128 * 1024;
/**
 * The size of a piece. Each piece becomes a WebSocket fragment, and `ws` drops a connection at 16,384
 * fragments of one message.
 */
const PIECE_CHARS = 32 * 1024;

/** A text in consecutive pieces. They are never joined, because the length of a string is limited. */
export interface JsonText {
  readonly pieces: readonly string[];
  /** The length in UTF-8. */
  readonly bytes: number;
}

/** Stands for a value that is made only when it is written, so that many large ones are never in memory together. */
export function madeLater<T>(make: () => T): T {
  return new Later(make) as T;
}

class Later {
  readonly toJSON: () => unknown;

  constructor(make: () => unknown) {
    this.toJSON = make;
  }
}

/**
 * Does what `JSON.stringify` does, for values as large as the whole cluster: returns the text in pieces and
 * spreads the work over several turns. A short value takes no turn.
 * @param value plain data, with no `toJSON` but that of `madeLater`; must not change until the promise resolves
 * @throws EvenkeelError `limit_exceeded` as soon as the text exceeds `maxBytes`
 */
export async function jsonInSlices(value: unknown, clock: Clock, maxBytes: number): Promise<JsonText> {
  const text: string[] = [];
  let bytes = 0;
  let chars = 0;
  for (const piece of gathered(pieces(value))) {
    text.push(piece);
    bytes += Buffer.byteLength(piece);
    if (bytes > maxBytes) {
      const message = `the response exceeds ${maxBytes} bytes: request a part of it, or request it outside a batch`;
      throw new EvenkeelError('limit_exceeded', message);
    }
    chars += piece.length;
    if (chars < CHARS_PER_TURN) continue;
    chars = 0;
    await nextTurn(clock);
  }
  return { pieces: text, bytes };
}

function* gathered(parts: Iterable<string>): Generator<string, void, void> {
  let piece = '';
  for (const part of parts) {
    piece += part;
    if (piece.length < PIECE_CHARS) continue;
    yield piece;
    piece = '';
  }
  if (piece !== '') yield piece;
}

function* pieces(value: unknown): Generator<string, void, void> {
  if (value instanceof Later) yield* pieces(value.toJSON());
  else if (isSmall(value)) yield stringified(value);
  else if (Array.isArray(value)) yield* list(value);
  else yield* map(value as Readonly<Record<string, unknown>>);
}

function* list(items: readonly unknown[]): Generator<string, void, void> {
  yield '[';
  let from = 0;
  while (from < items.length) {
    if (from > 0) yield ',';
    const next = endOfRun(items, from);
    if (next > from + 1) yield stringified(items.slice(from, next)).slice(1, -1);
    else yield* pieces(items[from] ?? null);
    from = next;
  }
  yield ']';
}

function* map(record: Readonly<Record<string, unknown>>): Generator<string, void, void> {
  const keys = Object.keys(record).filter((key) => record[key] !== undefined);
  const values = keys.map((key) => record[key]);
  yield '{';
  let from = 0;
  while (from < keys.length) {
    if (from > 0) yield ',';
    const next = endOfRun(values, from);
    if (next > from + 1) {
      const run = Object.fromEntries(keys.slice(from, next).map((key) => [key, record[key]]));
      yield stringified(run).slice(1, -1);
    } else {
      yield `${stringified(keys[from])}:`;
      yield* pieces(values[from]);
    }
    from = next;
  }
  yield '}';
}

/** Returns the end of the run of values that fit into one piece; the run has at least one. */
function endOfRun(values: readonly unknown[], from: number): number {
  let left = NODES_AT_ONCE;
  let next = from;
  while (next < values.length && left > 0) {
    left -= nodes(values[next], left + 1);
    if (left < 0) break;
    next += 1;
  }
  return Math.max(next, from + 1);
}

/** Whether a value takes so little time to write that it needs no slices. */
export function isSmall(value: unknown): boolean {
  return hasAtMostNodes(value, NODES_AT_ONCE);
}

/**
 * Whether a value, counted together with all values nested in it, has at most `most` nodes. The count stops
 * there.
 */
export function hasAtMostNodes(value: unknown, most: number): boolean {
  return nodes(value, most + 1) <= most;
}

/** Counts the nodes of a value. Stops soon after `most`. */
function nodes(value: unknown, most: number): number {
  if (typeof value !== 'object' || value === null) return 1;
  if (value instanceof Later) return Infinity;
  // `for in` would first list all indices of a long array.
  if (Array.isArray(value) && value.length > most) return value.length;
  let count = 1;
  // `Object.values` would first list all values of a large object.
  for (const key in value) {
    count += nodes((value as Readonly<Record<string, unknown>>)[key], most - count);
    if (count > most) break;
  }
  return count;
}

function stringified(value: unknown): string {
  return JSON.stringify(value) ?? 'null';
}
