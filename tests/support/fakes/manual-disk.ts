import { EvenkeelError } from '../../../src/errors.ts';
import type { Disk, FixedFile, KeyValueStore, StoreOperation } from '../../../src/platform/disk/disk.ts';
import { Latch } from './scripted-net.ts';

const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');

/** A store in memory that takes no time, unless the test blocks its reads or writes. */
export class ManualStore implements KeyValueStore {
  readonly rows = new Map<string, Uint8Array>();
  /** The number of operations in each write so far. */
  readonly writes: number[] = [];
  readonly writing = new Latch();
  readonly reading = new Latch();
  isOpen = true;

  async get(key: Uint8Array): Promise<Uint8Array | null> {
    return this.rows.get(hex(key)) ?? null;
  }

  async range(options: Parameters<KeyValueStore['range']>[0]): ReturnType<KeyValueStore['range']> {
    await this.reading.pass();
    const [gte, lt] = [hex(options.gte), hex(options.lt)];
    return [...this.rows]
      .filter(([key]) => key >= gte && key < lt)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .slice(0, options.limit)
      .map(([key, value]) => [Buffer.from(key, 'hex'), value]);
  }

  async write(operations: readonly StoreOperation[]): Promise<void> {
    await this.writing.pass();
    this.writes.push(operations.length);
    for (const operation of operations) {
      if (operation.type === 'put') this.rows.set(hex(operation.key), operation.value);
      else this.rows.delete(hex(operation.key));
    }
  }

  async close(): Promise<void> {
    this.isOpen = false;
  }
}

/** A disk in memory with room for one data directory of a broker. */
export class ManualDisk implements Disk {
  readonly store = new ManualStore();
  readonly files = new Map<string, Uint8Array>();
  readonly replacing = new Latch();
  readonly overwriting = new Latch();
  /** What a process has open, beside the store. */
  readonly #open = new Set<string>();
  #hasDirectory = false;

  constructor() {
    this.store.isOpen = false;
  }

  /** The locks, files and stores that are open. */
  get inUse(): string[] {
    return [...this.#open, ...(this.store.isOpen ? ['store'] : [])];
  }

  async openStore(): Promise<KeyValueStore> {
    this.store.isOpen = true;
    return this.store;
  }

  async readFile(path: string): Promise<Uint8Array | null> {
    return this.files.get(path) ?? null;
  }

  async replaceFile(path: string, data: Uint8Array): Promise<void> {
    await this.replacing.pass();
    this.files.set(path, data);
  }

  async openFixedFile(path: string, sizeBytes: number): Promise<FixedFile> {
    const bytes = this.files.get(path) ?? new Uint8Array(sizeBytes);
    this.files.set(path, bytes);
    this.#open.add(path);
    return {
      read: async () => bytes.slice(),
      writeAt: (offset, data) => this.overwriting.pass().then(() => bytes.set(data, offset)),
      close: async () => void this.#open.delete(path),
    };
  }

  async lock(path: string): Promise<() => Promise<void>> {
    if (!this.#hasDirectory) throw new Error(`the directory of ${path} does not exist`);
    if (this.#open.has(path)) throw new EvenkeelError('directory_in_use', `${path} is locked`);
    this.#open.add(path);
    return async () => void this.#open.delete(path);
  }

  checkStore = async (): Promise<void> => {};
  makeDirectory = async (): Promise<void> => void (this.#hasDirectory = true);
  list = async (): Promise<string[]> => [];
  freeBytes = async (): Promise<null> => null;
  usedBytes = async (): Promise<number> => 0;
}

/** Records of one byte, all of this epoch. */
export function someRecords(count: number, epoch: number): { epoch: number; payload: Uint8Array }[] {
  return Array.from({ length: count }, () => ({ epoch, payload: Uint8Array.of(120) }));
}
