import { z } from 'zod';
import type { Sizes } from '../model.ts';
import { Paste } from './paste.ts';

const replica = z.object({ partition: z.string(), size: z.number(), isFuture: z.boolean().optional() });
const logDir = z.object({ error: z.string().nullish(), partitions: z.array(replica) });
const DOCUMENT = z.object({
  brokers: z.array(z.object({ broker: z.int().optional(), logDirs: z.array(logDir) })),
});

/** What the log directories of the brokers hold. */
export interface LogDirs {
  /**
   * The size of each partition. It is that of the largest replica, since a new copy must catch up with that
   * one.
   */
  readonly sizes: Sizes;
  /** For each broker, the sizes of the replicas on its disks. */
  readonly replicas: ReadonlyMap<number, Sizes>;
  /** The brokers with a directory that reports an error. */
  readonly failed: ReadonlySet<number>;
}

/**
 * Reads the output of `kafka-log-dirs --describe`.
 * @throws EvenkeelError `invalid_argument`
 */
export function readLogDirs(text: string, source: string): LogDirs {
  const paste = new Paste(text, source);
  const documents = paste.documents('logDirs');
  if (documents.length === 0) throw paste.unrecognised('the output of kafka-log-dirs --describe');
  const sizes = new Map<string, number>();
  const replicas = new Map<number, Sizes>();
  const failed = new Set<number>();
  for (const { value } of documents) {
    for (const { broker, logDirs } of paste.checked(DOCUMENT, value, 'output of kafka-log-dirs').brokers) {
      const own = new Map(broker === undefined ? [] : replicas.get(broker));
      for (const { partition, size, isFuture } of logDirs.flatMap(({ partitions }) => partitions)) {
        if (isFuture === true) continue;
        sizes.set(partition, Math.max(size, sizes.get(partition) ?? 0));
        own.set(partition, size);
      }
      if (broker === undefined) continue;
      replicas.set(broker, own);
      if (logDirs.some(({ error }) => (error ?? '') !== '')) failed.add(broker);
    }
  }
  return { sizes, replicas, failed };
}
