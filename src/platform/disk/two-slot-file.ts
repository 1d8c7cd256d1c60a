import { crc32 } from 'node:zlib';
import type { Disk, FixedFile } from './disk.ts';

/**
 * The distance between the two slots. They lie in different pages and sectors, so that a torn write damages
 * only one.
 */
const SLOT_STRIDE_BYTES = 4096;
/** A slot starts with a checksum of 4 bytes and a sequence number of 8. */
const HEADER_BYTES = 12;

export interface Slot {
  /** The number of the write. It is 0 in a slot that was never written. */
  readonly sequence: number;
  readonly payload: Buffer;
}

/** A small value that survives a torn write: each write goes to the slot that does not hold the newest value. */
export class TwoSlotFile {
  readonly #file: FixedFile;
  #nextOffset: number;

  private constructor(file: FixedFile, nextOffset: number) {
    this.#file = file;
    this.#nextOffset = nextOffset;
  }

  /**
   * Opens the file. `newest` is the valid slot with the higher sequence number, or `null` if both slots are
   * damaged.
   */
  static async open(
    disk: Disk,
    path: string,
    payloadBytes: number,
  ): Promise<{ readonly file: TwoSlotFile; readonly newest: Slot | null }> {
    const file = await disk.openFixedFile(path, 2 * SLOT_STRIDE_BYTES);
    const bytes = await file.read();
    const first = readSlot(bytes, 0, payloadBytes);
    const second = readSlot(bytes, SLOT_STRIDE_BYTES, payloadBytes);
    return (second?.sequence ?? -1) > (first?.sequence ?? -1)
      ? { file: new TwoSlotFile(file, 0), newest: second }
      : { file: new TwoSlotFile(file, SLOT_STRIDE_BYTES), newest: first };
  }

  /** Writes a value. Calls must not overlap, and each needs a higher sequence number than the last. */
  async write({ sequence, payload }: Slot, sync: boolean): Promise<void> {
    const slot = Buffer.alloc(HEADER_BYTES + payload.byteLength);
    slot.writeBigUInt64BE(BigInt(sequence), 4);
    slot.set(payload, HEADER_BYTES);
    slot.writeUInt32BE(crc32(slot.subarray(4)), 0);
    await this.#file.writeAt(this.#nextOffset, slot, { sync });
    this.#nextOffset = SLOT_STRIDE_BYTES - this.#nextOffset;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/** Returns `null` if the slot is damaged. */
function readSlot(bytes: Uint8Array, at: number, payloadBytes: number): Slot | null {
  if (bytes.byteLength < at + HEADER_BYTES + payloadBytes) return null;
  const slot = Buffer.from(bytes.buffer, bytes.byteOffset + at, HEADER_BYTES + payloadBytes);
  const isValid = crc32(slot.subarray(4)) === slot.readUInt32BE(0) || slot.every((byte) => byte === 0);
  return isValid ? { sequence: Number(slot.readBigUInt64BE(4)), payload: slot.subarray(HEADER_BYTES) } : null;
}
