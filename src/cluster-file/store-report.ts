import * as z from 'zod';
import { MAX_SHARDS } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { parseDocument } from '../platform/encoding/document.ts';
import { checked } from './parse.ts';

const count = z.int().min(0);

const contentSchema = z.object({
  storeId: z.string(),
  starts: count,
  lineage: count.nullable(),
  logs: z
    .array(
      z.object({ shard: z.string().regex(/\/\d+$/), resourceRevision: count, lastEpoch: count, end: count }),
    )
    .max(MAX_SHARDS)
    .readonly(),
});

const reportSchema = z.object({
  kind: z.literal('broker'),
  id: z.string(),
  content: contentSchema.nullable(),
});

/** The contents of a stopped broker's data directory, as `evenkeel doctor` reports them. */
export interface StoreReport {
  readonly id: string;
  readonly content: z.output<typeof contentSchema>;
}

/**
 * Reads what `evenkeel doctor` prints with `-o json` or `-o yaml` for the directory of a broker.
 *
 * @param name how error messages call the file
 * @throws EvenkeelError `invalid_argument`, also if the directory is damaged
 */
export function parseStoreReport(text: string, name: string): StoreReport {
  const { id, content } = checked(reportSchema, parseDocument(text, name), name);
  if (content !== null) return { id, content };
  throw new EvenkeelError(
    'invalid_argument',
    `${name}: the directory of broker ${id} is damaged: leave this report out, and give --lost ${id}`,
  );
}
