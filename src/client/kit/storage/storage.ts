import type { DiskHealth } from '../../../../placement/model/index.ts';

/** A method of a storage may return its result at once, or as a promise. */
export type Awaitable<T> = T | Promise<T>;

/** One record of a shard. */
export interface StoredRecord {
  /** The epoch of the leader that accepted the record. */
  readonly epoch: number;
  readonly payload: Uint8Array;
}

/** Identifies a log. A storage has at most one log of a shard in use. */
export interface LogId {
  /** The id of the shard, such as `stream:orders/3`. No rename changes it. */
  readonly shard: string;
  /** Tells the creations of a resource apart. It changes if the resource is deleted and created again. */
  readonly resourceRevision: number;
}

/** A log that is set aside. */
export interface DroppedLog extends LogId {
  /** Whether the log was dropped with `keep`. The cluster's health lists such logs until they are deleted. */
  readonly kept?: boolean | undefined;
  /** The offset of its first record; 0 by default. */
  readonly start?: number | undefined;
  /** The offset after its last record. */
  readonly end?: number | undefined;
}

/** Where each epoch's records begin: `[epoch, offset]`, both increasing. */
export type EpochStarts = readonly (readonly [epoch: number, offset: number])[];

/** The records of one shard, numbered from 0. The kit makes one change at a time, but may read during a change. */
export interface LogStorage {
  /** Adds records at the end. A crash may keep the first few of them, but never a part of one. */
  append(records: readonly StoredRecord[]): Awaitable<unknown>;
  /** Returns `count` records from an offset on. The kit asks only for records that exist. */
  read(from: number, count: number): Awaitable<readonly StoredRecord[]>;
  /**
   * Like `read`, but it may stop once it has about `maxBytes`. With this method, the kit needs only one read
   * for each message of a backlog.
   */
  readSome?(from: number, count: number, maxBytes: number): Awaitable<readonly StoredRecord[]>;
  /** Removes the records from offset `end` on. */
  truncate(end: number): Awaitable<unknown>;
  /**
   * Makes the log begin at `start`; the other records keep their offsets. You may delete the earlier ones now or later. On a log
   * without records, `start` may be beyond the end: the next record then gets that offset. `broker.trim` needs this method.
   */
  trim?(start: number): Awaitable<unknown>;
  /** About how many bytes the records take, if that is known. With it, the cluster prefers to copy small shards. */
  readonly sizeBytes?: number | undefined;
  /**
   * Whether the log was dropped with `keep`, has been restored, and has taken no record since. The kit then
   * sets it aside again in place of cutting it.
   */
  readonly wasKept?: boolean | undefined;
  /** Makes every change so far survive a power cut. Leave it out only if each change does that by itself. */
  sync?(): Awaitable<unknown>;
  /**
   * Takes the log out of use, durably: `open` no longer finds it. Set it aside for a while before you delete
   * it.
   *
   * @param keep Whether only an operator may delete the log, since it may have acknowledged records that no
   * other copy has.
   * @param isUnclaimed Whether the log is kept because the cluster was restored from a backup, and has no
   * shard for it.
   */
  drop(keep: boolean, isUnclaimed?: boolean): Awaitable<unknown>;
}

/** A log that `open` or `restore` has found in the storage. */
export interface FoundLog extends LogId {
  readonly log: LogStorage;
  /** The offset of its first record; 0 by default. */
  readonly start?: number;
  /** The offset after its last record. */
  readonly end: number;
  /** Where each epoch begins. If it is left out, the kit searches the records for that. */
  readonly epochs?: EpochStarts;
}

/**
 * How much room a storage has for further records.
 *
 * - `low`: `cluster health` warns
 * - `full`: the broker also refuses appends with `no_space` and hands its leaderships over, but still copies from other leaders
 * - `exhausted`: the broker stores no record at all. Trims and drops still reach the storage
 */
export type DiskSpace = 'ok' | 'low' | 'full' | 'exhausted';

/**
 * The names of the small texts, called notes, that the kit stores beside the logs: the store's id, the last
 * revision seen, and what a restore needs.
 */
export type NoteName = 'identity' | 'seen' | 'catalog';

/** A check of the stored records that goes on after `open`, while the broker serves. */
export interface RunningCheck {
  /** Resolves once everything is found sound. If the check finds damage, call `fail` of `open` instead. */
  readonly passed: Promise<void>;
  /** Called with `true` while something waits for the check, which should then run at full speed. */
  setHurried(isHurried: boolean): void;
}

/**
 * Where a replicated broker keeps its records. If a method of a log fails, the broker stops. `storageChecks` tests
 * an implementation.
 */
export interface BrokerStorage {
  /**
   * Locks the storage against other processes, and returns its logs, synced. Empty logs may be left out.
   *
   * @param fail - stops the broker. Call it if work in the background fails.
   */
  open(fail: (error: Error) => void): Awaitable<readonly FoundLog[]>;
  /** Returns a new, empty log. Any earlier log of the shard has been dropped. */
  create(id: LogId): Awaitable<LogStorage>;
  /** Returns the text that was saved last under this name, if any. */
  load(name: NoteName): Awaitable<string | null | undefined>;
  /** Replaces a text, atomically and durably. */
  save(name: NoteName, text: string): Awaitable<unknown>;
  /** Frees what the storage holds open, such as files and connections. */
  close?(): Awaitable<unknown>;

  /**
   * Stores the note `seen` as part of the next change of any log. Without this method, the kit saves the note
   * separately before that change.
   */
  stage?(name: 'seen', text: string): void;
  /** The logs that are set aside and that `restore` can return, the oldest first. */
  readonly dropped?: readonly DroppedLog[];
  /**
   * Takes the newest set-aside log with this id back into use, durably, because an operator has adopted it.
   * Returns `null` if the log is gone.
   */
  restore?(id: LogId): Awaitable<FoundLog | null>;
  /**
   * Called with each heartbeat, unless the last call still runs, and never while the cluster refuses the
   * broker. Delete old logs here.
   */
  upkeep?(): Awaitable<unknown>;
  /** Called with each heartbeat. The cluster moves leaderships away from a disk that is not `ok`. */
  health?(): DiskHealth;
  /**
   * Called before each heartbeat. Returns the disk space that new copies may take, as `upkeep` last measured
   * it, or `null` if that is unknown.
   */
  freeBytes?(): number | null;
  /**
   * Returns how much room is left. It is called before each write and heartbeat, so it must do no I/O.
   * Without it, the space is `low` while `freeBytes` is 0 or less.
   */
  space?(): DiskSpace;
  /**
   * While the storage frees space that appends need, returns a promise for the end of that, and `null`
   * otherwise. Appends wait for the promise, so let it resolve within seconds and never reject.
   */
  freeing?(): Promise<void> | null;
  /**
   * Called once after `open`. Returns the check of the records that `open` has not read, or `null` if none runs.
   * Until it has passed, the broker acknowledges no record of a replicated shard alone.
   */
  runningCheck?(): RunningCheck | null;
}
