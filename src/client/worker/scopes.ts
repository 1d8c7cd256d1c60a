// What the library's own parts get of an ownership, beyond what a program's handlers and work get.
import type { KeyScope } from './keys/key-scope.ts';
import type { OwnedShard, ServedShard } from './options.ts';
import type { RequestOutcome } from './request-counts.ts';

/** What the work of a request has returned. */
export interface Outcome<T> {
  readonly value: T;
  /** The shard had stopped waiting for it, so its changes may be in no save. */
  readonly isLate: boolean;
}

/** What a request needs that goes on after its work has returned, as one of HTTP does. */
export interface RequestScope {
  /**
   * Keeps the request open until the returned function is called, once.
   *
   * @param onAbort is called when either of the request's signals has aborted. That is cheaper than two listeners.
   */
  hold(onAbort?: () => void): () => void;
  /** Reads the clock, and aborts the signals if the lease is over. Timers run late after a pause of the process. */
  checkLease(): void;
}

/** What the work of one request gets beside its shard. */
export interface RunningRequest {
  readonly scope: RequestScope;
  /** Counts the request for the cluster. Only the first call counts, and the end of the work is one. */
  readonly count: (outcome: RequestOutcome) => void;
  /** Whether `stateByKey` is loading the request's key, or some work is using its value. */
  readonly isKeyInUse: () => boolean;
}

export type ScopedWork<Name extends string, State, T> = (
  shard: ServedShard<Name, State>,
  request: RunningRequest,
) => T | Promise<T>;

interface ShardScope {
  /** It is made when `stateByKey` first asks for it. */
  readonly keyScope: KeyScope;
}

/** By the signal of a shard, which survives any copy of the shard that a program makes. */
const scopes = new WeakMap<AbortSignal, ShardScope>();

export function setScope({ signal }: OwnedShard, scope: ShardScope): void {
  scopes.set(signal, scope);
}

/** Returns `undefined` for a shard that a program has made up, as in a test. */
export function keyScopeOf({ signal }: OwnedShard): KeyScope | undefined {
  return scopes.get(signal)?.keyScope;
}
