import type { StoredRecord } from './storage.ts';

/** The most records in one append, both from a producer and to a storage. */
export const MAX_RECORDS_PER_APPEND = 1_000;
/** A consumer's read ends before the record that would take it beyond this size. */
export const MAX_BYTES_PER_READ = 8 * 1024 * 1024;
/**
 * The bytes that are counted for each record beside its payload, so that byte limits also bound empty
 * records.
 */
const RECORD_OVERHEAD_BYTES = 32;

export function bytesOf(records: readonly StoredRecord[]): number {
  let bytes = records.length * RECORD_OVERHEAD_BYTES;
  for (const { payload } of records) bytes += payload.length;
  return bytes;
}

/** Returns as many of the first records as fit into `maxBytes`, and at least one. */
export function fitting(records: readonly StoredRecord[], maxBytes: number): readonly StoredRecord[] {
  let bytes = 0;
  const over = records.findIndex(
    ({ payload }) => (bytes += payload.length + RECORD_OVERHEAD_BYTES) > maxBytes,
  );
  return over === -1 ? records : records.slice(0, Math.max(1, over));
}
