const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
  ['ms', 1],
] as const;

/** The ways to write each unit. A lone `M` is none of them, since it often means months. */
const SPELLINGS: readonly (readonly [RegExp, number])[] = [
  [/^(?:ms|msecs?|millis|milliseconds?)$/i, 1],
  [/^(?:s|secs?|seconds?)$/i, 1_000],
  [/^m$/, 60_000],
  [/^(?:mins?|minutes?)$/i, 60_000],
  [/^(?:h|hrs?|hours?)$/i, 3_600_000],
  [/^(?:d|days?)$/i, 86_400_000],
  [/^(?:w|weeks?)$/i, 7 * 86_400_000],
];

/**
 * Parses a duration such as `500ms`, `1.5s`, `4m20s`, `1h 30min` or `7 days`.
 * @returns whole ms, or null if the text is not a duration
 */
export function parseDurationMs(text: string): number | null {
  let ms = 0;
  let length = 0;
  for (const [part, amount, unit = ''] of text.matchAll(/\s*(\d+(?:\.\d+)?) ?([a-z]+)\s*/giy)) {
    ms += Math.round(Number(amount) * (SPELLINGS.find(([spelling]) => spelling.test(unit))?.[1] ?? NaN));
    length += part.length;
  }
  return length > 0 && length === text.length && Number.isSafeInteger(ms) ? ms : null;
}

/** Writes whole ms so that `parseDurationMs` reads the same number: `5m`, `90s`, `1500ms`. */
export function exactDuration(ms: number): string {
  const [name, size] = UNITS.find(([, each]) => ms >= each && ms % each === 0) ?? ['s', 1];
  return `${ms / size}${name}`;
}
