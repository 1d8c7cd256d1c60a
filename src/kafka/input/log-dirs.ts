import { z } from 'zod';
import type { Sizes } from '../model.ts';
import { Paste } from './paste.ts';

const replica = z.object({ partition: z.string(), size: z.number(), isFuture: z.boolean().optional() });
const DOCUMENT = z.object({
  brokers: z.array(z.object({ logDirs: z.array(z.object({ partitions: z.array(replica) })) })),
});

/**
 * Reads the output of `kafka-log-dirs --describe`. A partition is as large as its largest replica, since a new copy
 * must catch up with that one.
 * @throws EvenkeelError `invalid_argument`
 */
export function readLogDirs(text: string, source: string): Sizes {
  const paste = new Paste(text, source);
  const documents = paste.documents('logDirs');
  if (documents.length === 0) throw paste.unrecognised('the output of kafka-log-dirs --describe');
  const sizes = new Map<string, number>();
  for (const { value } of documents) {
    const { brokers } = paste.checked(DOCUMENT, value, 'output of kafka-log-dirs');
    for (const { partitions } of brokers.flatMap(({ logDirs }) => logDirs)) {
      for (const { partition, size, isFuture } of partitions)
        if (isFuture !== true) sizes.set(partition, Math.max(size, sizes.get(partition) ?? 0));
    }
  }
  return sizes;
}
