import { AsyncResource } from 'node:async_hooks';
import { unawaited } from '../../platform/unawaited.ts';
import { MOST_SHARED_SIZE } from './statements.ts';

// A program's test may fake the timers later. Its changes must not hang until it advances them.
const { setImmediate, setTimeout, clearTimeout } = globalThis;

/**
 * While so many calls are at the database, further ones wait for their return, but no longer than this. A statement costs as much
 * as about ten of its rows, and a turn of the event loop brings only a few. A worker that is less busy never waits.
 */
const BUSY = { calls: 4, waitMs: 5 };
const MOST_CALLS = 100;
/** The documents of one statement, in characters. */
const MOST_SIZE = 256 * 1_024;

interface Statements<Item, Result> {
  /** Handles several items at once. An item whose result is missing gets a statement of its own afterwards, in its caller's async context. */
  readonly together: (items: readonly Item[]) => Promise<readonly (Result | undefined)[]>;
  readonly alone: (item: Item) => Promise<Result>;
}

interface Call<Item, Result> {
  readonly item: Item;
  readonly scope: AsyncResource;
  readonly resolve: (result: Result | Promise<Result>) => void;
  readonly reject: (error: unknown) => void;
}

/** The calls that will share the next statement. */
interface Group<Item, Result> {
  readonly calls: Call<Item, Result>[];
  size: number;
  /** It is set once the group waits for the database. */
  timer?: NodeJS.Timeout;
}

/** Lets the calls that arrive in one turn of the event loop share a statement, and also those that arrive while the database is busy. */
export class SharedStatements<Item, Result> {
  readonly #statements: Statements<Item, Result>;
  #next: Group<Item, Result> | null = null;
  /** How many calls have a first statement that has not returned. */
  #underWay = 0;

  constructor(statements: Statements<Item, Result>) {
    this.#statements = statements;
  }

  run(item: Item, size = 0): Promise<Result> {
    if (size > MOST_SHARED_SIZE) return this.#statements.alone(item);
    const group = (this.#next ??= this.#beginGroup());
    return new Promise((resolve, reject) => {
      group.calls.push({ item, scope: new AsyncResource('evenkeel.statement'), resolve, reject });
      group.size += size;
      if (group.calls.length >= MOST_CALLS || group.size >= MOST_SIZE) this.#send(group);
    });
  }

  #beginGroup(): Group<Item, Result> {
    const group: Group<Item, Result> = { calls: [], size: 0 };
    setImmediate(() => {
      if (this.#underWay < BUSY.calls) this.#send(group);
      else if (this.#next === group) group.timer = setTimeout(() => this.#send(group), BUSY.waitMs);
    });
    return group;
  }

  /** Sends a group, unless it has been sent. */
  #send(group: Group<Item, Result>): void {
    if (this.#next !== group) return;
    this.#next = null;
    clearTimeout(group.timer);
    unawaited(group.calls[0]!.scope.runInAsyncScope(() => this.#execute(group.calls)));
  }

  async #execute(calls: readonly Call<Item, Result>[]): Promise<void> {
    const { together, alone } = this.#statements;
    const items = calls.map(({ item }) => item);
    this.#underWay += calls.length;
    try {
      if (calls.length === 1) return calls[0]!.resolve(await alone(items[0]!));
      const results = await together(items);
      for (const [at, { item, scope, resolve }] of calls.entries()) {
        const result = results[at];
        resolve(result === undefined ? scope.runInAsyncScope(alone, null, item) : result);
      }
    } catch (error) {
      for (const { reject } of calls) reject(error);
    } finally {
      this.#underWay -= calls.length;
      const waiting = this.#next;
      // The end of this turn may bring the next changes of the keys that have just been stored.
      if (waiting?.timer !== undefined && this.#underWay < BUSY.calls)
        setImmediate(() => this.#send(waiting));
    }
  }
}
