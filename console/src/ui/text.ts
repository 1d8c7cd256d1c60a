const NUMBER = new Intl.NumberFormat('en');
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const TIME = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DAY = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });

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

/** Returns a command line that a POSIX shell splits into exactly these arguments. */
export function commandLine(args: readonly string[]): string {
  const quoted = args.map((arg) => (/^[\w./:=-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", `'\\''`)}'`));
  return ['evenkeel', ...quoted].join(' ');
}
