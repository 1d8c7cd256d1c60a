import { EvenkeelError } from '../../errors.ts';
import { MAX_DEPTH, tooDeep } from './file-limits.ts';

/** The default limit on the items of a list and on the keys of a map. */
export const MAX_ITEMS = 10_000;
const MAX_PLACE_CHARS = 200;

/**
 * Checks the length of every list and map in a value, and their depth. Call it before any check of the items.
 * @param name what the message calls the whole
 * @param path where the value is in that whole. It is changed during the call.
 * @returns the greatest length
 * @throws EvenkeelError `limit_exceeded`
 */
export function checkLengths(value: unknown, name: string, path: PropertyKey[] = []): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 0;
  if (path.length >= MAX_DEPTH) throw tooDeep(name);
  const keys = Array.isArray(value) ? null : Object.keys(value);
  const { length } = keys ?? (value as unknown[]);
  checkLength(length, MAX_ITEMS, name, path);
  let greatest = length;
  for (let i = 0; i < length; i++) {
    const key = keys?.[i] ?? i;
    const item = (value as Record<PropertyKey, unknown>)[key];
    if (typeof item !== 'object') continue;
    path.push(key);
    greatest = Math.max(greatest, checkLengths(item, name, path));
    path.pop();
  }
  return greatest;
}

/** Throws `limit_exceeded` if the list or map at `path` is too long. */
export function checkLength(length: number, max: number, name: string, path: readonly PropertyKey[]): void {
  if (length <= max) return;
  const place = path.length === 0 ? name : `${name}: ${path.map(String).join('.').slice(0, MAX_PLACE_CHARS)}`;
  throw new EvenkeelError('limit_exceeded', `${place} has ${length} items, at most ${max} are allowed`);
}
