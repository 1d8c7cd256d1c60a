import { EvenkeelError } from '../../errors.ts';
import type { Connection } from '../../platform/net/net.ts';
import { parseStrictJson } from '../../platform/encoding/strict-json.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { Semaphore, type Gate } from '../../platform/semaphore.ts';
import type { LedShard } from './led-shard.ts';
import { MAX_RUNNING_READS, DataReadTurns } from './read-turns.ts';
import { MAX_RECORDS_PER_APPEND } from './storage/sizes.ts';
import type { StoredRecord } from './storage/storage.ts';

/**
 * The path at which clients append and read, on the address named `data`. Messages are JSON in text frames,
 * with the same envelope as at `/broker`.
 */
export const DATA_PATH = '/data';
export const DATA_SUBPROTOCOL = 'evenkeel.data.v1+json';
/** The name under which a broker registers its address for clients. */
export const DATA_ADDRESS = 'data';
export const MAX_DATA_FRAME_BYTES = 1024 * 1024;
export const MAX_RECORDS_PER_READ = 1_000;
const MAX_RECORD_BYTES = 1024 * 1024;

/** The position of appended records in their shard. */
export interface Appended {
  /** The offset of the first appended record. */
  readonly offset: number;
  readonly epoch: number;
}

/** The options of `Broker.append`. */
export interface AppendOptions {
  /**
   * What happens while 16 MiB of appends to the shard, or 48 MiB to the broker, have no answer. With `wait`, the default, the
   * append waits for room and keeps its place in the order. With `refuse`, it fails with `overloaded`.
   */
  readonly whenFull?: 'wait' | 'refuse' | undefined;
}

/** A part of a shard's records. */
export interface ReadResult {
  readonly records: readonly (StoredRecord & { readonly offset: number })[];
  /** The offset of the oldest record that the leader has, if it has trimmed some. */
  readonly start?: number;
  /** The offset after the shard's last acknowledged record. */
  readonly end: number;
}

export interface DataHost {
  /** Returns the id of the shard with this name; throws `unavailable` if this broker has no copy of it. */
  idOf(name: string): string;
  /** Returns the shard with this id if this broker may serve it as leader right now; throws `unavailable` (retriable) if not. */
  serve(shard: string): LedShard;
  beforeAppend(led: LedShard): void;
  /**
   * Whether the records that this leadership has taken may still be acknowledged. That holds while the shard
   * is served, or drains under the lease.
   */
  mayAcknowledge(led: LedShard): boolean;
  /** Returns why an append could not be acknowledged until the nodes are reachable again, or `null`. */
  whyBlocked(led: LedShard): string | null;
  /** Counts the bytes of records that a client has appended or read. */
  addLoad(led: LedShard, bytes: number): void;
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Serves one client's connection.
 *
 * - `append {shard, records: [text]}` returns `{offset, epoch}` once every in-sync copy has the records on disk.
 * - `read {shard, from, limit?}` returns `{records: [{offset, epoch, value}], end}`, acknowledged records only.
 *
 * `shard` is the present name. With `shardId` in its place, a request reaches the same records after any rename.
 */
export function serveData(
  host: DataHost,
  connection: Connection,
  readsOfBroker: Gate = new Semaphore(MAX_RUNNING_READS.broker),
): void {
  const reads = new DataReadTurns(connection, readsOfBroker);
  connection.onClose = () => reads.close();
  connection.onMessage = (frame) => {
    let message: Fields;
    try {
      message = parseStrictJson(String(frame), 'the request') as Fields;
      if (typeof message !== 'object' || message === null || !Number.isSafeInteger(message['id']))
        throw new Error();
    } catch {
      connection.close(CLOSE.protocol, 'a request must be a JSON object with an integer id');
      return;
    }
    const { id, type } = message;
    respond(host, message, reads)
      .then((fields) => connection.send(JSON.stringify({ id, type: `${String(type)}.ok`, ...fields })))
      .catch((error: unknown) => {
        const known = error instanceof EvenkeelError ? error : new EvenkeelError('internal', String(error));
        const { code, message: text, retriable, data } = known;
        connection.send(
          JSON.stringify({ id, type: 'error', error: { code, message: text, retriable, data } }),
        );
      });
  };
}

async function respond(host: DataHost, message: Fields, reads: DataReadTurns): Promise<object> {
  switch (message['type']) {
    case 'append':
      // Appends are refused and not queued when the broker is full, so that a client on the network cannot
      // fill its memory.
      return append(host, shardIn(host, message), payloadsIn(message), { whenFull: 'refuse' });
    case 'read': {
      const wanted = checkedRead(host, shardIn(host, message), message);
      return reads.run(
        async () => asText(await fetchRecords(host, wanted)),
        () => confirmEpoch(wanted.led),
      );
    }
    default:
      throw new EvenkeelError('unknown_method', 'the request type must be append or read');
  }
}

function shardIn(host: DataHost, { shard, shardId }: Fields): string {
  if (typeof shardId === 'string' && shard === undefined) return shardId;
  if (typeof shard === 'string' && shardId === undefined) return host.idOf(shard);
  throw new EvenkeelError('invalid_argument', 'shard must be a string, or shardId in its place');
}

function payloadsIn({ records }: Fields): Uint8Array[] {
  if (!Array.isArray(records) || records.length === 0 || !records.every((one) => typeof one === 'string')) {
    throw new EvenkeelError(
      'invalid_argument',
      `records must be an array of 1 to ${MAX_RECORDS_PER_APPEND} strings`,
    );
  }
  return records.map((text: string) => Buffer.from(text, 'utf8'));
}

function asText({ records, ...ends }: ReadResult): object {
  return {
    records: records.map(({ offset, epoch, payload }) => ({
      offset,
      epoch,
      value: Buffer.from(payload).toString('utf8'),
    })),
    ...ends,
  };
}

/**
 * Validates a caller's records, and returns copies of them, since a storage may keep the buffers. Throws
 * `invalid_argument` or `limit_exceeded`.
 */
export function checkedPayloads(payloads: readonly Uint8Array[]): Uint8Array[] {
  if (
    !Array.isArray(payloads) ||
    payloads.length === 0 ||
    !payloads.every((one) => one instanceof Uint8Array)
  ) {
    const message = `the records must be an array of 1 to ${MAX_RECORDS_PER_APPEND} buffers`;
    throw new EvenkeelError('invalid_argument', message);
  }
  if (payloads.some(({ length }) => length > MAX_RECORD_BYTES))
    throw new EvenkeelError('limit_exceeded', `a record may have at most ${MAX_RECORD_BYTES} bytes`);
  return payloads.map((payload) => Buffer.from(payload));
}

/** Throws `unavailable` if the copies could not acknowledge an append now. Otherwise the append may be written. */
function beginAppend(host: DataHost, led: LedShard): void {
  const blocked = host.whyBlocked(led);
  if (blocked !== null)
    throw new EvenkeelError('unavailable', `${blocked}; retry`, { reason: 'waits_for_copy' });
  host.beforeAppend(led);
}

/** Appends to the shard with this id, and resolves once the records are acknowledged. */
export async function append(
  host: DataHost,
  shard: string,
  payloads: readonly Uint8Array[],
  { whenFull = 'wait' }: AppendOptions = {},
): Promise<Appended> {
  const led = host.serve(shard);
  beginAppend(host, led);
  // The lease or the leadership may end while an append waits for room, so it is checked again. A broker that
  // is closing still finishes the append.
  const recheck = (): void => {
    if (!host.mayAcknowledge(led))
      throw new EvenkeelError(
        'unavailable',
        `the lease on ${shard} ended before the append was stored; resolve its leader and retry`,
      );
    beginAppend(host, led);
  };
  let offset: number;
  try {
    offset = await led.append(payloads, whenFull === 'wait' ? recheck : undefined);
  } catch (error) {
    // A failed write may still be on disk, and the next leader may find it there.
    const refused = error instanceof EvenkeelError && error.code !== 'disk_failed';
    if (refused) throw error;
    throw new EvenkeelError(
      'outcome_unknown',
      `the disk of the broker that led ${shard} failed during the append; ask the next leader whether it has the records`,
    );
  }
  // The copies have the records, but once the lease has ended another leader may have removed them.
  if (!host.mayAcknowledge(led)) {
    throw new EvenkeelError(
      'outcome_unknown',
      `the lease on ${shard} ended during the append; ask its leader whether it has the records`,
    );
  }
  host.addLoad(
    led,
    payloads.reduce((sum, { length }) => sum + length, 0),
  );
  return { offset, epoch: led.recordEpoch };
}

/** Reads acknowledged records of the shard with this id. */
export async function read(host: DataHost, shard: string, fields: Fields): Promise<ReadResult> {
  const wanted = checkedRead(host, shard, fields);
  await confirmEpoch(wanted.led);
  return fetchRecords(host, wanted);
}

interface WantedRead {
  readonly led: LedShard;
  readonly asked: number | null;
  readonly most: number;
}

function checkedRead(host: DataHost, shard: string, { from, limit }: Fields): WantedRead {
  const asked = from ?? null;
  const most = limit ?? MAX_RECORDS_PER_READ;
  if ((asked !== null && !isCount(asked)) || !isCount(most)) {
    throw new EvenkeelError('invalid_argument', 'from and limit must be integers, 0 or more');
  }
  return { led: host.serve(shard), asked, most };
}

async function confirmEpoch(led: LedShard): Promise<void> {
  if (led.row.exclusive !== false) await led.rounds.join();
}

async function fetchRecords(host: DataHost, wanted: WantedRead): Promise<ReadResult> {
  const { led, asked, most } = wanted;
  const { shard } = led.log;
  assertServes(host, led);
  const start = asked ?? led.log.start;
  const { until, end } = led.readableFrom(start);
  const count = Math.min(most, MAX_RECORDS_PER_READ, Math.max(0, until - start));
  const records = await led.read(start, count);
  // The leadership is checked again, since the lease may have ended during the read, and another leader may
  // have replaced the records.
  assertServes(host, led);
  const oldest = led.log.start;
  if (start < oldest) {
    if (asked === null) return fetchRecords(host, wanted);
    const message = `${led.row.name ?? shard} begins at offset ${oldest}, because earlier records are trimmed: read from there`;
    throw new EvenkeelError('not_found', message, { reason: 'trimmed', start: oldest });
  }
  host.addLoad(
    led,
    records.reduce((sum, { payload }) => sum + payload.length, 0),
  );
  return {
    records: records.map(({ epoch, payload }, i) => ({ offset: start + i, epoch, payload })),
    ...(oldest > 0 && { start: oldest }),
    end,
  };
}

function assertServes(host: DataHost, led: LedShard): void {
  const { shard } = led.log;
  if (host.serve(shard) !== led)
    throw new EvenkeelError('unavailable', `the leader of ${shard} changed during the read; retry`);
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
