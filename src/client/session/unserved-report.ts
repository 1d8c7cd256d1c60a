import { withoutData } from '../../platform/text/credentials.ts';
import { causesOf, isError, textOf } from '../../platform/thrown.ts';
import type { ReportedCause } from '../../../placement/model/shard/condition.ts';
import {
  MAX_ERROR_CHARS,
  MAX_UNSERVED_GROUPS,
  MAX_UNSERVED_SHARDS,
  type UnservedMessage,
} from '../../protocol/index.ts';

/** A shard that this broker leads and does not serve. */
export interface UnservedShard {
  /** The shard's id. */
  readonly shard: string;
  readonly cause: ReportedCause;
  readonly forMs: number;
  /** What the shard's handler has thrown. Only the beginning of the first line is sent. */
  readonly error?: string | undefined;
}

/** How many groups of a report are reserved for shards whose error texts do not fit, one for each cause. */
const GROUPS_WITHOUT_ERROR = 3;

/** Returns the fields of a heartbeat that name these shards, within the limits of the protocol. */
export function unservedFields(shards: Iterable<UnservedShard>): {
  unserved?: UnservedMessage[];
  moreUnserved?: true;
} {
  const groups = new Map<string, UnservedMessage & { shards: Record<string, number> }>();
  let count = 0;
  for (const { shard, cause, forMs, error: whole = '' } of shards) {
    if (++count > MAX_UNSERVED_SHARDS) return { unserved: [...groups.values()], moreUnserved: true };
    const line = remarkOf(whole);
    const hasRoom = groups.has(cause + line) || groups.size < MAX_UNSERVED_GROUPS - GROUPS_WITHOUT_ERROR;
    const error = hasRoom ? line : '';
    const group = groups.getOrInsert(cause + error, { cause, ...(error !== '' && { error }), shards: {} });
    group.shards[shard] = Math.round(forMs);
  }
  return count === 0 ? {} : { unserved: [...groups.values()] };
}

/** Returns a text as the nodes may get it: without secrets, and then cut to one short line. */
export function remarkOf(text: string): string {
  return firstLineOf(withoutData(text));
}

function firstLineOf(text: string, mostChars = MAX_ERROR_CHARS): string {
  const [line = ''] = text.trimStart().split(/[\r\n]/, 1);
  // A cut must not leave half of a surrogate pair.
  return line.length <= mostChars ? line : `${line.slice(0, mostChars - 1).replace(/[\ud800-\udbff]$/, '')}…`;
}

/**
 * Returns what a program has thrown as one short line for its own log. The line always has the innermost cause,
 * because a query builder wraps the driver's error in one that is filled with SQL.
 */
export function errorLineOf(thrown: unknown): string {
  return lineOf(thrown, causesOf(thrown).map(textOf));
}

/**
 * Like `errorLineOf`, for the nodes.
 * @param key The key that the error is about.
 */
export function reportedErrorOf(thrown: unknown, key?: string): string {
  const texts = causesOf(thrown).map((each) => withoutData(textOf(each), key));
  return lineOf(thrown, texts);
}

function lineOf(thrown: unknown, texts: readonly string[]): string {
  const [own = '', ...causes] = texts.filter((text) => text.trim() !== '');
  const cause = firstLineOf(causes.at(-1) ?? '', MAX_ERROR_CHARS / 2);
  if (firstLineOf(own).includes(cause)) return firstLineOf(own) || nameOf(thrown);
  return `${firstLineOf(own, MAX_ERROR_CHARS - cause.length - 2)}: ${cause}`;
}

/** Names an error without a message, as some drivers throw. */
function nameOf(thrown: unknown): string {
  return isError(thrown) ? thrown.constructor.name : 'an error without a message';
}
