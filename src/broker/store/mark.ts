import { crc32 } from 'node:zlib';
import type { Disk, FixedFile } from '../../platform/disk/disk.ts';

/** The slots are in different pages, so that a torn write damages only one. */
const SLOT_STRIDE_BYTES = 4096;
const SLOTS = 2;
const SLOT_BYTES = 12;
/** One write in 256 is synced. Only a power cut can lose those between. */
const SYNC_EVERY = 256;

/**
 * The number of writes to the record store, kept in a file beside it, because LevelDB does not report it when synced
 * writes vanish. It is updated after each synced write, so it never counts more than the store has.
 */
export class StoreMark {
  readonly #file: FixedFile;
  readonly #onFailure: (error: unknown) => void;
  #value: number;
  #written: number;
  /** The slot for the next value: never that of the newest value, which a torn write would destroy. */
  #slot: number;
  #writing: Promise<void> | null = null;

  private constructor(
    file: FixedFile,
    found: { readonly value: number; readonly slot: number },
    onFailure: (error: unknown) => void,
  ) {
    this.#file = file;
    this.#value = found.value;
    this.#written = found.value;
    this.#slot = (found.slot + 1) % SLOTS;
    this.#onFailure = onFailure;
  }

  /** The returned value is `null` if neither slot can be read. */
  static async open(
    disk: Disk,
    path: string,
    onFailure: (error: unknown) => void,
  ): Promise<{ readonly mark: StoreMark; readonly value: number | null }> {
    const file = await disk.openFixedFile(path, SLOTS * SLOT_STRIDE_BYTES);
    const bytes = await file.read();
    const values = Array.from({ length: SLOTS }, (_, slot) => decodeSlot(bytes, slot) ?? -1);
    const newest = Math.max(...values);
    const found = { value: Math.max(0, newest), slot: values.indexOf(newest) };
    return { mark: new StoreMark(file, found, onFailure), value: newest < 0 ? null : newest };
  }

  /** Writes the new value soon. Values set during a write share the next one. */
  raise(value: number): void {
    if (value <= this.#value) return;
    this.#value = value;
    this.#writing ??= this.#drain();
  }

  async close(): Promise<void> {
    await this.#writing;
    await this.#file.close();
  }

  async #drain(): Promise<void> {
    try {
      while (this.#written < this.#value) {
        const value = this.#value;
        const sync = Math.floor(value / SYNC_EVERY) > Math.floor(this.#written / SYNC_EVERY);
        await this.#file.writeAt(this.#slot * SLOT_STRIDE_BYTES, encodeSlot(value), { sync });
        this.#slot = (this.#slot + 1) % SLOTS;
        this.#written = value;
      }
    } catch (error) {
      this.#written = this.#value = Infinity;
      this.#onFailure(error);
    } finally {
      this.#writing = null;
    }
  }
}

function encodeSlot(value: number): Uint8Array {
  const slot = Buffer.alloc(SLOT_BYTES);
  slot.writeBigUInt64BE(BigInt(value), 4);
  slot.writeUInt32BE(crc32(slot.subarray(4)), 0);
  return slot;
}

/** Returns `null` if the slot is damaged. A slot of zeros was never written and counts as 0. */
function decodeSlot(bytes: Uint8Array, slot: number): number | null {
  const at = slot * SLOT_STRIDE_BYTES;
  if (bytes.byteLength < at + SLOT_BYTES) return null;
  const data = Buffer.from(bytes.buffer, bytes.byteOffset + at, SLOT_BYTES);
  if (data.every((byte) => byte === 0)) return 0;
  return crc32(data.subarray(4)) === data.readUInt32BE(0) ? Number(data.readBigUInt64BE(4)) : null;
}
