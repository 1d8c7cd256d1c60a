import type { OpenedShard } from '../client/kit/index.ts';

const RECORDS_PER_APPEND = 256;

/** Appends records to a shard that has opened empty, so that a demonstration has something to copy. */
export async function seed({ shard, append }: OpenedShard, records: number): Promise<void> {
  for (let at = 0; at < records; at += RECORDS_PER_APPEND) {
    const count = Math.min(RECORDS_PER_APPEND, records - at);
    try {
      await append(Array.from({ length: count }, (_, i) => Buffer.from(`${shard} ${at + i}`)));
    } catch {
      // Seeding ends at the first failure. The shard has then moved to another leader, which has the
      // acknowledged records.
      return;
    }
  }
}
