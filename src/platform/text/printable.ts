/** Control characters, and characters that reverse text or break lines. Output must never contain them. */
export const UNPRINTABLE = /[\p{Cc}\u2028\u2029\u200e\u200f\u202a-\u202e\u2066-\u2069]/u;

/** Quotes text for a message, and shortens it. */
export function quote(text: string): string {
  return JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}…` : text);
}

/** Makes text from outside safe to print: escapes characters that could forge a table row or control a terminal. */
export function printable(text: string): string {
  const all = new RegExp(UNPRINTABLE, 'gu');
  return text.replace(all, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
