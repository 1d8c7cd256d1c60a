import { EvenkeelError } from '../errors.ts';
import type { Connection } from '../platform/net/net.ts';
import { parseStrictJson } from '../platform/encoding/strict-json.ts';
import { CLOSE } from '../platform/net/close-codes.ts';
import { MAX_RECORDS_PER_APPEND, type LedShard } from './led-shard.ts';

/** How clients append and read, at `/data` of the address named `data`: JSON in text frames, shaped as at `/broker`. */
export const DATA_PATH = '/data';
export const DATA_SUBPROTOCOL = 'evenkeel.data.v1+json';
/** The name of this address in a broker's registration. */
export const DATA_ADDRESS = 'data';
export const MAX_DATA_FRAME_BYTES = 1024 * 1024;
export const MAX_RECORDS_PER_READ = 1_000;

export interface DataHost {
  /** Returns the id of the shard with this name; throws `unavailable` if this broker has no copy of it. */
  idOf(name: string): string;
  /** Returns the shard with this id if this broker may serve it as leader right now; throws `unavailable` (retriable) if not. */
  serve(shard: string): LedShard;
  /** Whether the records that it has taken may still be acknowledged: it is served, or drains under the lease. */
  mayAcknowledge(led: LedShard): boolean;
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
export function serveData(host: DataHost, connection: Connection): void {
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
    respond(host, message)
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

async function respond(host: DataHost, message: Fields): Promise<object> {
  switch (message['type']) {
    case 'append':
      return append(host, shardIn(host, message), message);
    case 'read':
      return read(host, shardIn(host, message), message);
    default:
      throw new EvenkeelError('unknown_method', 'the request type must be append or read');
  }
}

function shardIn(host: DataHost, { shard, shardId }: Fields): string {
  if (typeof shardId === 'string' && shard === undefined) return shardId;
  if (typeof shard === 'string' && shardId === undefined) return host.idOf(shard);
  throw new EvenkeelError('invalid_argument', 'shard must be a string, or shardId in its place');
}

async function append(host: DataHost, shard: string, { records }: Fields): Promise<object> {
  if (!Array.isArray(records) || records.length === 0 || !records.every((one) => typeof one === 'string')) {
    throw new EvenkeelError(
      'invalid_argument',
      `records must be an array of 1 to ${MAX_RECORDS_PER_APPEND} strings`,
    );
  }
  const led = host.serve(shard);
  let offset: number;
  try {
    offset = await led.append(records.map((text: string) => Buffer.from(text, 'utf8')));
  } catch (error) {
    // A failed write may still be on disk, and the next leader may find it there.
    const refused = error instanceof EvenkeelError && error.code !== 'disk_failed';
    if (refused) throw error;
    throw new EvenkeelError(
      'outcome_unknown',
      `the disk of the broker that led ${shard} failed during the append; ask the next leader whether it has the records`,
    );
  }
  // The copies have the records, but after the lease another leader may have removed them.
  if (!host.mayAcknowledge(led)) {
    throw new EvenkeelError(
      'outcome_unknown',
      `the lease on ${shard} ended during the append; ask its leader whether it has the records`,
    );
  }
  return { offset, epoch: led.recordEpoch };
}

async function read(host: DataHost, shard: string, { from, limit }: Fields): Promise<object> {
  const start = from ?? 0;
  const most = limit ?? MAX_RECORDS_PER_READ;
  if (!isCount(start) || !isCount(most)) {
    throw new EvenkeelError('invalid_argument', 'from and limit must be integers, 0 or more');
  }
  const led = host.serve(shard);
  const end = led.readableEnd;
  const count = Math.min(most, MAX_RECORDS_PER_READ, Math.max(0, end - start));
  const records = await led.log.read(start, count);
  // During the read the lease may have ended, or another leader's records replaced these.
  if (host.serve(shard) !== led) {
    throw new EvenkeelError('unavailable', `the leader of ${shard} changed during the read; retry`);
  }
  return {
    records: records.map(({ epoch, payload }, i) => ({
      offset: start + i,
      epoch,
      value: Buffer.from(payload).toString('utf8'),
    })),
    end,
  };
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
