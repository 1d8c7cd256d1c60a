import type { ErrorCode } from '../errors.ts';

/** The outcome of a command: a value, or the reason why the command wrote nothing. */
export type Outcome =
  | { readonly ok: true; readonly value: unknown }
  | { readonly ok: false; readonly code: ErrorCode; readonly message: string };

/** Work that yields after every row, so that a long entry does not block the thread. */
export type Sliced<T> = Generator<void, T, void>;

export function done(value: unknown): Outcome {
  return { ok: true, value };
}

export function refuse(code: ErrorCode, message: string): Outcome {
  return { ok: false, code, message };
}

/** The most names that a refusal lists. */
export const MAX_LISTED = 10;

/** Shortens a text to a limit, but never splits a surrogate pair: half a pair cannot be encoded. */
export function cut(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text;
  const last = text.charCodeAt(maxChars - 1);
  return text.slice(0, last >= 0xd800 && last <= 0xdbff ? maxChars - 1 : maxChars);
}
