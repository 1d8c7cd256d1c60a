// The file `checkpoint` lets a broker start without reading all its records. It says how far each log was whole, and how
// large its records are. A start reads only the later records, and leaves the others to `background-check.ts`.
//
// The file is never needed, and may be old: whatever it does not cover is read. So a crash needs no special care,
// and a release that ignores the file may use the directory in between.
import { SerialQueue } from '../../client/kit/index.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { decodeJson, encodeJson } from './record-codec.ts';
import type { LogSummary } from './stored-log.ts';

const FORMAT_VERSION = 1;
/** The file is written again once a start would have to read this much beyond it. */
const UNCOVERED_BYTES = 16 * 2 ** 20;
/** Each record costs a start about as much time as this many bytes of payload. */
const BYTES_PER_RECORD = 4_096;
/** With very many logs, the file waits for this many times its own size, so that it stays a small part of all writes. */
const UNCOVERED_PER_FILE_BYTE = 50;
/**
 * LevelDB may abort the process when it reads a damaged file, which leaves no time for `discard`. So once this many processes
 * in a row have died before their check of the files ended, the next one checks everything first. That only costs time.
 */
const MOST_UNCHECKED_STARTS = 3;

interface Content {
  readonly formatVersion: number;
  /** How many starts in a row have neither checked the store's files nor stopped in order. */
  readonly uncheckedStarts: number;
  readonly logs: readonly LogSummary[];
}

export class Checkpoint {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #writes = new SerialQueue();
  #uncoveredBytes = 0;
  #fileBytes = 0;
  #uncheckedStarts = 0;
  /** Returns what to write. It is `null` while the file must not be written. */
  #summarize: (() => LogSummary[]) | null = null;
  #isQueued = false;
  #isClosed = false;

  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.#path = path;
  }

  /** Whether the store has enough records for a checkpoint, and no damage is known. */
  get isInUse(): boolean {
    return this.#fileBytes > 0;
  }

  /** Counts a start, and returns the summaries that it may trust. */
  async beginStart(): Promise<readonly LogSummary[]> {
    const content = await this.#read();
    if (content === null) return [];
    if (content.uncheckedStarts >= MOST_UNCHECKED_STARTS) return this.discard().then(() => []);
    this.#uncheckedStarts = content.uncheckedStarts + 1;
    await this.#store(content.logs);
    return content.logs;
  }

  /** Takes back the count of `beginStart`, once the files are checked. */
  endStart(): Promise<void> {
    this.#uncheckedStarts = 0;
    return this.#writes.run(() => this.#write());
  }

  /** Counts records that the file does not cover, because they were appended, or had to be read at the start. */
  readonly count = (records: number, bytes: number): void => {
    this.#uncoveredBytes += bytes + BYTES_PER_RECORD * records;
    this.#writeIfDue();
  };

  /** Keeps the file up to date from now on. */
  follow(summarize: () => LogSummary[]): void {
    this.#summarize = summarize;
    this.#writeIfDue();
  }

  /**
   * Empties the file, so that the next start reads every record before it serves. Otherwise a damaged broker that
   * its supervisor restarts would claim its copies again and again.
   */
  discard(): Promise<void> {
    this.#summarize = null;
    return this.#writes.run(async () => {
      if (!this.#isClosed && (this.isInUse || (await this.#read()) !== null))
        await this.#replace(new Uint8Array());
    });
  }

  async close(): Promise<void> {
    if (this.#uncheckedStarts > 0) await this.endStart();
    await this.#writes.run(async () => void (this.#isClosed = true));
  }

  #writeIfDue(): void {
    const limit = Math.max(UNCOVERED_BYTES, UNCOVERED_PER_FILE_BYTE * this.#fileBytes);
    if (this.#uncoveredBytes < limit || this.#summarize === null || this.#isQueued) return;
    this.#isQueued = true;
    unawaited(this.#writes.run(() => this.#write()));
  }

  async #write(): Promise<void> {
    this.#isQueued = false;
    if (this.#summarize === null || this.#isClosed) return;
    this.#uncoveredBytes = 0;
    await this.#store(this.#summarize());
  }

  /** A file that is missing, unreadable, damaged or of another format counts as none. */
  async #read(): Promise<Content | null> {
    try {
      const bytes = await this.#disk.readFile(this.#path);
      const content = bytes && (decodeJson(bytes, 'the checkpoint') as Content);
      return content?.formatVersion === FORMAT_VERSION ? content : null;
    } catch {
      return null;
    }
  }

  #store(logs: readonly LogSummary[]): Promise<void> {
    const content: Content = { formatVersion: FORMAT_VERSION, uncheckedStarts: this.#uncheckedStarts, logs };
    return this.#replace(encodeJson(content));
  }

  /** A failure leaves the older file. If the disk has failed, the store's next write reports that. */
  #replace(bytes: Uint8Array): Promise<void> {
    this.#fileBytes = bytes.length;
    return this.#disk.replaceFile(this.#path, bytes).catch(() => {});
  }
}
