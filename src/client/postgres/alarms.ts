import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { Semaphore } from '../../platform/semaphore.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { shardOf } from '../keys.ts';
import { errorLineOf, reportedErrorOf } from '../session/unserved-report.ts';
import { keyText } from '../worker/keys/key-text.ts';
import type { AlarmsState, StoreRecord } from '../worker/store-record.ts';
import type { AlarmTry, Edit } from './options.ts';
import type { Reports } from './reports.ts';
import type { DueAlarm, PostponedRow, Rows } from './rows.ts';
import type { ShardDocuments } from './shard-documents.ts';
import { isAboutRow } from './sql-states.ts';

/** The pause between two searches for alarms that are due, ms. */
const POLL_MS = 500;
/** How many alarms one statement lists. */
const PAGE = 500;
/** How long an alarm pauses if its try could not begin, as while the database takes no writes, ms. */
const PAUSE = { firstMs: 1_000, maxMs: 10_000 };

interface AlarmsOptions<Document> {
  readonly resource: string;
  readonly rows: Rows;
  readonly clock: Clock;
  /** Limits how many alarms run at once, so that a backlog leaves callers their share of the pool. */
  readonly slots: Semaphore;
  readonly onAlarm: Edit<Document, unknown>;
  readonly reports: Reports;
  readonly record: StoreRecord;
}

/** An alarm whose try has begun, and whose edit is not stored yet. */
interface Unfinished {
  /** The time that the program has set. The row has only `nextTryAtMs`. Both are in ms since 1970. */
  readonly dueAtMs: number;
  readonly nextTryAtMs: number | null;
  /** Why the last try has failed, if one has. */
  error: string | null;
}

/** An alarm that is due. `sinceMs` is its time, or else the later time at which it can first have been set. */
interface Waiting {
  readonly atMs: number;
  readonly sinceMs: number;
}

interface Owned<Document> {
  readonly documents: ShardDocuments<Document>;
  /** For each key whose alarm runs: when it was due, a function that frees only its slot, and one that ends it. */
  readonly running: Map<string, Waiting & { readonly freeSlot: () => void; readonly end: () => void }>;
  /** The alarms that a search has found, and whose try has not begun. `search` is the last search that has found each. */
  readonly waiting: Map<string, Waiting & { readonly search: object }>;
  /** When the last whole search of this shard began, ms since 1970. An alarm that it has not found was set later, or was not due. */
  searchedAtMs: number;
  readonly unfinished: Map<string, Unfinished>;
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
  #hasSearchFailed = false;
  /** The pauses after tries that could not begin; `null` once a try has begun. */
  #pauses: Backoff | null = null;

  constructor(options: AlarmsOptions<Document>) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    options.record.watchAlarms(() => this.#describe());
  }

  /** Runs the alarms of a shard, until that shard begins to leave. */
  add(documents: ShardDocuments<Document>): void {
    const { shard, signal } = documents.shard;
    if (documents.host === undefined || signal.aborted) return;
    const owned: Owned<Document> = {
      documents,
      running: new Map(),
      waiting: new Map(),
      unfinished: new Map(),
      searchedAtMs: 0,
    };
    this.#shards = documents.host.shards;
    this.#owned.set(shard, owned);
    documents.alarms = {
      onStored(key, alarmAtMs) {
        if (owned.unfinished.get(key)?.nextTryAtMs !== alarmAtMs) owned.unfinished.delete(key);
      },
      // An edit that hangs needs no connection of the store, so the other alarms need not wait for it.
      onSlowEdit: (key) => owned.running.get(key)?.freeSlot(),
    };
    signal.addEventListener('abort', () => {
      if (this.#owned.get(shard) === owned) this.#owned.delete(shard);
      for (const { end } of owned.running.values()) end();
      if (this.#owned.size === 0) this.#timer.clear();
    });
    this.#searchSoon();
  }

  #describe(): AlarmsState {
    const { resource, clock } = this.#options;
    const nowMs = clock.wallNow();
    let late: AlarmsState['late'];
    let failing = 0;
    let failure: AlarmsState['failure'];
    for (const { running, waiting, unfinished } of this.#owned.values()) {
      for (const [key, { sinceMs }] of [...running, ...waiting])
        if (nowMs - sinceMs > (late?.ms ?? -Infinity)) late = { key, ms: nowMs - sinceMs };
      for (const [key, { error }] of unfinished) {
        if (error === null) continue;
        failing++;
        failure ??= { key, error };
      }
    }
    return { resource, failing, failure, late };
  }

  #ownerOf(key: string): Owned<Document> | undefined {
    return this.#owned.get(shardOf(key, this.#shards));
  }

  #searchSoon(): void {
    if (this.#owned.size > 0 && !this.#isSearching && !this.#timer.isSet)
      this.#timer.set(() => unawaited(this.#search()), POLL_MS);
  }

  async #search(): Promise<void> {
    this.#isSearching = true;
    try {
      await this.#startAllDue();
      this.#hasSearchFailed = false;
    } catch (cause) {
      if (!this.#hasSearchFailed && this.#owned.size > 0)
        this.#report(`the alarms of ${this.#options.resource} cannot be read`, cause);
      this.#hasSearchFailed = true;
    }
    this.#isSearching = false;
    this.#searchSoon();
  }

  async #startAllDue(): Promise<void> {
    const { rows, clock } = this.#options;
    const beganAtMs = clock.wallNow();
    const search = [...this.#owned.values()];
    let page: DueAlarm[] = [];
    do {
      page = await rows.listDue(page.at(-1), PAGE);
      for (const { key, atMs } of page) {
        const owned = this.#ownerOf(key);
        if (owned === undefined) continue;
        const known = owned.waiting.get(key);
        const alarm = {
          atMs,
          sinceMs: known?.atMs === atMs ? known.sinceMs : Math.max(atMs, owned.searchedAtMs),
          search,
        };
        if (owned.running.has(key) && known === undefined) continue;
        owned.waiting.set(key, alarm);
        // An alarm would only hold a slot while it waits for a key that another edit does not give up.
        if (!owned.running.has(key) && !owned.documents.isStuck(key)) await this.#start(owned, key, alarm);
      }
    } while (page.length === PAGE && this.#owned.size > 0);
    for (const owned of search) {
      owned.searchedAtMs = beganAtMs;
      for (const [key, alarm] of owned.waiting) if (alarm.search !== search) owned.waiting.delete(key);
    }
    this.#forgetRemoved(beganAtMs - PAUSE.maxMs);
  }

  /** Forgets the failures of alarms that should have come up again by now, because another program has removed those. */
  #forgetRemoved(beforeMs: number): void {
    for (const { running, unfinished } of this.#owned.values())
      for (const [key, { nextTryAtMs }] of unfinished)
        if ((nextTryAtMs ?? 0) < beforeMs && !running.has(key)) unfinished.delete(key);
  }

  /** Waits for a slot, and starts the alarm. */
  async #start(owned: Owned<Document>, key: string, alarm: Waiting): Promise<void> {
    const { slots, clock } = this.#options;
    const pause = new ResettableTimer(clock);
    let take = (): void => {};
    await new Promise<void>((resolve) => slots.enter((take = resolve)));
    const freeSlot = (): void => slots.leave(take);
    const end = (): void => {
      pause.clear();
      owned.running.delete(key);
      freeSlot();
    };
    if (owned.documents.shard.signal.aborted) return freeSlot();
    owned.running.set(key, { ...alarm, freeSlot, end });
    unawaited(
      this.#try(owned, key, alarm).then((pauseMs) => (pauseMs > 0 ? pause.set(end, pauseMs) : end())),
    );
  }

  /** Returns for how long the alarm pauses afterwards, ms. */
  async #try(
    { documents, unfinished, running, waiting }: Owned<Document>,
    key: string,
    { atMs }: Waiting,
  ): Promise<number> {
    const { resource, onAlarm, record } = this.#options;
    const begun: { alarm?: Unfinished } = {};
    const begin = (row: PostponedRow): AlarmTry => {
      const { alarmAtMs, tries } = row;
      const dueAtMs = row.dueAtMs ?? atMs;
      waiting.delete(key);
      const last = unfinished.get(key);
      const earlier = last?.nextTryAtMs === dueAtMs ? last : { dueAtMs, error: null };
      begun.alarm = { ...earlier, nextTryAtMs: alarmAtMs };
      unfinished.set(key, begun.alarm);
      this.#pauses = null;
      record.count('alarms_total');
      return { at: new Date(earlier.dueAtMs), tries };
    };
    try {
      await documents.ring(key, onAlarm, begin);
      return 0;
    } catch (cause) {
      const alarm = `the alarm of the key ${keyText(key)} of ${resource}`;
      if (begun.alarm !== undefined) {
        begun.alarm.error = reportedErrorOf(cause, key);
        record.count('alarm_failures_total');
        this.#report(`${alarm} has failed, and is tried again`, cause, key);
        return 0;
      }
      if (documents.shard.signal.aborted) return 0;
      record.count('alarm_failures_total');
      if (this.#pauses === null) this.#report(`${alarm} cannot begin, and perhaps others too`, cause, key);
      // The slot is kept during the pause only if the next alarm would fail in the same way.
      if (isAboutRow(cause)) running.get(key)?.freeSlot();
      return (this.#pauses ??= new Backoff(PAUSE)).next();
    }
  }

  #report(what: string, cause: unknown, key?: string): void {
    const { resource, reports } = this.#options;
    const data = { reason: 'alarm_failed', resource, ...(key !== undefined && { key }) };
    reports.tell(
      Object.assign(new EvenkeelError('internal', `${what}: ${errorLineOf(cause)}`, data), { cause }),
    );
  }
}
