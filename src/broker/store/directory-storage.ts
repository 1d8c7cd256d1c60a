import type { DiskHealth } from '../../../placement/model/index.ts';
import type {
  BrokerLog,
  BrokerStorage,
  DiskSpace,
  FoundLog,
  Identity,
  LogId,
  LogStorage,
  NoteName,
  RunningCheck,
  StoredPosition,
  StoreOwner,
} from '../../client/kit/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Disk, KeyValueStore } from '../../platform/disk/disk.ts';
import { SyncTimes } from '../../platform/disk/sync-times.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { BackgroundCheck } from './background-check.ts';
import { openBrokerDirectory, type BrokerDirectory } from './data-directory.ts';
import { DiskJudge } from './disk-health.ts';
import { watchForLoss } from './loss-watch.ts';
import type { DroppedLog } from './record-store.ts';
import { SpaceGauge } from './space-gauge.ts';
import { SpaceRelief } from './space-relief.ts';

const DEFAULT_KEEP_DROPPED_MS = 24 * 3_600_000;
/** A start that takes long logs its progress at this interval, ms. */
const PROGRESS_EVERY_MS = 5_000;

export interface DirectoryStorageOptions extends StoreOwner {
  readonly disk: Disk;
  readonly dataDir: string;
  /** How long a copy that the cluster has taken away stays on disk before it is deleted, ms. A day by default. */
  readonly keepDroppedMs?: number | undefined;
  /**
   * Whether the broker deletes, at its start, the copies that a restored cluster could not take. Other kept
   * copies are only named in the log.
   */
  readonly deleteKept?: boolean | undefined;
  /** The disk space that new copies must leave free, and below which health warns. None by default. */
  readonly keepFreeBytes?: number | undefined;
  readonly clock: Clock;
  readonly log: BrokerLog;
}

/** The storage of the reference broker. The logs and `seen` are in LevelDB, and the other notes in files beside it. */
export class DirectoryStorage implements BrokerStorage {
  readonly #options: DirectoryStorageOptions;
  readonly #syncs: SyncTimes;
  readonly #reads: SyncTimes;
  readonly #judge = new DiskJudge();
  #opened: BrokerDirectory | null = null;
  /** The kept copies that the operator has asked to delete. */
  #released: DroppedLog[] = [];
  readonly #space: SpaceGauge;
  readonly #relief: SpaceRelief;
  #stopWatching: () => void = () => {};
  #check: BackgroundCheck | null = null;
  #rowsRead = 0;

  constructor(options: DirectoryStorageOptions) {
    this.#options = options;
    this.#syncs = new SyncTimes(options.clock);
    this.#reads = new SyncTimes(options.clock);
    this.#space = new SpaceGauge(options);
    this.#relief = new SpaceRelief(
      this.#space,
      options.clock,
      (leastBytes) => this.#opened?.records.reclaimNow(leastBytes) ?? null,
    );
  }

  /** @throws `directory_in_use`, `wrong_directory`, `newer_format` or `corrupt`. */
  async open(fail: (error: Error) => void): Promise<readonly FoundLog[]> {
    const { disk, clock, log } = this.#options;
    this.#opened = await this.#openDirectory();
    const { records, files, isChecked, checkFiles } = this.#opened;
    try {
      await records.reclaimLeftovers();
      const tracker = await disk.trackFiles?.(files);
      if (tracker !== undefined)
        this.#stopWatching = watchForLoss(tracker, clock, (error) => records.fail(error));
    } catch (error) {
      await this.#opened.close();
      throw error;
    }
    records.wallNow = () => clock.wallNow();
    records.onFailure = fail;
    if (this.#options.deleteKept === true) this.#release(records.dropped.filter(({ kept }) => kept));
    records.onQueued = this.#space.noteWrite;
    await this.#space.measure();
    if (!isChecked) this.#check = new BackgroundCheck({ records, checkFiles, clock, log });
    return records.found;
  }

  create(id: LogId): LogStorage {
    return this.#directory.records.create(id);
  }

  /** Returns the offset from which the shard's log has this many bytes of payloads. */
  offsetOfLast(shard: string, bytes: number): number {
    return this.#directory.records.logs.get(shard)?.offsetOfLast(bytes) ?? 0;
  }

  async load(name: NoteName): Promise<string | null> {
    const { identity, records } = this.#directory;
    if (name === 'identity') return JSON.stringify(identity.current);
    if (name === 'seen') return records.seen && JSON.stringify(records.seen);
    const bytes = await this.#options.disk.readFile(this.#catalogFile);
    return bytes && Buffer.from(bytes).toString();
  }

  save(name: NoteName, text: string): Promise<void> {
    const { identity, records } = this.#directory;
    if (name === 'identity') return identity.save(JSON.parse(text) as Identity);
    if (name === 'catalog') return this.#options.disk.replaceFile(this.#catalogFile, Buffer.from(text));
    if (text !== JSON.stringify(records.seen)) this.stage(name, text);
    return records.flushSeen();
  }

  stage(_name: 'seen', text: string): void {
    this.#directory.records.see(JSON.parse(text) as StoredPosition);
  }

  get dropped(): readonly DroppedLog[] {
    return this.#directory.records.dropped;
  }

  restore(id: LogId): Promise<FoundLog | null> {
    return this.#directory.records.restore(id);
  }

  async upkeep(): Promise<void> {
    const { clock, log, keepDroppedMs = DEFAULT_KEEP_DROPPED_MS } = this.#options;
    const { records } = this.#directory;
    const released = this.#released.splice(0);
    for (const { shard, start = 0, end } of released)
      log.warn({ shard, records: end - start }, 'deleting a kept copy, as asked');
    await records.deleteDropped(released);
    await records.purge(clock.wallNow() - keepDroppedMs);
    await this.#space.measure();
  }

  freeBytes(): number | null {
    return this.#space.bytesForCopies;
  }

  space(): DiskSpace {
    return this.#relief.judge();
  }

  freeing(): Promise<void> | null {
    return this.#relief.underWay;
  }

  runningCheck(): RunningCheck | null {
    return this.#check;
  }

  health(): DiskHealth {
    const { clock, log } = this.#options;
    const before = this.#judge.health;
    const longestMs = this.#syncs.takeLongestMs();
    const longestReadMs = this.#reads.takeLongestMs();
    const disk = this.#judge.judge({ longestMs, longestReadMs, nowMs: clock.now() });
    if (disk !== before) log.warn({ disk, longestMs, longestReadMs }, 'the health of the disk has changed');
    return disk;
  }

  async close(): Promise<void> {
    this.#stopWatching();
    await this.#check?.stop();
    await this.#directory.close();
  }

  #openDirectory(): Promise<BrokerDirectory> {
    const { disk, dataDir, clock, log } = this.#options;
    const timer = new ResettableTimer(clock);
    const logProgress = (): void => {
      log.info({ rowsRead: this.#rowsRead }, 'still checking the data directory before serving');
      timer.set(logProgress, PROGRESS_EVERY_MS);
    };
    timer.set(logProgress, PROGRESS_EVERY_MS);
    return openBrokerDirectory(disk, dataDir, this.#options, {
      measured: (store) => this.#measured(store),
      trustsCheckpoint: true,
    }).finally(() => timer.clear());
  }

  /**
   * Selects the kept copies that `--delete-kept` deletes: only those left over from a restore. The flag may
   * stay in a start script for years, so it must not delete others.
   */
  #release(kept: readonly DroppedLog[]): void {
    const { log, dataDir } = this.#options;
    this.#released = kept.filter(({ unclaimed }) => unclaimed);
    for (const { shard, start = 0, end } of kept.filter(({ unclaimed }) => !unclaimed))
      log.warn(
        { shard, records: end - start },
        `--delete-kept leaves this copy, which is not known to be left over from a restore. To delete it, stop the broker and run: evenkeel broker delete-kept ${dataDir} ${shard}`,
      );
  }

  #measured(store: KeyValueStore): KeyValueStore {
    return {
      ...this.#syncs.measured(store),
      range: async (options) => {
        const rows = await this.#reads.measure(() => store.range(options));
        this.#rowsRead += rows.length;
        return rows;
      },
    };
  }

  get #directory(): BrokerDirectory {
    if (this.#opened === null) throw new Error('the data directory is not open');
    return this.#opened;
  }

  get #catalogFile(): string {
    return `${this.#options.dataDir}/catalog.json`;
  }
}
