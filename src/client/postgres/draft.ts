import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { fieldOf } from '../../platform/thrown.ts';
import { errorLineOf } from '../session/unserved-report.ts';
import { keyText } from '../worker/keys/key-text.ts';
import { LazySignal } from '../worker/lazy-signal.ts';
import { jsonOf } from './json.ts';
import type { AlarmTry, Change, Edit, PostgresStoreOptions } from './options.ts';
import type { Reports } from './reports.ts';
import type { Content } from './rows.ts';
import { inSlice } from './time-slices.ts';

/** The last time that PostgreSQL reads in the form of `toISOString`, ms since 1970. */
const LAST_ALARM_MS = Date.UTC(9999, 11, 31);
const DEFAULT_EDIT_MS = 30_000;

/** What an edit has decided. Nothing of it is stored yet. */
export interface Draft<T> {
  /** What the edit has returned. */
  readonly result: T;
  /** What to store, or `null` to delete the row. */
  readonly content: Content | null;
  /** Calls what the edit has given to `afterStore`. It never throws. */
  readonly onStored: (() => void) | null;
}

interface DraftsOptions<Document> {
  readonly resource: string;
  readonly clock: Clock;
  readonly reports: Reports;
  readonly options: PostgresStoreOptions<Document>;
  /** Called when an edit has run for `editMs`. */
  readonly onSlow: (key: string, error: EvenkeelError) => void;
}

/**
 * Runs the edits of one shard, each on a copy of its document. An edit that takes longer than `editMs` is reported, and its
 * signal aborts. It cannot be stopped from here, so it keeps its key, and its result counts if it returns after all.
 */
export class Drafts<Document> {
  readonly #parts: DraftsOptions<Document>;
  /** The asynchronous edits that are running, by key. */
  readonly #running = new Map<string, { readonly aborted: LazySignal; readonly timer: ResettableTimer }>();

  constructor(parts: DraftsOptions<Document>) {
    this.#parts = parts;
  }

  /** Whether an edit of the key has outlasted `editMs`, and is still running. */
  isStuck(key: string): boolean {
    return this.#running.get(key)?.aborted.isAborted === true;
  }

  /** Aborts the signals of the running edits, because the shard has left. */
  abort(): void {
    for (const { aborted, timer } of this.#running.values()) {
      timer.clear();
      aborted.abort();
    }
  }

  async make<T>(
    key: string,
    stored: Content | null,
    edit: Edit<Document, T>,
    due: AlarmTry | null = null,
  ): Promise<Draft<T>> {
    return inSlice(this.#parts.clock, () => this.#run(key, stored, edit, due));
  }

  #run<T>(
    key: string,
    stored: Content | null,
    edit: Edit<Document, T>,
    due: AlarmTry | null,
  ): Draft<T> | Promise<Draft<T>> {
    const { resource, clock, options } = this.#parts;
    // The empty document is copied too, since a program may return the same object for every key.
    const before = stored?.json ?? this.#emptyJson(key);
    const aborted = new LazySignal();
    const callbacks: (() => unknown)[] = [];
    let document = JSON.parse(before) as Document;
    let alarmAtMs = stored?.alarmAtMs ?? null;
    let isDeleted = false;
    const change: Change<Document> = {
      resource,
      key,
      due,
      isNew: stored === null,
      get alarm() {
        return alarmAtMs === null ? null : new Date(alarmAtMs);
      },
      get signal() {
        return aborted.signal;
      },
      setAlarm(at) {
        if (at !== null && options.onAlarm === undefined)
          throw invalid('setAlarm: give postgresStore the option onAlarm');
        alarmAtMs = at === null ? null : checkedTime(at);
      },
      replace(next) {
        document = next;
        isDeleted = false;
      },
      delete() {
        isDeleted = true;
        alarmAtMs = null;
      },
      afterStore(callback) {
        if (typeof callback !== 'function') throw invalid('afterStore: the callback must be a function');
        callbacks.push(callback);
      },
    };
    const finish = (result: T): Draft<T> => {
      if (isDeleted && alarmAtMs !== null) throw invalid('setAlarm: a deleted document cannot have an alarm');
      return {
        result,
        content: isDeleted ? null : { ...jsonOf(document, stored, { resource, key }), alarmAtMs },
        // A closure made here would keep the document alive until the write has ended.
        onStored: callbacks.length === 0 ? null : this.#callAll.bind(this, key, callbacks),
      };
    };
    const returned = edit(document, change);
    if (typeof fieldOf(returned, 'then') !== 'function') return finish(returned as T);
    return this.#watch(key, returned, aborted).then((result) => inSlice(clock, () => finish(result)));
  }

  #emptyJson(key: string): string {
    const { resource, options } = this.#parts;
    const { empty } = options;
    return empty === undefined ? '{}' : jsonOf(empty(key, resource), null, { resource, key }).json;
  }

  async #watch<T>(key: string, returned: T | Promise<T>, aborted: LazySignal): Promise<T> {
    const { resource, clock, options, onSlow } = this.#parts;
    const { editMs = DEFAULT_EDIT_MS } = options;
    const timer = new ResettableTimer(clock);
    this.#running.set(key, { aborted, timer });
    timer.set(() => {
      const message = `an edit of the key ${keyText(key)} of ${resource} has run for ${editMs} ms (editMs), and keeps that key until it returns`;
      aborted.abort();
      onSlow(key, new EvenkeelError('deadline_exceeded', message, { reason: 'slow_edit', resource, key }));
    }, editMs);
    try {
      return await returned;
    } finally {
      timer.clear();
      this.#running.delete(key);
    }
  }

  #callAll(key: string, callbacks: readonly (() => unknown)[]): void {
    const { resource, reports } = this.#parts;
    const report = (cause: unknown): void => {
      const message = `a callback of afterStore has failed for the key ${keyText(key)} of ${resource}: ${errorLineOf(cause)}`;
      const error = new EvenkeelError('internal', message, { reason: 'callback_failed', resource, key });
      reports.tell(Object.assign(error, { cause }));
    };
    for (const callback of callbacks) new Promise((resolve) => resolve(callback())).catch(report);
  }
}

function checkedTime(at: unknown): number {
  const atMs = typeof at === 'number' || typeof at === 'object' ? Number(at) : NaN;
  if (atMs >= 0 && atMs <= LAST_ALARM_MS) return Math.ceil(atMs);
  throw invalid('setAlarm: the time must be a Date or ms since 1970, up to the year 9999, or null');
}

function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
