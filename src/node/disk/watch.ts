import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { bytesText } from '../../platform/text/byte-sizes.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { isSystemRefusal } from '../../platform/disk/errors.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import type { SyncTimes } from '../../platform/disk/sync-times.ts';
import { unawaited } from '../../platform/unawaited.ts';

/** The time between two polls of the disk, ms. */
export const POLL_EVERY_MS = 1_000;
/** Time between two checks of all files of the store, ms. */
const CHECK_EVERY_MS = 10 * 60_000;

/** The state of one member's disk. */
export interface DiskStatus {
  /** The free space on the file system of the data directory, or `null` if the system does not say. */
  readonly freeBytes: number | null;
  /** With less free space than this the disk is nearly full. */
  readonly reserveBytes: number;
  readonly nearlyFull: boolean;
  /** The longest sync since the previous poll, ms. */
  readonly syncMs: number;
  /** Whether a sync took an election timeout or longer. */
  readonly slow: boolean;
  /** Which file of the data directory is gone or replaced. Such a member stores nothing more. */
  readonly lost?: string | undefined;
}

export interface DiskWatchOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly reserveBytes: number;
  readonly syncs: SyncTimes;
  /** A sync that takes this long is slow. */
  readonly slowMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called after each poll that finds the disk nearly full or slow, or its files lost. */
  onTrouble(status: DiskStatus): void;
  /** Reads the files of the store. Rejects if one has turned bad. */
  check(): Promise<void>;
  /** Returns which file is gone or replaced, or `null`. */
  findLoss?(): Promise<string | null>;
  /** Deletes what the store no longer needs. */
  tidy?(): Promise<void>;
  /** Called if the store is damaged. The member must then stop. */
  onDamage(error: unknown): void;
}

/** Checks this member's disk every second. Logs when a problem starts or ends. */
export class DiskWatch {
  readonly #options: DiskWatchOptions;
  #status: DiskStatus;
  #freeBytes: number | null = null;
  #lost: string | null = null;
  #isAsking = false;
  readonly #timer: ResettableTimer;
  #stopped = false;
  #nextCheckMs: number;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    const { reserveBytes, clock } = options;
    this.#nextCheckMs = clock.now() + CHECK_EVERY_MS;
    this.#status = { freeBytes: null, reserveBytes, nearlyFull: false, syncMs: 0, slow: false };
  }

  /** What the last poll has found. */
  get status(): DiskStatus {
    return this.#status;
  }

  start(): void {
    unawaited(this.#recheck());
  }

  stop(): void {
    this.#stopped = true;
    this.#timer.clear();
  }

  async #recheck(): Promise<void> {
    const { reserveBytes, syncs, slowMs, clock } = this.#options;
    this.#timer.set(() => this.start(), POLL_EVERY_MS);
    // The query may hang with the disk. Until it returns, the polls go on with the last answer.
    if (!this.#isAsking) await this.#askDisk();
    if (this.#stopped) return;
    const freeBytes = this.#freeBytes;
    const lost = this.#lost;
    const syncMs = syncs.takeLongestMs();
    const nearlyFull = freeBytes !== null && freeBytes < reserveBytes;
    const before = this.#status;
    this.#status = {
      freeBytes,
      reserveBytes,
      nearlyFull,
      syncMs,
      slow: syncMs >= slowMs,
      ...(lost !== null && { lost }),
    };
    this.#log(before, this.#status);
    if (nearlyFull || this.#status.slow || lost !== null) this.#options.onTrouble(this.#status);
    if (lost !== null) return;
    // A failure is ignored here, since Raft's next write stops the member if the disk has failed.
    this.#options.tidy?.().catch(() => {});
    this.#checkStore(clock.now());
  }

  async #askDisk(): Promise<void> {
    const { disk, directory } = this.#options;
    this.#isAsking = true;
    this.#freeBytes = await disk.freeBytes(directory);
    this.#lost = (await this.#options.findLoss?.()) ?? null;
    this.#isAsking = false;
  }

  #checkStore(nowMs: number): void {
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + CHECK_EVERY_MS;
    this.#options.check().catch(async (error: unknown) => {
      // Files that vanish during the check count as lost and not as damaged, since the member must then keep
      // running.
      const lost = (await this.#options.findLoss?.()) ?? null;
      if (this.#stopped || lost !== null) return;
      const { logger } = this.#options;
      if (!isSystemRefusal(error)) this.#options.onDamage(error);
      else
        logger.warn(
          { error: String(error) },
          'could not check the store; the node tries again in 10 minutes',
        );
    });
  }

  #log(before: DiskStatus, { freeBytes, reserveBytes, nearlyFull, syncMs, slow, lost }: DiskStatus): void {
    const { logger, directory, slowMs } = this.#options;
    if (lost !== undefined && before.lost === undefined) {
      const text = `${lost}, so this node stores nothing more. Keep it running, because its memory may hold the last copy of the state: run \`evenkeel backup FILE\` now, and then \`evenkeel cluster health\``;
      logger.error({ directory }, text);
    }
    if (nearlyFull && !before.nearlyFull) {
      const text = `less than ${bytesText(reserveBytes)} are free for ${directory}: free some space before the disk is full`;
      logger.warn({ freeBytes, reserveBytes }, text);
    }
    if (before.nearlyFull && !nearlyFull) logger.info({ freeBytes }, 'the disk has enough free space again');
    if (slow && !before.slow) {
      const text = `the disk is slow: a sync took longer than an election timeout of ${slowMs} ms (a lack of CPU can cause that too)`;
      logger.warn({ syncMs: Math.round(syncMs) }, text);
    }
    if (before.slow && !slow) logger.info({ syncMs: Math.round(syncMs) }, 'the disk syncs fast again');
  }
}
