import { createHash } from 'node:crypto';
import type { StoredRecord } from './storage.ts';

/** A digest covers this many records before its offset. Both brokers must agree on that, so it never changes. */
const LAST_RECORDS = 16;
const DIGEST_CHARS = 22;

/**
 * Returns evidence of what a log has below `end`: a hash of its last records, and of the first record of its last epoch. If two
 * leaders wrote at one epoch, their logs differ at least there (docs/concepts/histories.md).
 *
 * @param epochStart the offset of the first record that has the epoch of the record before `end`
 */
export async function digestOf(
  read: (from: number, count: number) => Promise<readonly StoredRecord[]>,
  { end, epochStart }: { readonly end: number; readonly epochStart: number },
): Promise<string> {
  const from = Math.max(0, end - LAST_RECORDS);
  const parts = await Promise.all([epochStart < from ? read(epochStart, 1) : [], read(from, end - from)]);
  const hash = createHash('sha256').update(`${epochStart} ${end}\n`);
  for (const { epoch, payload } of parts.flat()) hash.update(`${epoch} ${payload.length}\n`).update(payload);
  return hash.digest('base64url').slice(0, DIGEST_CHARS);
}
