import { crc32 } from 'node:zlib';
import type { EpochStarts, StoredPosition, StoredRecord } from '../../client/kit/index.ts';
import { EvenkeelError } from '../../errors.ts';

/** The description of one shard's log in the store. */
export interface ShardMeta {
  /** The log's number in this store. A later log may get the number of a deleted one. */
  readonly id: number;
  readonly shard: string;
  /** The revision at which the shard's resource was created: a resource created again starts with empty logs. */
  readonly resourceRevision: number;
  /** Offset of the first record. Absent: 0. Only a directory of format 3 has it. */
  readonly start?: number;
  /** Offset after the last record. */
  readonly end: number;
  readonly epochs: EpochStarts;
  /**
   * Present once the log is set aside, with its shard and the time in ms since 1970. The outer `shard` is
   * then a name that no row has. So an older release, which ignores this field, deletes the log as it always
   * did.
   */
  readonly dropped?: { readonly shard: string; readonly atMs: number; readonly unclaimed?: true };
  /**
   * Set if the log was kept for an operator, has been restored, and has taken no record since. Older releases
   * ignore the field.
   */
  readonly wasKept?: true;
}

const META = 'm'.charCodeAt(0);
const RECORD = 'r'.charCodeAt(0);
const TWO_POW_32 = 0x1_0000_0000;
const CRC_BYTES = 4;
const EPOCH_BYTES = 8;
const RECORD_KEY_BYTES = 13;

/**
 * The bytes that a record takes in LevelDB beside its payload: its checksum, offset, epoch and key, and
 * LevelDB's own fields.
 */
export const STORED_RECORD_OVERHEAD_BYTES = 36;
/** No log has this id or a higher one. */
export const END_ID = 0xffff_ffff;

export const METAS = { gte: Uint8Array.of(META), lt: Uint8Array.of(META + 1) };

export const POSITION_KEY = Uint8Array.of('p'.charCodeAt(0));

export function metaKey(id: number): Uint8Array {
  const key = Buffer.allocUnsafe(5);
  key[0] = META;
  key.writeUInt32BE(id, 1);
  return key;
}

export function recordKey(id: number, offset: number): Uint8Array {
  const key = Buffer.allocUnsafe(RECORD_KEY_BYTES);
  key[0] = RECORD;
  key.writeUInt32BE(id, 1);
  writeUint64(key, offset, 5);
  return key;
}

export function encodeMeta(meta: ShardMeta): Uint8Array {
  return encodeJson(meta);
}

/** @throws `corrupt` if the checksum does not match. */
export function decodeMeta(value: Uint8Array): ShardMeta {
  return decodeJson(value, "a shard's description") as ShardMeta;
}

export function encodePosition(position: StoredPosition): Uint8Array {
  return encodeJson(position);
}

/** @throws `corrupt` if the checksum does not match. */
export function decodePosition(value: Uint8Array): StoredPosition {
  return decodeJson(value, 'the last revision seen') as StoredPosition;
}

/** Encodes a record. The checksum covers the offset too, so that a record under the wrong key is detected. */
export function encodeRecord(offset: number, record: StoredRecord): Uint8Array {
  const value = Buffer.allocUnsafe(CRC_BYTES + 2 * EPOCH_BYTES + record.payload.length);
  writeUint64(value, offset, CRC_BYTES);
  writeUint64(value, record.epoch, CRC_BYTES + EPOCH_BYTES);
  value.set(record.payload, CRC_BYTES + 2 * EPOCH_BYTES);
  return withCrc(value);
}

/** @throws `corrupt` if the checksum or the offset does not match. */
export function decodeRecord(offset: number, value: Uint8Array): StoredRecord {
  const body = checked(value, `record ${offset}`);
  const view = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  if (body.length < 2 * EPOCH_BYTES || readUint64(view, 0) !== offset) {
    throw new EvenkeelError(
      'corrupt',
      `another record is stored at offset ${offset}: the broker's store is damaged`,
    );
  }
  return { epoch: readUint64(view, EPOCH_BYTES), payload: body.subarray(2 * EPOCH_BYTES) };
}

export function encodeJson(value: object): Uint8Array {
  return withCrc(Buffer.concat([Buffer.alloc(CRC_BYTES), Buffer.from(JSON.stringify(value))]));
}

/** @throws `corrupt` if the checksum does not match. */
export function decodeJson(value: Uint8Array, what: string): unknown {
  return JSON.parse(Buffer.from(checked(value, what)).toString('utf8'));
}

function withCrc(value: Buffer): Uint8Array {
  value.writeUInt32BE(crc32(value.subarray(CRC_BYTES)), 0);
  return value;
}

function checked(value: Uint8Array, what: string): Uint8Array {
  const view = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  const body = value.subarray(CRC_BYTES);
  if (value.length < CRC_BYTES || view.readUInt32BE(0) !== crc32(body)) {
    throw new EvenkeelError('corrupt', `${what} does not match its checksum: the broker's store is damaged`);
  }
  return body;
}

function writeUint64(buffer: Buffer, value: number, at: number): void {
  buffer.writeUInt32BE(Math.floor(value / TWO_POW_32), at);
  buffer.writeUInt32BE(value % TWO_POW_32, at + 4);
}

function readUint64(buffer: Buffer, at: number): number {
  return buffer.readUInt32BE(at) * TWO_POW_32 + buffer.readUInt32BE(at + 4);
}
