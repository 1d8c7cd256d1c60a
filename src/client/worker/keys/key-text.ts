import { hashOfKey } from '../../../platform/text/credentials.ts';
import { MAX_ERROR_CHARS } from '../../../protocol/index.ts';

/**
 * Returns a key as the worker's own messages show it: quoted, on one line, and of limited length, since callers choose
 * their keys. Its hash follows, so that an operator can find the key that `cluster health` means.
 */
export function keyText(key: string): string {
  const start = key.length > MAX_ERROR_CHARS ? `${key.slice(0, MAX_ERROR_CHARS)}…` : key;
  return `${JSON.stringify(start)} ${hashOfKey(key)}`;
}
