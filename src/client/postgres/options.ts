import type { EvenkeelError } from '../../errors.ts';
import { FUNCTION, wholeNumber, type Rules } from '../connecting/option-checks.ts';
import { STATE_BY_KEY_RULES, type StateByKeyOptions } from '../worker/keys/options.ts';

/** What an edit can do beside changing its document in place. All of it is stored together, or not at all. */
export interface Change<Document> {
  /** The resource, as `resources` names it. */
  readonly resource: string;
  readonly key: string;
  /** Whether the key had no document, so that the edit has got that of `empty`. */
  readonly isNew: boolean;
  /** When the key's alarm is due, or `null` if it has none. */
  readonly alarm: Date | null;
  /** Sets or replaces the key's alarm, for a `Date` or ms since 1970. `null` cancels it. */
  setAlarm(at: Date | number | null): void;
  /** Stores this document in place of the one that the edit has got. */
  replace(document: Document): void;
  /** Deletes the document and its alarm. */
  delete(): void;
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
   * If somebody else has written the row meanwhile, `edit` runs again on that document.
   *
   * @throws what `edit` throws; `overloaded` if `maxQueued` changes wait. After an error of the driver or `outcome_unknown`,
   *   the change may be stored or not.
   * @example
   * const count = await state.change(key, (cart) => cart.items.push(item));
   */
  change<T>(key: string, edit: Edit<Document, T>): Promise<T>;
  /** Deletes the key's document and alarm, after the earlier changes. Returns whether there was a document. */
  delete(key: string): Promise<boolean>;
}

/** The options of `postgresStore`. */
export interface PostgresStoreOptions<Document> extends Pick<
  StateByKeyOptions<unknown>,
  'loadMs' | 'idleMs' | 'maxKeys' | 'clock'
> {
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
  /** Gets the failures of alarms. By default they are written to standard error. */
  readonly onError?: ((error: EvenkeelError) => void) | undefined;
}

const { loadMs, idleMs, maxKeys, clock } = STATE_BY_KEY_RULES;

export const STORE_RULES: Rules<PostgresStoreOptions<unknown>> = {
  ...{ loadMs, idleMs, maxKeys, clock },
  empty: FUNCTION,
  onAlarm: FUNCTION,
  alarmsAtOnce: wholeNumber(1),
  maxQueued: wholeNumber(0),
  onError: FUNCTION,
};
