import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { Semaphore } from '../../platform/semaphore.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { shardOf } from '../keys.ts';
import { errorLineOf } from '../session/unserved-report.ts';
import { keyText } from '../worker/keys/key-scope.ts';
import type { Edit } from './options.ts';
import type { DueAlarm, Rows } from './rows.ts';
import type { ShardDocuments } from './shard-documents.ts';

/** The pause between two searches for alarms that are due, ms. */
const POLL_MS = 500;
/** How many alarms one statement lists. */
const PAGE = 500;

interface AlarmsOptions<Document> {
  readonly resource: string;
  readonly rows: Rows;
  readonly clock: Clock;
  /** Limits how many alarms run at once, so that a backlog leaves callers their share of the pool. */
  readonly slots: Semaphore;
  readonly onAlarm: Edit<Document, unknown>;
  readonly report: (error: EvenkeelError) => void;
}

/**
 * Runs the alarms of one resource, while this worker owns any of its shards. Each worker lists all alarms that are due, and runs
 * those of its own shards. The table does not name a key's shard, so that the number of shards can change.
 */
export class Alarms<Document> {
  readonly #options: AlarmsOptions<Document>;
  readonly #timer: ResettableTimer;
  /** The shards that this worker owns, by their numbers. */
  readonly #owned = new Map<number, Owned<Document>>();
  #shards = 1;
  #isSearching = false;
  #hasFailed = false;

  constructor(options: AlarmsOptions<Document>) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  /** Runs the alarms of a shard, until that shard begins to leave. */
  add(documents: ShardDocuments<Document>): void {
    const { shard, signal } = documents.shard;
    if (documents.host === undefined || signal.aborted) return;
    const owned: Owned<Document> = { documents, running: new Map() };
    this.#shards = documents.host.shards;
    this.#owned.set(shard, owned);
    signal.addEventListener('abort', () => {
      if (this.#owned.get(shard) === owned) this.#owned.delete(shard);
      // An alarm that hangs must not keep its slot beyond its shard.
      for (const freeSlot of owned.running.values()) freeSlot();
      if (this.#owned.size === 0) this.#timer.clear();
    });
    this.#searchSoon();
  }

  #searchSoon(): void {
    if (this.#owned.size > 0 && !this.#isSearching && !this.#timer.isSet)
      this.#timer.set(() => unawaited(this.#search()), POLL_MS);
  }

  async #search(): Promise<void> {
    const { resource, rows } = this.#options;
    this.#isSearching = true;
    try {
      let page: DueAlarm[] = [];
      do {
        page = await rows.listDue(page.at(-1), PAGE);
        for (const { key } of page) await this.#start(key);
      } while (page.length === PAGE && this.#owned.size > 0);
      this.#hasFailed = false;
    } catch (cause) {
      if (!this.#hasFailed && this.#owned.size > 0)
        this.#report(`the alarms of ${resource} cannot be read`, cause);
      this.#hasFailed = true;
    }
    this.#isSearching = false;
    this.#searchSoon();
  }

  /** Waits for a slot, and starts the key's alarm, if this worker owns the key and is not running its alarm. */
  async #start(key: string): Promise<void> {
    const { resource, slots, onAlarm } = this.#options;
    const owned = this.#owned.get(shardOf(key, this.#shards));
    if (owned === undefined || owned.running.has(key)) return;
    let take = (): void => {};
    await new Promise<void>((resolve) => slots.enter((take = resolve)));
    const freeSlot = (): void => {
      if (owned.running.delete(key)) slots.leave(take);
    };
    owned.running.set(key, freeSlot);
    if (owned.documents.shard.signal.aborted) return freeSlot();
    const report = (cause: unknown): void =>
      this.#report(
        `the alarm of the key ${keyText(key)} of ${resource} has failed, and is tried again`,
        cause,
        key,
      );
    unawaited(owned.documents.ring(key, onAlarm).catch(report).finally(freeSlot));
  }

  #report(what: string, cause: unknown, key?: string): void {
    const { resource, report } = this.#options;
    const data = { reason: 'alarm_failed', resource, ...(key !== undefined && { key }) };
    report(Object.assign(new EvenkeelError('internal', `${what}: ${errorLineOf(cause)}`, data), { cause }));
  }
}

interface Owned<Document> {
  readonly documents: ShardDocuments<Document>;
  /** For each key whose alarm runs, the function that frees its slot. */
  readonly running: Map<string, () => void>;
}
