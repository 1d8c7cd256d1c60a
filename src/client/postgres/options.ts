import type { EvenkeelError } from '../../errors.ts';
import { FLAG, FUNCTION, wholeNumber, type Rules } from '../connecting/option-checks.ts';
import { STATE_BY_KEY_RULES, type StateByKeyOptions } from '../worker/keys/options.ts';
import { TABLE_RULES, type TableOptions } from './tables.ts';

/** One try of an alarm. */
export interface AlarmTry {
  /** The time that the alarm was set for. If the key has changed its owner since the first try, it is the time of a later try. */
  readonly at: Date;
  /** How often `onAlarm` has been called for this alarm, including this call. */
  readonly tries: number;
}

/** What an edit can do beside changing its document in place. All of it is stored together, or not at all. */
export interface Change<Document> {
  /** The resource, as `resources` names it. */
  readonly resource: string;
  readonly key: string;
  /** Whether the key had no document, so that the edit has got that of `empty`. */
  readonly isNew: boolean;
  /** When the key's alarm is due, or `null` if it has none. */
  readonly alarm: Date | null;
  /** In `onAlarm`, the alarm that is running. It is `null` in any other edit. */
  readonly due: AlarmTry | null;
  /** Aborts when the edit has run for `editMs`, or when its shard no longer waits for it. */
  readonly signal: AbortSignal;
  /** Sets or replaces the key's alarm, for a `Date` or ms since 1970. `null` cancels it. */
  setAlarm(at: Date | number | null): void;
  /** Stores this document in place of the one that the edit has got. */
  replace(document: Document): void;
  /** Deletes the document and its alarm. */
  delete(): void;
  /**
   * Calls `callback` once this edit is stored, in the order of the key's changes. It is not called for an edit that throws,
   * runs again or has an unknown outcome.
   */
  afterStore(this: void, callback: () => unknown): void;
}

/** Changes a document in place. It gets a copy, so nothing remains of an edit that throws. */
export type Edit<Document, T> = (document: Document, change: Change<Document>) => T | Promise<T>;

/**
 * The state of a shard under `postgresStore`. Its calls reject with the driver's error, with `invalid_argument` for a key that
 * cannot be stored or belongs to another shard, and with `unavailable` once the shard has left.
 */
export interface Documents<Document> {
  /** Returns a copy of the key's document as it was last stored, or `undefined` if there is none. */
  read(key: string): Promise<Document | undefined>;
  /**
   * Runs `edit` after the earlier changes of the key, stores the document, and then returns what `edit` has returned.
   * `edit` runs again if the document that it got turns out not to be the stored one.
   *
   * @throws what `edit` throws; `overloaded` if `maxQueued` changes wait, or after `waitMs`. After an error of the driver or `outcome_unknown`,
   *   the change may be stored or not.
   * @example
   * const count = await state.change(key, (cart) => cart.items.push(item));
   */
  change<T>(key: string, edit: Edit<Document, T>): Promise<T>;
  /** Deletes the key's document and alarm, after the earlier changes. Returns whether there was a document. */
  delete(key: string): Promise<boolean>;
}

/** The options of `postgresStore`. */
export interface PostgresStoreOptions<Document>
  extends Pick<StateByKeyOptions<unknown>, 'loadMs' | 'idleMs' | 'maxKeys' | 'clock'>, TableOptions {
  /** Returns the document that an edit gets for a key without one; `{}` by default. */
  readonly empty?: ((key: string, resource: string) => Document) | undefined;
  /**
   * The edit that runs when a key's alarm is due. The alarm is gone once that edit is stored, unless it sets another.
   * If it throws, it runs again after a second, and each further pause is twice as long, up to an hour.
   */
  readonly onAlarm?: Edit<NoInfer<Document>, unknown> | undefined;
  /** How many alarms a worker runs at once; 5 by default, which is half of a default pool. */
  readonly alarmsAtOnce?: number | undefined;
  /** How many changes of one key may wait; 1,000 by default. */
  readonly maxQueued?: number | undefined;
  /** How long a change waits for the earlier changes of its key, ms; 30,000 by default. */
  readonly waitMs?: number | undefined;
  /** How long an edit may run before it is reported and its `signal` aborts, ms; 30,000 by default. */
  readonly editMs?: number | undefined;
  /** Whether changes and loads share statements. By default they do, unless the table has a trigger, constraint, publication or slot of yours. */
  readonly groupCommit?: boolean | undefined;
  /** How long a document is read from memory after the database has last confirmed it, ms; 60,000 by default. */
  readonly trustMs?: number | undefined;
  /** The most memory that the documents of a worker take, at two bytes for each character; 64 MiB by default. */
  readonly maxBytes?: number | undefined;
  /** Gets the failures of alarms, and slow edits. By default they are written to standard error. */
  readonly onError?: ((error: EvenkeelError) => void) | undefined;
  /** Gets each kind of probable mistake once, such as a missing time limit. By default they are written to standard error. */
  readonly onWarning?: ((warning: EvenkeelError) => void) | undefined;
}

const DAY_MS = 86_400_000;
const { loadMs, idleMs, maxKeys, clock } = STATE_BY_KEY_RULES;

export const STORE_RULES: Rules<PostgresStoreOptions<unknown>> = {
  loadMs,
  idleMs,
  maxKeys,
  clock,
  ...TABLE_RULES,
  empty: FUNCTION,
  onAlarm: FUNCTION,
  alarmsAtOnce: wholeNumber(1),
  maxQueued: wholeNumber(0),
  waitMs: wholeNumber(1, DAY_MS),
  editMs: wholeNumber(1, DAY_MS),
  groupCommit: FLAG,
  trustMs: wholeNumber(0),
  maxBytes: wholeNumber(0),
  onError: FUNCTION,
  onWarning: FUNCTION,
};
