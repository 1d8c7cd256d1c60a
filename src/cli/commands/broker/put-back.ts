// Finds the records of a kept copy that a shard lacks, and appends them in their order.
import { isUtf8 } from 'node:buffer';
import { EvenkeelError } from '../../../errors.ts';
import type { TextRecord } from './data-client.ts';

/** What one append may carry, with room for the rest of the request. */
const BATCH = { records: 1_000, bytes: 1024 * 1024 - 1024 };
const PAGE_RECORDS = 100;

export interface KeptLog {
  readonly start?: number;
  readonly end: number;
  read(
    from: number,
    limit: number,
  ): Promise<readonly { readonly epoch: number; readonly payload: Uint8Array }[]>;
}

export interface LiveShard {
  /** Returns some records from an offset on, by default from its start, and none at the end. */
  read(from?: number): Promise<{ readonly start?: number; readonly records: readonly TextRecord[] }>;
  append(records: readonly string[]): Promise<unknown>;
}

export interface Outcome {
  /** The first offset at which the shard differs from the copy. */
  readonly from: number;
  /**
   * How many of the copy's records from there on the shard already has at later offsets, as after an earlier
   * run.
   */
  readonly found: number;
  readonly appended: number;
}

/**
 * Appends the records of a kept copy that the shard lacks. A second run appends nothing twice, since it makes
 * the same batches and skips those that the shard has.
 *
 * @param start If given, everything from this offset on is appended, without any comparison.
 * @throws EvenkeelError `invalid_argument` before any append, if a record cannot be sent as text
 */
export async function putBack(log: KeptLog, start: number | undefined, shard: LiveShard): Promise<Outcome> {
  const from = start ?? (await firstDifference(log, shard));
  for await (const record of keptRecords(log, from)) decodeRecord(record);
  // `later` reads the shard's records, to find the batches that an earlier run has appended. A trimmed copy can
  // begin beyond the end of the shard. Those batches then lie below `from`, so the whole shard is read.
  const later =
    start === undefined ? liveRecords(shard, from > 0 && from === log.start ? undefined : from) : null;
  let found = 0;
  let appended = 0;
  for await (const batch of splitIntoBatches(log, from)) {
    if (later !== null && appended === 0 && (await skipPast(later, batch))) found += batch.length;
    else {
      await shard.append(batch).catch((error: unknown) => {
        if (!(error instanceof EvenkeelError)) throw error;
        const again = start === undefined ? 'Run the command again' : `Go on with --from ${from + appended}`;
        throw new EvenkeelError(
          error.code,
          `${error.message}. ${appended} records were appended. ${again}`,
          error.data,
        );
      });
      appended += batch.length;
    }
  }
  return { from, found, appended };
}

interface KeptRecord {
  readonly offset: number;
  readonly epoch: number;
  readonly bytes: Buffer;
}

async function* keptRecords(log: KeptLog, from: number): AsyncGenerator<KeptRecord, void> {
  for (let offset = from; offset < log.end;)
    for (const { epoch, payload } of await log.read(offset, PAGE_RECORDS))
      yield { offset: offset++, epoch, bytes: Buffer.from(payload) };
}

async function* liveRecords(shard: LiveShard, from?: number): AsyncGenerator<TextRecord, void> {
  for (let offset = from; ;) {
    const { records } = await shard.read(offset);
    if (records.length === 0) return;
    offset = records.at(-1)!.offset + 1;
    yield* records;
  }
}

async function firstDifference(log: KeptLog, shard: LiveShard): Promise<number> {
  const first = log.start ?? 0;
  const { start = 0 } = await shard.read();
  const from = Math.max(first, start);
  const found = await differenceFrom(log, shard, from);
  if (from === first || found > from) return found;
  throw new EvenkeelError(
    'refused',
    `the shard is trimmed below offset ${start}, so it does not show where the copy differs: read the copy with \`evenkeel broker kept\`, and give --from`,
  );
}

async function differenceFrom(log: KeptLog, shard: LiveShard, from: number): Promise<number> {
  const live = liveRecords(shard, from);
  for await (const { offset, epoch, bytes } of keptRecords(log, from)) {
    const { value: other } = await live.next();
    if (other?.epoch !== epoch || other.value !== bytes.toString()) return offset;
  }
  return log.end;
}

async function* splitIntoBatches(log: KeptLog, from: number): AsyncGenerator<string[], void> {
  let batch: string[] = [];
  let bytes = 0;
  for await (const record of keptRecords(log, from)) {
    const { text, size } = decodeRecord(record);
    if (batch.length === BATCH.records || bytes + size > BATCH.bytes) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(text);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** Returns the record as text, and the bytes that it takes in a request. */
function decodeRecord({ offset, bytes }: KeptRecord): { text: string; size: number } {
  const text = bytes.toString();
  const size = Buffer.byteLength(JSON.stringify(text)) + 1;
  if (isUtf8(bytes) && size <= BATCH.bytes) return { text, size };
  const why = isUtf8(bytes) ? 'is too large for a request' : 'is not UTF-8';
  throw new EvenkeelError(
    'invalid_argument',
    `the record at offset ${offset} ${why}, so nothing was appended: read the copy with \`evenkeel broker kept\`, and append it with your own client`,
  );
}

/**
 * Reads the shard until the batch's values have appeared in a row. Returns `false` if the shard ends first.
 */
async function skipPast(live: AsyncIterator<TextRecord, void>, batch: readonly string[]): Promise<boolean> {
  const window: string[] = [];
  for (let next = await live.next(); next.done !== true; next = await live.next()) {
    if (window.push(next.value.value) > batch.length) window.shift();
    if (window.length === batch.length && window.every((value, i) => value === batch[i])) return true;
  }
  return false;
}
