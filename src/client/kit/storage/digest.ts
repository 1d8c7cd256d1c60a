import { createHash } from 'node:crypto';
import type { StoredRecord } from './storage.ts';

/**
 * How many records before an offset a digest covers. Both brokers must agree on the number, so it must never
 * change.
 */
export const LAST_RECORDS = 16;
const DIGEST_CHARS = 22;

/** Hashes that let two brokers compare their logs below an offset (docs/internals/histories.md). */
export interface Digests {
  /**
   * The hash of the last records and of the first record of the last epoch. If two leaders wrote at one
   * epoch, their logs differ at least in that first record. It is absent if some of those records are
   * trimmed.
   */
  readonly digest?: string | undefined;
  /** The hash of the last records alone. */
  readonly tail?: string | undefined;
}

/** Returns the first offset that the digests below `end` cover, for a copy that begins at `start`. */
export function tailStart(start: number, end: number): number {
  return Math.max(start, end - LAST_RECORDS);
}

/**
 * Computes the digests of a log below `end`.
 * @param epochStart The offset at which the last epoch before `end` begins, or `null` if that record may be
 * trimmed.
 */
export async function computeDigests(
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

/** Whether two sets of digests prove that their logs have different records. */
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
