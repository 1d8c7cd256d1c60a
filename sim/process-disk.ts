import type { Disk, FixedFile, KeyValueStore, StoreOperation } from '../src/platform/disk/disk.ts';
import { EvenkeelError } from '../src/errors.ts';
import { copyOf } from './bytes.ts';
import type { SimDisk } from './disk.ts';
import type { SimStoreImage } from './store-image.ts';
import type { SimProcess } from './world.ts';

/** The disk of a host as one of its processes sees it. */
export class ProcessDisk implements Disk {
  readonly #disk: SimDisk;
  readonly #process: SimProcess;

  constructor(disk: SimDisk, process: SimProcess) {
    this.#disk = disk;
    this.#process = process;
  }

  openStore(directory: string, options: { createIfMissing: boolean }): Promise<KeyValueStore> {
    return this.#disk.read(this.#process, () => {
      const view = this.#disk.openStore(directory, options.createIfMissing);
      return new ProcessStore(this.#disk, this.#process, directory, view);
    });
  }

  async checkStore(directory: string): Promise<void> {
    if (this.#disk.faults.rotten) throw new EvenkeelError('corrupt', `${directory} is damaged`);
  }

  makeDirectory(directory: string): Promise<void> {
    return this.#disk.commit(this.#process, directory, (image) => image.directories.add(directory));
  }

  list(directory: string): Promise<string[]> {
    const prefix = `${directory}/`;
    return this.#disk.read(this.#process, () => {
      const image = this.#disk.image();
      const names = new Set<string>();
      for (const path of [...image.files.keys(), ...image.stores.keys(), ...image.directories]) {
        if (path.startsWith(prefix)) names.add(path.slice(prefix.length).split('/')[0] as string);
      }
      return [...names].sort();
    });
  }

  readFile(path: string): Promise<Uint8Array | null> {
    return this.#disk.read(this.#process, () => this.#disk.image().files.get(path)?.slice() ?? null);
  }

  replaceFile(path: string, data: Uint8Array): Promise<void> {
    const copy = data.slice();
    return this.#disk.commit(this.#process, path, (image) => image.files.set(path, copy));
  }

  async openFixedFile(path: string, sizeBytes: number): Promise<FixedFile> {
    if ((await this.readFile(path)) === null) await this.replaceFile(path, new Uint8Array(sizeBytes));
    return {
      read: async () => (await this.readFile(path)) ?? new Uint8Array(sizeBytes),
      writeAt: (offset, data, options) =>
        this.#disk.overwrite(this.#process, path, offset, copyOf(data), options.sync),
      close: () => Promise.resolve(),
    };
  }

  freeBytes(): Promise<number> {
    return Promise.resolve(this.#disk.faults.freeBytes);
  }

  usedBytes(directory: string): Promise<number> {
    const prefix = `${directory}/`;
    return this.#disk.read(this.#process, () => {
      const { stores, files } = this.#disk.image();
      const parts = [
        ...Array.from(stores, ([path, store]) => [path, store.bytes] as const),
        ...Array.from(files, ([path, file]) => [path, file.byteLength] as const),
      ];
      return parts.reduce((sum, [path, bytes]) => sum + (path.startsWith(prefix) ? bytes : 0), 0);
    });
  }

  lock(path: string): Promise<() => Promise<void>> {
    return this.#disk.read(this.#process, () => {
      const release = this.#disk.lock(path, this.#process);
      return () => Promise.resolve(release());
    });
  }
}

/** An open store. Reads return what was written, synced or not, as LevelDB does within one process. */
class ProcessStore implements KeyValueStore {
  readonly #disk: SimDisk;
  readonly #process: SimProcess;
  readonly #directory: string;
  readonly #view: SimStoreImage;

  constructor(disk: SimDisk, process: SimProcess, directory: string, view: SimStoreImage) {
    this.#disk = disk;
    this.#process = process;
    this.#directory = directory;
    this.#view = view;
  }

  get(key: Uint8Array): Promise<Uint8Array | null> {
    return this.#disk.read(this.#process, () => this.#view.get(key));
  }

  range(options: { gte: Uint8Array; lt: Uint8Array; limit: number }): Promise<[Uint8Array, Uint8Array][]> {
    return this.#disk.read(this.#process, () => this.#view.range(options));
  }

  async write(operations: readonly StoreOperation[]): Promise<void> {
    const batch = operations.map((operation) =>
      operation.type === 'put'
        ? { type: 'put' as const, key: copyOf(operation.key), value: copyOf(operation.value) }
        : { type: 'delete' as const, key: copyOf(operation.key) },
    );
    await this.#disk.commit(this.#process, this.#directory, (image) =>
      image.stores.get(this.#directory)?.apply(batch),
    );
    this.#view.apply(batch);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
