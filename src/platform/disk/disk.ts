/**
 * The interface to all durable storage: LevelDB and plain files in production, a simulated disk that can
 * crash in the simulator.
 */
export interface Disk {
  /**
   * Opens an ordered key-value store (LevelDB). Keys and values are bytes; keys are ordered bytewise.
   *
   * It first runs `checkStore`. With `onGap` it reads no older data instead: it checks only the sizes of the files, and
   * awaits `onGap` if a write is missing among the recent ones.
   */
  openStore(
    directory: string,
    options: { createIfMissing: boolean; onGap?: () => Promise<void> },
  ): Promise<KeyValueStore>;
  /**
   * Verifies the checksums of a store's files, whether the store is open or not. LevelDB itself does not
   * notice when a file that it uses is damaged.
   *
   * @param rest - awaited after each file. If it rejects, so does the check.
   * @throws EvenkeelError `corrupt`, with the name of a damaged file; `disk_failed` if a file cannot be read
   */
  checkStore(directory: string, rest?: () => Promise<void>): Promise<void>;
  /** Starts to track the files of a data directory whose store is open. A simulated disk cannot lose files unnoticed, and lacks this. */
  trackFiles?(files: TrackedFiles): Promise<FileTracker>;
  makeDirectory(directory: string): Promise<void>;
  /** Returns the names in a directory, sorted; empty if the directory does not exist. */
  list(directory: string): Promise<string[]>;
  /** Returns null if the file does not exist. */
  readFile(path: string): Promise<Uint8Array | null>;
  /** Replaces a file atomically: after a crash it has either the old or the new content. Synced. */
  replaceFile(path: string, data: Uint8Array): Promise<void>;
  /**
   * Opens a small file that is overwritten in place. Creates it with `sizeBytes` zeros, synced, if it does
   * not exist.
   */
  openFixedFile(path: string, sizeBytes: number): Promise<FixedFile>;
  /** Returns the free space of the file system that has the directory. `null`: the system does not say. */
  freeBytes(directory: string): Promise<number | null>;
  /** Returns the size of all files below the directory, in bytes. */
  usedBytes(directory: string): Promise<number>;
  /**
   * Takes an exclusive lock that ends with the process.
   * @returns the function that releases it
   * @throws EvenkeelError `directory_in_use` if another process has it
   */
  lock(path: string): Promise<() => Promise<void>>;
}

/** The paths that a process relies on in its data directory. */
export interface TrackedFiles {
  /** The directory of the process's store. */
  readonly store: string;
  /** The files that the process keeps open. */
  readonly open: readonly string[];
  /** The files that must exist, but that the process itself may replace. */
  readonly present: readonly string[];
}

export interface FileTracker {
  /** Returns which file is gone or was replaced, in words; `null` if all are in place. It never rejects. */
  findLoss(): Promise<string | null>;
}

/**
 * A file of fixed size. A write without `sync` survives the end of the process, but not a power cut. A power
 * cut may also tear a write, with or without `sync`.
 */
export interface FixedFile {
  read(): Promise<Uint8Array>;
  writeAt(offset: number, data: Uint8Array, options: { sync: boolean }): Promise<void>;
  close(): Promise<void>;
}

/** The keys from `gte` up to, but without, `lt`. */
export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

export interface KeyValueStore {
  get(key: Uint8Array): Promise<Uint8Array | null>;
  /** Returns the rows of `[gte, lt)` in key order, at most `limit`. */
  range(options: {
    gte: Uint8Array;
    lt: Uint8Array;
    limit: number;
    /** The store may stop once the rows have about this size. */
    maxBytes?: number | undefined;
  }): Promise<[Uint8Array, Uint8Array][]>;
  /** Carries out all operations in order, or none. Resolves once they are synced to disk. */
  write(operations: readonly StoreOperation[]): Promise<void>;
  /**
   * Says that every key of the range is deleted, so that the store gives their space back soon. It is only a hint, and never
   * changes what the store returns. A store whose deletions free their space by themselves lacks this.
   */
  reclaim?(range: KeyRange): void;
  /** Gives the space of all such ranges back at once. Returns `null` if they hold nothing, or under `leastBytes`. It never rejects. */
  reclaimNow?(leastBytes: number): Promise<void> | null;
  /** Moves the recent writes out of the write-ahead log, so that the next opening need not replay them. It never rejects. */
  flush?(): Promise<void>;
  close(): Promise<void>;
}

export type StoreOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'delete'; readonly key: Uint8Array };
