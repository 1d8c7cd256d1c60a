// The file `checkpoint` lets a broker start without reading all its records. It says how far each log was whole, and how
// large its records are. A start reads only the later records, and leaves the others to `background-check.ts`.
//
// The file is never needed, and may be old: whatever it does not cover is read. A clean stop therefore does nothing
// that a crash omits, and a release that ignores the file may use the directory in between.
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

interface Content {
  readonly formatVersion: number;
  readonly logs: readonly LogSummary[];
}

export class Checkpoint {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #writes = new SerialQueue();
  #uncoveredBytes = 0;
  #fileBytes = 0;
  /** Returns what to write. It is `null` while the file must not be written. */
  #summarize: (() => LogSummary[]) | null = null;
  #isQueued = false;

  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.#path = path;
  }

  /** Returns the logs in the file. A file that is missing, unreadable, damaged or of another format has none. */
  async read(): Promise<readonly LogSummary[]> {
    try {
      const bytes = await this.#disk.readFile(this.#path);
      const content = bytes && (decodeJson(bytes, 'the checkpoint') as Content);
      return content?.formatVersion === FORMAT_VERSION ? content.logs : [];
    } catch {
      return [];
    }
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
    return this.#writes.run(() => this.#replace(new Uint8Array()));
  }

  close(): Promise<void> {
    return this.#writes.run(async () => void (this.#summarize = null));
  }

  #writeIfDue(): void {
    const limit = Math.max(UNCOVERED_BYTES, UNCOVERED_PER_FILE_BYTE * this.#fileBytes);
    if (this.#uncoveredBytes < limit || this.#summarize === null || this.#isQueued) return;
    this.#isQueued = true;
    unawaited(this.#writes.run(() => this.#write()));
  }

  async #write(): Promise<void> {
    this.#isQueued = false;
    if (this.#summarize === null) return;
    const bytes = encodeJson({ formatVersion: FORMAT_VERSION, logs: this.#summarize() } satisfies Content);
    this.#uncoveredBytes = 0;
    this.#fileBytes = bytes.length;
    await this.#replace(bytes);
  }

  /** A failure leaves the older file. If the disk has failed, the store's next write reports that. */
  #replace(bytes: Uint8Array): Promise<void> {
    return this.#disk.replaceFile(this.#path, bytes).catch(() => {});
  }
}
