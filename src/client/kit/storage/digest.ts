import { createHash } from 'node:crypto';
import type { StoredRecord } from './storage.ts';

/** A digest covers this many records before its offset. Both brokers must agree on that, so it never changes. */
export const LAST_RECORDS = 16;
const DIGEST_CHARS = 22;

/** Evidence of what a log has below an offset (docs/internals/histories.md). */
export interface Digests {
  /**
   * Of its last records, and of the first record of its last epoch: if two leaders wrote at one epoch, their logs differ at least
   * there. Absent if some of those are trimmed, and before release 0.4.0.
   */
  readonly digest?: string | undefined;
  /** Of its last records alone. Absent before release 0.5.0. */
  readonly tail?: string | undefined;
}

/** Returns the first offset that the digests below `end` cover, for a copy that begins at `start`. */
export function tailStart(start: number, end: number): number {
  return Math.max(start, end - LAST_RECORDS);
}

/** @param epochStart the offset of the first record that has the epoch of the record before `end`; `null` if it may be trimmed */
export async function digestsOf(
  read: (from: number, count: number) => Promise<readonly StoredRecord[]>,
  {
    from,
    end,
    epochStart,
  }: { readonly from: number; readonly end: number; readonly epochStart: number | null },
): Promise<Digests> {
  const isWhole = epochStart !== null && from === tailStart(0, end);
  const [first, last] = await Promise.all([
    isWhole && epochStart < from ? read(epochStart, 1) : [],
    read(from, end - from),
  ]);
  return {
    ...(isWhole && { digest: hashOf(`${epochStart} ${end}`, [...first, ...last]) }),
    tail: hashOf(String(end), last),
  };
}

/** Whether two logs are known to have other records. */
export function differ(a: Digests, b: Digests): boolean {
  return (['digest', 'tail'] as const).some(
    (form) => a[form] !== undefined && b[form] !== undefined && a[form] !== b[form],
  );
}

function hashOf(title: string, records: readonly StoredRecord[]): string {
  const hash = createHash('sha256').update(`${title}\n`);
  for (const { epoch, payload } of records) hash.update(`${epoch} ${payload.length}\n`).update(payload);
  return hash.digest('base64url').slice(0, DIGEST_CHARS);
}
