import { AsyncResource } from 'node:async_hooks';
import { unawaited } from '../../platform/unawaited.ts';
import { MOST_SHARED_SIZE } from './statements.ts';

// A program's test may fake the timers later. Its changes must not hang until it advances them.
const { setImmediate } = globalThis;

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

/** Lets the calls that arrive in one turn of the event loop share a statement. No call waits for a timer. */
export class SharedStatements<Item, Result> {
  readonly #statements: Statements<Item, Result>;
  #next: { readonly calls: Call<Item, Result>[]; size: number } | null = null;

  constructor(statements: Statements<Item, Result>) {
    this.#statements = statements;
  }

  run(item: Item, size = 0): Promise<Result> {
    if (size > MOST_SHARED_SIZE) return this.#statements.alone(item);
    const next = this.#next ?? { calls: [], size: 0 };
    if (this.#next === null)
      setImmediate(() => {
        if (this.#next === next) this.#next = null;
        unawaited(this.#send(next.calls));
      });
    return new Promise((resolve, reject) => {
      next.calls.push({ item, scope: new AsyncResource('evenkeel.statement'), resolve, reject });
      next.size += size;
      this.#next = next.calls.length < MOST_CALLS && next.size < MOST_SIZE ? next : null;
    });
  }

  async #send(calls: readonly Call<Item, Result>[]): Promise<void> {
    const { together, alone } = this.#statements;
    try {
      const results = calls.length === 1 ? [] : await together(calls.map(({ item }) => item));
      for (const [at, { item, scope, resolve }] of calls.entries()) {
        const result = results[at];
        resolve(result === undefined ? scope.runInAsyncScope(alone, null, item) : result);
      }
    } catch (error) {
      for (const { reject } of calls) reject(error);
    }
  }
}
