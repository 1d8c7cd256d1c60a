import { NAME_SEGMENT, type ResourceKind } from '../../placement/model/fields/names.ts';
import { printable, quote, UNPRINTABLE } from '../platform/text/printable.ts';

export { printable, quote };

const SEGMENT = new RegExp(`^${NAME_SEGMENT}$`);
const MAX_SEGMENTS = 3;
const SEGMENT_RULE =
  'must begin with a letter or digit and have at most 128 letters, digits, ".", "_" and "-"';

/**
 * Checks the id of a broker, zone or node.
 * @returns what is wrong, or null
 */
export function idProblem(what: string, id: string): string | null {
  return SEGMENT.test(id) ? null : `${what} ${quote(id)} ${SEGMENT_RULE}`;
}

/**
 * Checks a resource name: 1 to 3 segments joined by `/`.
 * @returns what is wrong, or null
 */
export function resourceNameProblem(name: string): string | null {
  if (SEGMENT.test(name)) return null;
  const segments = name.split('/');
  if (segments.length > MAX_SEGMENTS) {
    return `resource name ${quote(name)} has ${segments.length} segments, at most ${MAX_SEGMENTS} are allowed`;
  }
  const bad = segments.find((segment) => !SEGMENT.test(segment));
  return bad === undefined
    ? null
    : `resource name ${quote(name)}: each segment between "/" ${SEGMENT_RULE}; ${quote(bad)} does not`;
}

export interface ShardName {
  readonly kind: ResourceKind;
  readonly name: string;
  readonly number: number;
}

/** Splits a shard like `stream:orders/3` into its parts. Returns null if the text is not a shard. */
export function parseShard(shard: string): ShardName | null {
  const match = /^(stream|cache):(.+)\/(0|[1-9][0-9]{0,8})$/.exec(shard);
  const [, kind, name, number] = match ?? [];
  if (kind === undefined || name === undefined || number === undefined) return null;
  if (resourceNameProblem(name) !== null) return null;
  return { kind: kind === 'cache' ? 'cache' : 'stream', name, number: Number(number) };
}

/**
 * Splits a resource like `stream:orders` into its parts. Without a kind it is a stream. Returns null if the
 * text is not a resource.
 */
export function parseResource(text: string): { kind: ResourceKind; name: string } | null {
  const match = /^(?:(stream|cache):)?(.+)$/.exec(text);
  const name = match?.[2];
  if (name === undefined || resourceNameProblem(name) !== null) return null;
  return { kind: match?.[1] === 'cache' ? 'cache' : 'stream', name };
}

/**
 * Whether the text is printable ASCII, as most is. Such text has no `textProblem`, so callers can skip that
 * check.
 */
export function isPlainText(text: string): boolean {
  return /^[ -~]*$/.test(text);
}

/**
 * Checks free text that tables and logs show.
 * @returns what is wrong, or null
 */
export function textProblem(what: string, text: string): string | null {
  // Half of a surrogate pair has no UTF-8 form, so the log would store another character.
  if (/\p{Surrogate}/u.test(text))
    return `${what} ${quote(text)} has half of a surrogate pair: send whole characters`;
  return UNPRINTABLE.test(text)
    ? `${what} ${quote(text)} has a control character: use letters, digits, signs and spaces`
    : null;
}
