import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { codeOf, diskError } from './errors.ts';

/**
 * LevelDB, as the binding opens it, does not check the checksums of its tables: a flipped bit makes it return
 * wrong data or abort the process. So this file checks every table in use, before the store is opened or while it is
 * open.
 * Formats: LevelDB's doc/table_format.md and doc/log_format.md, and its version edits.
 */
const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** The compression type and checksum after every block. */
const TRAILER_BYTES = 5;
/** The bytes of a file that are checked in one turn of the event loop. */
const SLICE_BYTES = 512 * 1024;
const LOG_BLOCK_BYTES = 32 * 1024;
const LOG_HEADER_BYTES = 7;
const LAST_OR_FULL = [1, 4];
const CRC_MASK_DELTA = 0xa282ead8;

/**
 * Describes the first damaged table. Returns null if there is none, or if LevelDB itself will fail to open
 * the store.
 * @throws EvenkeelError `disk_failed` if a file exists and cannot be read
 */
export async function findDamagedTable(
  directory: string,
  rest?: () => Promise<void>,
): Promise<string | null> {
  for (const [name, bytes] of await readTables(directory)) {
    const damage = await findDamage(directory, name, bytes);
    // If the store is open, LevelDB may have replaced the table meanwhile.
    if (damage !== null && (await readTables(directory)).has(name)) return damage;
    await rest?.();
  }
  return null;
}

async function findDamage(directory: string, name: string, bytes: number): Promise<string | null> {
  const table = await readOrNull(join(directory, name));
  if (table === null) return `${name} is missing`;
  if (table.byteLength !== bytes) return `${name} has ${table.byteLength} bytes instead of ${bytes}`;
  return (await isWhole(table)) ? null : `the checksum of ${name} is wrong`;
}

/**
 * Returns the size of each table in use, by file name. Empty if the manifest is missing or malformed, which LevelDB reports
 * itself.
 */
export async function readTables(directory: string): Promise<ReadonlyMap<string, number>> {
  return (await readManifest(directory)).tables;
}

/** Like `readTables`, and also returns the number of the oldest write-ahead log that the store needs, or 0. */
export async function readManifest(
  directory: string,
): Promise<{ readonly tables: ReadonlyMap<string, number>; readonly firstLog: number }> {
  let firstLog = 0;
  const current = await readOrNull(join(directory, 'CURRENT'));
  const name = current?.toString('latin1').trim() ?? '';
  const manifest = /^MANIFEST-\d{1,20}$/.test(name) ? await readOrNull(join(directory, name)) : null;
  const tables = new Map<number, number>();
  try {
    for (const { edit } of logRecords(manifest ?? Buffer.alloc(0), 0))
      firstLog = applyEdit(new Cursor(edit), tables) ?? firstLog;
  } catch (error) {
    if (error instanceof RangeError) return { tables: new Map(), firstLog: 0 };
    throw error;
  }
  return { tables: new Map(Array.from(tables, ([number, bytes]) => [tableName(number), bytes])), firstLog };
}

/** Follows the tables of an open store. Its manifest grows for as long as the store is open, so each edit is read only once. */
export class TablesInUse {
  readonly #manifest: string;
  readonly #tables = new Map<number, number>();
  #readBytes = 0;

  /** @param manifest - the path of the manifest. */
  constructor(manifest: string) {
    this.#manifest = manifest;
  }

  /** Returns the names of the tables' files. Calls must not overlap. */
  async list(): Promise<Set<string>> {
    const start = this.#readBytes;
    for (const { edit, end } of logRecords(
      await buffer(createReadStream(this.#manifest, { start })),
      start,
    )) {
      applyEdit(new Cursor(edit), this.#tables);
      this.#readBytes = end;
    }
    return new Set(Array.from(this.#tables.keys(), tableName));
  }
}

const tableName = (number: number): string => `${String(number).padStart(6, '0')}.ldb`;

/**
 * Yields the whole records in a part of a log, each with the offset in the file at which it ends.
 *
 * @param start - the offset in the file at which the part begins.
 */
function* logRecords(log: Buffer, start: number): Generator<{ edit: Buffer; end: number }> {
  let parts: Buffer[] = [];
  for (let at = 0; at + LOG_HEADER_BYTES <= log.byteLength;) {
    const left = LOG_BLOCK_BYTES - ((start + at) % LOG_BLOCK_BYTES);
    const length = log.readUInt16LE(at + 4);
    const type = log.readUInt8(at + 6);
    if (left < LOG_HEADER_BYTES || type === 0) {
      at += left;
      continue;
    }
    const end = at + LOG_HEADER_BYTES + length;
    if (end > log.byteLength) return;
    parts.push(log.subarray(at + LOG_HEADER_BYTES, end));
    at = end;
    if (!LAST_OR_FULL.includes(type)) continue;
    yield { edit: Buffer.concat(parts), end: start + end };
    parts = [];
  }
}

/**
 * Whether write-ahead logs have an intact record after a damaged one. LevelDB skips the damage without a word, so the store
 * then lacks writes from its middle. Damage at the very end is what a crash leaves.
 */
export async function hasGap(logs: readonly Uint8Array[]): Promise<boolean> {
  let isDamaged = false;
  for (const log of logs) {
    // LevelDB begins another log only when the last one is full.
    isDamaged ||= log.byteLength === 0;
    for (let at = 0; at < log.byteLength; at += LOG_BLOCK_BYTES) {
      if (at % SLICE_BYTES === 0) await setImmediate();
      const block = Buffer.from(
        log.buffer,
        log.byteOffset + at,
        Math.min(LOG_BLOCK_BYTES, log.byteLength - at),
      );
      const intactBytes = countIntactBytes(block);
      if (isDamaged && intactBytes > 0) return true;
      isDamaged ||= block.byteLength - intactBytes >= LOG_HEADER_BYTES;
    }
  }
  return false;
}

/** Returns the size of the records with valid checksums at the beginning of a log's block. */
function countIntactBytes(block: Buffer): number {
  let at = 0;
  while (at + LOG_HEADER_BYTES <= block.byteLength) {
    const end = at + LOG_HEADER_BYTES + block.readUInt16LE(at + 4);
    // The checksum covers the header's last byte, which is the record's type.
    if (maskedCrc(block.subarray(at + LOG_HEADER_BYTES - 1, end)) !== block.readUInt32LE(at)) break;
    at = end;
  }
  return at;
}

/**
 * Applies one version edit. It consists of tagged fields; only added (7) and removed (6) files matter here,
 * and the number of the write-ahead log (2), which it returns.
 */
function applyEdit(edit: Cursor, tables: Map<number, number>): number | undefined {
  let log: number | undefined;
  while (!edit.atEnd) {
    const tag = edit.varint();
    if (tag === 1) {
      edit.skip(edit.varint());
    } else if (tag === 2) {
      log = edit.varint();
    } else if (tag === 5) {
      edit.varint();
      edit.skip(edit.varint());
    } else if (tag === 6) {
      edit.varint();
      tables.delete(edit.varint());
    } else if (tag === 7) {
      edit.varint();
      tables.set(edit.varint(), edit.varint());
      edit.skip(edit.varint());
      edit.skip(edit.varint());
    } else {
      edit.varint();
    }
  }
  return log;
}

/** Whether all blocks of a table have valid checksums. It yields to the event loop between slices. */
async function isWhole(table: Buffer): Promise<boolean> {
  let sliceBytes = 0;
  try {
    const footer = new Cursor(table.subarray(table.byteLength - FOOTER_BYTES));
    if (!table.subarray(-MAGIC.byteLength).equals(MAGIC)) return false;
    for (const handle of [handleAt(footer), handleAt(footer)]) {
      for (const inner of handlesIn(checkedBlock(table, handle))) {
        sliceBytes += checkedBlock(table, inner).byteLength;
        if (sliceBytes < SLICE_BYTES) continue;
        sliceBytes = 0;
        await setImmediate();
      }
    }
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

interface Handle {
  readonly offset: number;
  readonly bytes: number;
}

function handleAt(cursor: Cursor): Handle {
  return { offset: cursor.varint(), bytes: cursor.varint() };
}

/** @throws RangeError if the block lies outside the table or its checksum is wrong */
function checkedBlock(table: Buffer, { offset, bytes }: Handle): Buffer {
  const end = offset + bytes;
  if (end + TRAILER_BYTES > table.byteLength) throw new RangeError('a block ends past the end of the table');
  if (maskedCrc(table.subarray(offset, end + 1)) !== table.readUInt32LE(end + 1))
    throw new RangeError('the checksum of a block is wrong');
  return table.subarray(offset, end);
}

/** Returns the handles (offset and size) of the blocks that an index block lists. */
function handlesIn(block: Buffer): Handle[] {
  const restarts = block.readUInt32LE(block.byteLength - 4);
  const entries = new Cursor(block.subarray(0, block.byteLength - 4 - 4 * restarts));
  const handles: Handle[] = [];
  while (!entries.atEnd) {
    entries.varint();
    const keyBytes = entries.varint();
    const valueBytes = entries.varint();
    entries.skip(keyBytes);
    handles.push(handleAt(new Cursor(entries.take(valueBytes))));
  }
  return handles;
}

/**
 * Reads numbers and bytes in sequence.
 * @throws RangeError past the end
 */
class Cursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get atEnd(): boolean {
    return this.#at >= this.#bytes.byteLength;
  }

  varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.#bytes.readUInt8(this.#at);
      this.#at += 1;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  take(bytes: number): Buffer {
    const end = this.#at + bytes;
    if (end > this.#bytes.byteLength) throw new RangeError('past the end');
    const taken = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return taken;
  }

  skip(bytes: number): void {
    this.take(bytes);
  }
}

const CRC32C_POLYNOMIAL = 0x82f63b78;
/** Entry `256 * n + byte` is the checksum of that byte followed by `n` zeros. */
const CRC32C_TABLE = Int32Array.from({ length: 4 * 256 }, (_, entry) => {
  let crc = entry & 0xff;
  for (let bits = 8 * ((entry >> 8) + 1); bits > 0; bits -= 1)
    crc = crc & 1 ? (crc >>> 1) ^ CRC32C_POLYNOMIAL : crc >>> 1;
  return crc;
});

/** Returns a checksum in the form in which LevelDB stores it. */
function maskedCrc(data: Uint8Array): number {
  const crc = crc32c(data);
  return (((crc >>> 15) | (crc << 17)) + CRC_MASK_DELTA) >>> 0;
}

/** CRC-32 with the Castagnoli polynomial, which `node:zlib` lacks. Takes four bytes a step, since every start waits for it. */
function crc32c(data: Uint8Array): number {
  const words = new DataView(data.buffer, data.byteOffset, data.byteLength);
  let crc = -1;
  let at = 0;
  for (; at + 4 <= data.length; at += 4) {
    crc ^= words.getInt32(at, true);
    crc = crcOf(crc, 3) ^ crcOf(crc >>> 8, 2) ^ crcOf(crc >>> 16, 1) ^ crcOf(crc >>> 24, 0);
  }
  for (; at < data.length; at += 1) crc = crcOf(crc ^ words.getUint8(at), 0) ^ (crc >>> 8);
  return ~crc >>> 0;
}

function crcOf(byte: number, zeros: number): number {
  return CRC32C_TABLE[256 * zeros + (byte & 0xff)] ?? 0;
}

/** Returns null if the file does not exist. */
async function readOrNull(path: string): Promise<Buffer | null> {
  try {
    return await readFile(path);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw diskError(error, `cannot read ${path}`);
  }
}
