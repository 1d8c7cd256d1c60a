import type { UpgradeOptions } from '../http/options.ts';

export const CALL_LIMITS = {
  /** The size of a message with its key, and that of an answer, as JSON in UTF-8. */
  bytes: 2 ** 20,
  /** The calls that one worker may have open to one shard, and the size of their messages together. */
  open: 10_000,
  openBytes: 64 * 2 ** 20,
  /** The answers that another worker has not read, with those expected for it, beyond which its calls wait. */
  unreadBytes: 32 * 2 ** 20,
  /** The unread answers beyond which a further one is dropped. Only slow handlers that have begun together can add that much. */
  unreadBytesAtMost: 512 * 2 ** 20,
  /** How many handlers may call each other in a row. It ends a circle that no time limit would, since each call has its own. */
  depth: 64,
} as const;

/** The type of the messages that the handler of a resource takes. It is `unknown` if the handlers' types are not known. */
export type MessageOf<Handlers, Resource extends string> =
  Handlers extends Record<Resource, (message: infer Message, shard: never) => unknown> ? Message : unknown;

/** The type of that handler's answer, as its caller gets it. */
export type AnswerOf<Handlers, Resource extends string> =
  Handlers extends Record<Resource, (...args: never) => infer Answer> ? AfterJson<Awaited<Answer>> : unknown;

/** A value that JSON leaves as it is. */
type Json =
  string | number | boolean | null | undefined | readonly Json[] | { readonly [name: string]: Json };

/** What JSON makes of a value: a `Date` becomes a string, for example. */
type AfterJson<T> = T extends Json
  ? T
  : T extends { toJSON(): infer Replaced }
    ? Replaced
    : T extends object
      ? { [Name in keyof T]: AfterJson<T[Name]> }
      : T;

/** The options of `call`. */
export interface CallOptions extends UpgradeOptions {
  /** How long the call may take, with its wait for an owner and its handler, ms; by default 18,000, or more under longer leases. */
  readonly timeoutMs?: number | undefined;
  /** The agent that opens a connection to another worker, for example with your own CA. By default it is that of `serve`. */
  readonly agent?: UpgradeOptions['agent'];
}
