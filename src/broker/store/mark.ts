import type { Disk } from '../../platform/disk/disk.ts';
import { TwoSlotFile } from '../../platform/disk/two-slot-file.ts';

/** The slots have no payload, since their sequence number is the count. */
const NO_PAYLOAD = Buffer.alloc(0);
/** The mark file is synced once in this many writes. Only a power cut can lose the updates in between. */
const SYNC_EVERY = 256;

/**
 * The number of writes to the record store, kept in a separate file, because LevelDB does not report synced
 * writes that have vanished. It is updated after each synced write, so it never counts more than the store
 * has.
 */
export class StoreMark {
  readonly #file: TwoSlotFile;
  readonly #onFailure: (error: unknown) => void;
  #value: number;
  #written: number;
  #writing: Promise<void> | null = null;

  private constructor(file: TwoSlotFile, value: number, onFailure: (error: unknown) => void) {
    this.#file = file;
    this.#value = value;
    this.#written = value;
    this.#onFailure = onFailure;
  }

  /** Opens the mark file. The returned value is `null` if neither of its two slots can be read. */
  static async open(
    disk: Disk,
    path: string,
    onFailure: (error: unknown) => void,
  ): Promise<{ readonly mark: StoreMark; readonly value: number | null }> {
    const { file, newest } = await TwoSlotFile.open(disk, path, NO_PAYLOAD.byteLength);
    return { mark: new StoreMark(file, newest?.sequence ?? 0, onFailure), value: newest?.sequence ?? null };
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
        await this.#file.write({ sequence: value, payload: NO_PAYLOAD }, sync);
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
