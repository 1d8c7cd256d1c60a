import { firstLineOf } from '../../session/unserved-report.ts';

/** Returns a key as a message shows it: quoted, on one line, and of limited length. Callers choose their keys. */
export function keyText(key: string): string {
  return firstLineOf(JSON.stringify(key));
}
