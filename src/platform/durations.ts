const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
  ['ms', 1],
] as const;

/**
 * Parses a duration such as `500ms`, `1.5s`, `4m20s`, `1h` or `7d`.
 * @returns whole ms, or null if the text is not a duration
 */
export function parseDurationMs(text: string): number | null {
  let ms = 0;
  let length = 0;
  for (const [part, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d)/gy)) {
    ms += Math.round(Number(amount) * (UNITS.find(([name]) => name === unit)?.[1] ?? NaN));
    length += part.length;
  }
  return length > 0 && length === text.length && Number.isSafeInteger(ms) ? ms : null;
}

/** Writes whole ms so that `parseDurationMs` reads the same number: `5m`, `90s`, `1500ms`. */
export function exactDuration(ms: number): string {
  const [name, size] = UNITS.find(([, each]) => ms >= each && ms % each === 0) ?? ['s', 1];
  return `${ms / size}${name}`;
}
