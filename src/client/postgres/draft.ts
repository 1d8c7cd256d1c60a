import { EvenkeelError } from '../../errors.ts';
import type { Change, Edit, PostgresStoreOptions } from './options.ts';
import type { Content } from './rows.ts';

/** The last time that PostgreSQL reads in the form of `toISOString`, ms since 1970. */
const LAST_ALARM_MS = Date.UTC(9999, 11, 31);

/** What an edit has decided. Nothing of it is stored yet. */
export interface Draft<T> {
  /** What the edit has returned. */
  readonly result: T;
  /** What to store, or `null` to delete the row. */
  readonly content: Content | null;
}

/** Runs an edit on a copy of what is stored for a key. */
export async function draftOf<Document, T>(
  edit: Edit<Document, T>,
  stored: Content | null,
  { resource, key }: Pick<Change<Document>, 'resource' | 'key'>,
  { empty = () => ({}) as Document, onAlarm }: PostgresStoreOptions<Document>,
): Promise<Draft<T>> {
  // The empty document is copied too, since a program may return the same object for every key.
  let document = JSON.parse(stored?.json ?? jsonOf(empty(key, resource))) as Document;
  let alarmAtMs = stored?.alarmAtMs ?? null;
  let isDeleted = false;
  const result = await edit(document, {
    ...{ resource, key, isNew: stored === null },
    get alarm() {
      return alarmAtMs === null ? null : new Date(alarmAtMs);
    },
    setAlarm(at) {
      if (at !== null && onAlarm === undefined)
        throw invalid('setAlarm: give postgresStore the option onAlarm');
      alarmAtMs = at === null ? null : checkedTime(at);
    },
    replace: (next) => void ([document, isDeleted] = [next, false]),
    delete: () => void ([isDeleted, alarmAtMs] = [true, null]),
  });
  if (isDeleted && alarmAtMs !== null) throw invalid('setAlarm: a deleted document cannot have an alarm');
  return { result, content: isDeleted ? null : { json: jsonOf(document), alarmAtMs } };
}

function jsonOf(document: unknown): string {
  const json = document instanceof Promise ? undefined : (JSON.stringify(document) as string | undefined);
  if (json === undefined)
    throw invalid('a document must be a JSON value, and not undefined, a function or a promise');
  return json;
}

function checkedTime(at: unknown): number {
  const atMs = typeof at === 'number' || typeof at === 'object' ? Number(at) : NaN;
  if (atMs >= 0 && atMs <= LAST_ALARM_MS) return Math.ceil(atMs);
  throw invalid('setAlarm: the time must be a Date or ms since 1970, up to the year 9999, or null');
}

function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
