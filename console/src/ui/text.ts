import type { ResourceKind } from '../../../placement/model/index.ts';

const NUMBER = new Intl.NumberFormat('en');
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const TIME = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DAY = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });

export type Tone = 'good' | 'warn' | 'bad' | 'info' | 'plain';

/** Orders the tones by their harm to clients. */
export const HARM: Readonly<Record<Tone, number>> = { good: 0, plain: 1, info: 1, warn: 2, bad: 3 };

/** Sorts `b2` before `b10`. */
export const compareNames: (a: string, b: string) => number = new Intl.Collator('en', { numeric: true })
  .compare;

export function numberText(value: number): string {
  return NUMBER.format(value);
}

/** Returns at most three digits, as in `12.5K`. */
export function compactText(value: number): string {
  return COMPACT.format(value);
}

/** Returns `1 move` or `13 moves`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${numberText(count)} ${count === 1 ? one : many}`;
}

/** Returns the local time, with the day unless that is today. */
export function timeText(wallMs: number): string {
  const day = DAY.format(wallMs);
  return day === DAY.format(Date.now()) ? TIME.format(wallMs) : `${day} ${TIME.format(wallMs)}`;
}

/** Turns a code such as `broker_down` into words. */
export function words(code: string): string {
  return code.replaceAll('_', ' ');
}

/** Leaves out `stream:`, as the command line allows. */
export function shortName(key: string): string {
  return key.replace(/^stream:/, '');
}

/** Shortens the keys in a sentence that has no text of a user. */
export function withShortNames(sentence: string): string {
  return sentence.replaceAll(/\bstream:/g, '');
}

/** Reads `orders` or `cache:kv`. The node refuses any other kind. */
export function splitResource(key: string): { kind: ResourceKind; name: string } {
  const [name = '', kind = 'stream'] = key.split(':').reverse();
  return { kind: kind as ResourceKind, name };
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Whether one of the texts contains what somebody has typed, in any letter case. */
export function hasText(texts: readonly string[], typed: string): boolean {
  const wanted = typed.trim().toLowerCase();
  return texts.some((text) => text.toLowerCase().includes(wanted));
}

/** Returns a command line that a POSIX shell splits into exactly these arguments. */
export function commandLine(args: readonly string[]): string {
  const quoted = args.map((arg) => (/^[\w./:=-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", `'\\''`)}'`));
  return ['evenkeel', ...quoted].join(' ');
}
