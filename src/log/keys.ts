/**
 * The store's keys: one letter, then fixed-width big-endian numbers, so that bytewise order is numeric order.
 *
 *   b                          boot count
 *   h                          hard state
 *   p                          the current snapshot
 *   r                          the snapshot that is being received from a peer
 *   e <index u64>              one entry
 *   s <snapshot u64> <offset u64>   one chunk of a snapshot's data
 */
const ENTRY = 'e'.charCodeAt(0);
const CHUNK = 's'.charCodeAt(0);
const TWO_POW_32 = 0x1_0000_0000;

export const BOOT_KEY = Uint8Array.of('b'.charCodeAt(0));
export const HARD_STATE_KEY = Uint8Array.of('h'.charCodeAt(0));
export const SNAPSHOT_KEY = Uint8Array.of('p'.charCodeAt(0));
export const RECEIVED_KEY = Uint8Array.of('r'.charCodeAt(0));

/** A key that is greater than every key of the store. */
export const END_KEY = Uint8Array.of(0x7f);

/** A key that is greater than every entry's key. */
export const ENTRIES_END = Uint8Array.of(ENTRY + 1);
export function entryKey(index: number): Uint8Array {
  const key = Buffer.allocUnsafe(9);
  key[0] = ENTRY;
  writeUint64(key, index, 1);
  return key;
}

/** Returns the index in a key made by `entryKey`. */
export function readEntryIndex(key: Uint8Array): number {
  return readUint64(Buffer.from(key.buffer, key.byteOffset, key.byteLength), 1);
}

export function chunkKey(snapshot: number, offset: number): Uint8Array {
  const key = Buffer.allocUnsafe(17);
  key[0] = CHUNK;
  writeUint64(key, snapshot, 1);
  writeUint64(key, offset, 9);
  return key;
}

/** Writes a safe integer >= 0. */
export function writeUint64(buffer: Buffer, value: number, offset: number): void {
  buffer.writeUInt32BE(Math.floor(value / TWO_POW_32), offset);
  buffer.writeUInt32BE(value % TWO_POW_32, offset + 4);
}

/** Reads a 64-bit number. Check the checksum first, since damaged bytes may give more than a safe integer. */
export function readUint64(buffer: Buffer, offset: number): number {
  return buffer.readUInt32BE(offset) * TWO_POW_32 + buffer.readUInt32BE(offset + 4);
}
