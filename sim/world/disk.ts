import { EvenkeelError } from '../../src/errors.ts';
import type { Disk, FixedFile, KeyValueStore, StoreOperation } from '../../src/platform/disk/disk.ts';
import { copyOf } from './bytes.ts';
import type { SimRandom } from './random.ts';
import { SimStoreImage } from './store-image.ts';
import type { SimProcess, SimWorld } from './world.ts';

export interface DiskFaults {
  /** The range of durations of a synced write. */
  syncMinMs: number;
  syncMaxMs: number;
  /** How fast a store writes. The time for the bytes is added to that of the sync. */
  bytesPerMs: number;
  /** The probability that a write or sync fails. */
  failPart: number;
  /** The disk is full: every write fails. */
  full: boolean;
  /** The free space that the system reports. */
  freeBytes: number;
  /** A file of a store has turned bad. */
  rotten: boolean;
  /** Syncs are acknowledged before they are durable. Only a power cut reveals it. */
  lies: boolean;
  /** The longest duration of a read. */
  readMaxMs: number;
}

export const HEALTHY_DISK: Readonly<DiskFaults> = {
  syncMinMs: 0.1,
  syncMaxMs: 0.5,
  bytesPerMs: Infinity,
  failPart: 0,
  full: false,
  freeBytes: 2 ** 40,
  rotten: false,
  lies: false,
  readMaxMs: 0.1,
};

/** A change that the drive has not stored yet. */
interface PendingChange {
  /** Changes of one file are stored in order, changes of different files in any order. */
  readonly file: string;
  readonly apply: (image: Image) => void;
  /** What a power cut may leave of a change: half of an overwrite. `null`: all or nothing. */
  readonly tear: ((image: Image, part: number) => void) | null;
  /**
   * The caller was told that the change is written. It survives the process, and if it was synced, a power
   * cut.
   */
  acknowledged: boolean;
}

interface Image {
  readonly stores: Map<string, SimStoreImage>;
  readonly files: Map<string, Uint8Array>;
  readonly directories: Set<string>;
}

/** A drive that lies about syncs stores its cache after this time at the latest. */
const LIE_MS = 2_000;
/** A disk at most this slow counts as healthy. */
const HEALTHY_MS = 50;
/** The duration of a write without a sync. */
const SYSTEM_CALL_MS = 0.02;

const SIMULATED = '(simulated)';

/** Whether a simulated disk failure caused an error. */
export function isSimulatedFailure(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return isSimulated(error.message) || isSimulatedFailure(error.cause);
}

export function isSimulated(message: string): boolean {
  return message.includes(SIMULATED);
}

/**
 * The disk of one host. It outlives the host's processes. A write enters an unsynced buffer first and then
 * reaches the durable image, in order for each file. A power cut keeps a random prefix of the pending changes
 * of each file. After a failed write a store behaves as LevelDB does. If the sync failed, the store refuses
 * all later writes. If the write itself failed, it acknowledges later writes, but the next process that opens
 * the store does not find them.
 */
export class SimDisk {
  readonly world: SimWorld;
  readonly faults: DiskFaults = { ...HEALTHY_DISK };
  /** The deleted rows that still take space. A store frees them only when it must, which is the worst that LevelDB does. */
  deadRows = 0;
  #durable: Image = { stores: new Map(), files: new Map(), directories: new Set() };
  #buffer: PendingChange[] = [];
  readonly #locks = new Map<string, SimProcess>();
  readonly #labels: { readonly sync: string; readonly lateSync: string; readonly read: string };
  readonly #random: SimRandom;
  #failNext = false;
  #idleAtMs = 0;
  #faultyUntilMs = 0;
  /** Stores with a failed write since they were opened, and what happens to later writes. */
  readonly #broken = new Map<string, 'fails' | 'forgets'>();

  constructor(world: SimWorld, host: string) {
    this.world = world;
    this.#labels = { sync: `${host} sync`, lateSync: `${host} late sync`, read: `${host} read` };
    this.#random = world.random(`disk ${host}`);
  }

  /** The disk as one process of this host sees it. */
  diskOf(process: SimProcess): Disk {
    return new ProcessDisk(this, process);
  }

  /** Replaces the faults of the disk. */
  heal(faults: DiskFaults): void {
    Object.assign(this.faults, faults);
    this.#failNext = false;
  }

  /** Whether the disk has no fault that a process could notice. */
  get isHealthy(): boolean {
    const { syncMaxMs, readMaxMs, full, failPart } = this.faults;
    if (this.world.nowMs < this.#faultyUntilMs) return false;
    return !full && !this.#failNext && failPart === 0 && syncMaxMs <= HEALTHY_MS && readMaxMs <= HEALTHY_MS;
  }

  /** When the last write ends that began on a slow disk, or that fails. */
  get faultyUntilMs(): number {
    return this.#faultyUntilMs;
  }

  /** How long a sync that begins now may take, behind those that have begun. */
  get longestSyncMs(): number {
    return Math.max(0, this.#idleAtMs - this.world.nowMs) + this.faults.syncMaxMs;
  }

  /** Makes the next write or sync fail. */
  failNextWrite(): void {
    this.#failNext = true;
  }

  /**
   * Decides what survives after the process has ended. Without a power cut, everything that the system
   * accepted stays.
   */
  settle(powerCut: boolean): void {
    const byFile = new Map<string, PendingChange[]>();
    for (const change of this.#buffer) {
      const changes = byFile.get(change.file);
      if (changes === undefined) byFile.set(change.file, [change]);
      else changes.push(change);
    }
    this.#buffer = [];
    this.#broken.clear();
    for (const changes of byFile.values()) {
      const least = powerCut ? 0 : changes.findLastIndex((change) => change.acknowledged) + 1;
      const kept = least + this.#random.below(changes.length - least + 1);
      for (const change of changes.slice(0, kept)) change.apply(this.#durable);
      changes[kept]?.tear?.(this.#durable, this.#random.unit());
    }
  }

  /** Replaces the disk by an empty one. */
  wipe(): void {
    this.#buffer = [];
    this.#durable = { stores: new Map(), files: new Map(), directories: new Set() };
  }

  /** A backup of the durable image. */
  copy(): SimDiskCopy {
    return { image: copyImage(this.#durable) };
  }

  /** Restores an older copy. */
  restore(copy: SimDiskCopy): void {
    this.#buffer = [];
    this.#durable = copyImage(copy.image);
  }

  /**
   * Flips one bit of one stored value.
   * @returns whether there was one
   */
  flipBit(): boolean {
    const stores = [...this.#durable.stores.values()].filter((store) => store.size > 0);
    if (stores.length === 0) return false;
    return this.#random.pick(stores).flipBit(this.#random);
  }

  /**
   * Removes up to `writes` of the newest writes of one store, as LevelDB does after a bit flip in its log. No
   * process may have the store open.
   * @returns whether there was a write to remove
   */
  loseTail(writes: number): boolean {
    const stores = [...this.#durable.stores.values()].filter((store) => store.size > 0);
    if (stores.length === 0) return false;
    return this.#random.pick(stores).undo(writes);
  }

  /** The rows of one store that would survive a power cut now. */
  durableStore(directory: string): SimStoreImage | undefined {
    return this.#durable.stores.get(directory);
  }

  /** What a process reads now: the durable image and every accepted change. */
  image(): Image {
    if (this.#buffer.length === 0) return this.#durable;
    const seen = copyImage(this.#durable);
    for (const change of this.#buffer) change.apply(seen);
    return seen;
  }

  /** The contents of an open store. A new store is empty. */
  openStore(directory: string, createIfMissing: boolean): SimStoreImage {
    if (!this.image().stores.has(directory)) {
      if (!createIfMissing) throw new Error(`${directory} does not exist`);
      this.#durable.stores.set(directory, new SimStoreImage());
    }
    return (this.image().stores.get(directory) as SimStoreImage).copy();
  }

  lock(path: string, process: SimProcess): () => void {
    const owner = this.#locks.get(path);
    if (owner?.alive === true) {
      throw new EvenkeelError('directory_in_use', `${path} is locked by a running process`);
    }
    this.#locks.set(path, process);
    return () => {
      if (this.#locks.get(path) === process) this.#locks.delete(path);
    };
  }

  /** Buffers a change. Resolves once it is durable, or once a lying drive says so. */
  commit(process: SimProcess, file: string, apply: (image: Image) => void): Promise<void> {
    return this.#submit(process, { file, apply, tear: null, acknowledged: false }, true);
  }

  /** Overwrites a file in place. Without `sync` it resolves once the system has accepted the change. */
  overwrite(
    process: SimProcess,
    path: string,
    offset: number,
    data: Uint8Array,
    sync: boolean,
  ): Promise<void> {
    const apply = (image: Image, bytes: Uint8Array): void => {
      const file = copyOf(image.files.get(path) ?? new Uint8Array(offset + bytes.length));
      file.set(bytes, offset);
      image.files.set(path, file);
    };
    const change: PendingChange = {
      file: path,
      apply: (image) => apply(image, data),
      tear: (image, part) => apply(image, data.subarray(0, Math.floor(part * data.length))),
      acknowledged: false,
    };
    return this.#submit(process, change, sync);
  }

  #submit(process: SimProcess, change: PendingChange, sync: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const { world, faults } = this;
      if (!process.alive) return;
      const broken = this.#broken.get(change.file);
      const fails =
        this.#failNext || faults.full || broken === 'fails' || this.#random.chance(faults.failPart);
      this.#failNext = false;
      // A write that fails may still have reached the drive.
      const reaches = !fails || this.#random.chance(0.5);
      if (reaches && broken === undefined) this.#buffer.push(change);
      if (fails && broken === undefined && this.#durable.stores.has(change.file)) {
        this.#broken.set(change.file, reaches ? 'fails' : 'forgets');
      }
      if (sync) {
        const tookMs = this.#random.between(faults.syncMinMs, faults.syncMaxMs);
        this.#idleAtMs = Math.max(this.#idleAtMs, world.nowMs) + tookMs;
      }
      const dueMs = sync ? this.#idleAtMs - world.nowMs : SYSTEM_CALL_MS;
      if (fails || faults.syncMaxMs > HEALTHY_MS)
        this.#faultyUntilMs = Math.max(this.#faultyUntilMs, world.nowMs + dueMs);
      world.schedule(dueMs, this.#labels.sync, () => {
        if (!process.alive) return;
        if (fails) {
          const why = faults.full ? 'no space left on device' : 'input/output error';
          process.deliver(() => reject(new Error(`${why} ${SIMULATED}`)));
          return;
        }
        change.acknowledged = true;
        if (sync && faults.lies) world.schedule(LIE_MS, this.#labels.lateSync, () => this.#flush(change));
        else if (sync) this.#flush(change);
        process.deliver(resolve);
      });
    });
  }

  /** Keeps the drive busy with this many bytes, so that the next sync ends later. */
  occupy(bytes: number): void {
    this.#idleAtMs = Math.max(this.#idleAtMs, this.world.nowMs) + bytes / this.faults.bytesPerMs;
  }

  /** Resolves with the result of a read after the time that the read takes. */
  read<T>(process: SimProcess, answer: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.world.schedule(this.#random.between(0.02, this.faults.readMaxMs), this.#labels.read, () =>
        process.deliver(() => {
          try {
            resolve(answer());
          } catch (error) {
            reject(error instanceof Error ? error : new Error(String(error)));
          }
        }),
      );
    });
  }

  /** Stores all changes of the file up to this one. */
  #flush(change: PendingChange): void {
    const at = this.#buffer.indexOf(change);
    if (at < 0) return;
    const kept: PendingChange[] = [];
    for (const [index, other] of this.#buffer.entries()) {
      if (index <= at && other.file === change.file) other.apply(this.#durable);
      else kept.push(other);
    }
    this.#buffer = kept;
  }
}

/** A backup of a durable image. */
export interface SimDiskCopy {
  readonly image: Image;
}

function copyImage(image: Image): Image {
  return {
    stores: new Map([...image.stores].map(([name, store]) => [name, store.copy()])),
    files: new Map(image.files),
    directories: new Set(image.directories),
  };
}

/** The disk of a host as one of its processes sees it. */
class ProcessDisk implements Disk {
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
    this.#disk.occupy(batch.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0));
    await this.#disk.commit(this.#process, this.#directory, (image) =>
      image.stores.get(this.#directory)?.apply(batch),
    );
    this.#view.apply(batch);
    this.#disk.deadRows += batch.filter(({ type }) => type === 'delete').length;
  }

  reclaimNow(): Promise<void> | null {
    if (this.#disk.deadRows === 0) return null;
    return this.#disk.read(this.#process, () => void (this.#disk.deadRows = 0));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
