import { InvalidArgumentError } from 'commander';
import { parseResource, quote } from '../../command/names.ts';
import type { ResourceKind } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { parseDurationMs } from '../../platform/text/durations.ts';
import { parseBytes } from '../../platform/text/byte-sizes.ts';

/** Reads a duration such as `500ms`, `10s`, `5m`, `1h` or `7d`. @returns ms. */
export function parseDuration(text: string): number {
  const value = parseDurationMs(text);
  if (value === 0)
    throw new InvalidArgumentError('It must be a duration like 500ms, 10s or 5m. Zero is too short.');
  if (value === null) {
    throw new InvalidArgumentError('It must be a duration like 500ms, 10s or 5m.');
  }
  return value;
}

/** The longest time limit of a call, ms. A node refuses longer ones (`MAX_DEADLINE_MS`). */
export const MAX_TIMEOUT_MS = 60_000;

export function parseTimeout(text: string): number {
  const value = parseDuration(text);
  if (value > MAX_TIMEOUT_MS)
    throw new InvalidArgumentError(
      `It must be at most ${MAX_TIMEOUT_MS / 1_000}s. A longer --wait takes --wait-timeout.`,
    );
  return value;
}

export function parseCount(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) {
    throw new InvalidArgumentError('It must be a whole number.');
  }
  return value;
}

/** Parses a size, or a size a second. A small plain number is more likely a forgotten unit than bytes. */
export function parseSize(text: string): number {
  const bytes = parseBytes(text.replace(/\/s$/i, ''));
  if (bytes !== null && bytes >= 1_024) return bytes;
  throw new InvalidArgumentError(
    'It must be a size like 50MB, and at least 1KiB. A plain number means bytes.',
  );
}

/** Like `parseSize`, and down to 0. */
export function parseAnySize(text: string): number {
  const bytes = parseBytes(text);
  if (bytes !== null) return bytes;
  throw new InvalidArgumentError('It must be a size like 500GB. A plain number means bytes.');
}

export function parsePositive(text: string): number {
  const value = parseCount(text);
  if (value === 0) throw new InvalidArgumentError('It must be 1 or more.');
  return value;
}

/** Reads `a,b`. A repeated option adds to the list. */
export function parseList(text: string, before: readonly string[] = []): string[] {
  return [...before, ...text.split(',').map((item) => item.trim())];
}

/**
 * Joins the values of a repeated option as text, so that `--allowed-hosts a --allowed-hosts b` means
 * `--allowed-hosts a,b`.
 */
export function joinList(text: string, before?: string): string {
  return before === undefined || before === text ? text : `${before},${text}`;
}

/** Collects `key=value` arguments in a map. With `removable`, `key-` gives `null`, which removes the label. */
export function collectLabels(removable: boolean) {
  return (text: string, before: Record<string, string | null> = {}): Record<string, string | null> => ({
    ...before,
    ...Object.fromEntries(parseLabels(text, removable)),
  });
}

/**
 * Parses `a=1` or `a=1,b=2`. A comma separates labels only if another label follows it. It stays in the value
 * if it is written `\,`, or if the first value has its own `=`, as in `owner=cn=web,ou=shop`.
 */
export function parseLabels(text: string, removable: boolean): [key: string, value: string | null][] {
  const next = removable ? String.raw`(?=\s*[^\s,=]+(?:=|-(?:,|$)))` : String.raw`(?=\s*[^\s,=]+=)`;
  const parts = /^[^,=]*=[^,=]*=/.test(text)
    ? [text]
    : text.split(new RegExp(String.raw`(?<!\\),${next}\s*`));
  return parts.map((part) => {
    const [, key, value = ''] = /^([^=]+)=(.*)$/s.exec(part) ?? [];
    if (key !== undefined) return [key, value.replace(new RegExp(String.raw`\\,${next}`, 'g'), ',')];
    if (removable && part.endsWith('-') && part.length > 1) return [part.slice(0, -1), null];
    throw new InvalidArgumentError(`It must be key=value${removable ? ', or key- to remove it' : ''}.`);
  });
}

const DATE_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:Z|UTC|([+-]\d\d):?(\d\d)?)?)?$/i;

/** Reads a duration, or a date with an optional time. A time without an offset is UTC, like all that we print. */
export function parseSince(text: string): { readonly withinMs: number } | { readonly wallMs: number } {
  if (parseDurationMs(text) !== null) return { withinMs: parseDuration(text) };
  const [, day = '', time = '00:00', hours = '+00', minutes = '00'] = DATE_TIME.exec(text.trim()) ?? [];
  const wallMs = day === '' ? NaN : Date.parse(`${day}T${time}${hours}:${minutes}`);
  // The day is checked by a round trip, since `Date` reads February 30 as a day in March.
  if (!Number.isNaN(wallMs) && new Date(day).toISOString().startsWith(day)) return { wallMs };
  throw new InvalidArgumentError(
    'It must be a duration like 10m or 1h, or a date like 2026-03-01 or 2026-03-01T14:30Z.',
  );
}

/** Reads `orders`, `stream:orders` or `cache:kv`. A kind in the name must be that of the command. */
export function resourceArgument(
  text: string,
  kind: ResourceKind | undefined,
): { kind: ResourceKind; name: string } {
  const named = parseResource(text);
  if (named === null) {
    const rule = 'write 1 to 3 segments of letters, digits, ".", "_" and "-", joined by "/"';
    throw new EvenkeelError('invalid_argument', `${quote(text)} is not a resource name: ${rule}`);
  }
  if (kind === undefined) return named;
  if (text.includes(':') && named.kind !== kind) {
    throw new EvenkeelError(
      'invalid_argument',
      `"${text}" is a ${named.kind}, but the command is for a ${kind}`,
    );
  }
  return { kind, name: named.name };
}
