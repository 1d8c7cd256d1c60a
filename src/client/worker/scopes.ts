// The parts of an ownership that the library uses internally, and that a program's handlers do not see.
import { EvenkeelError } from '../../errors.ts';
import { VERSION } from '../../version.ts';
import { processWide } from '../process-wide.ts';
import type { KeyScope } from './keys/key-scope.ts';
import type { OwnedShard, RunOptions, ServedShard } from './options.ts';
import type { RequestOutcome } from './request-counts.ts';
import type { Ticket } from './tickets.ts';

/** What decides when the work of a request or a call may begin. */
export interface Admission extends RunOptions {
  readonly ticket?: Ticket | undefined;
  /** Whether it is an HTTP request, or a `run` that no work of a shard has led to. */
  readonly isOutside?: boolean;
}

/** What the work of a request has returned. */
export interface Outcome<T> {
  readonly value: T;
  /**
   * Whether the work returned only after the shard had stopped waiting for it, so that its changes may not
   * have been saved.
   */
  readonly isLate: boolean;
}

/**
 * Lets a request keep its shard after its work has returned, as an HTTP response that is still streaming
 * must.
 */
export interface RequestScope {
  /**
   * Keeps the request open until the returned function is called, which must happen exactly once.
   *
   * @param onAbort Is called when either of the request's signals aborts. That is cheaper than two listeners.
   */
  hold(onAbort?: () => void): () => void;
  /**
   * Aborts the signals if the lease is over. It reads the clock, since timers run late after a pause of the
   * process.
   */
  checkLease(): void;
}

/** What the work of one request gets beside its shard. */
export interface RunningRequest {
  readonly scope: RequestScope;
  /** Aborts when the hand-over begins. The request's own `leaving` may abort earlier. */
  readonly fenced: AbortSignal;
  /** Says that no move needs to wait for the request, since it ends at the fence, or goes on without the shard. */
  readonly letGo: () => void;
  /** Says that the answer begins. The request's measured time ends there. */
  readonly noteAnswer: () => void;
  /**
   * Records the request's outcome for the next heartbeat. Only the first call counts, and the end of the work
   * makes such a call itself.
   */
  readonly count: (outcome: RequestOutcome) => void;
  /** How many calls of `use` work on the request's key, or wait for it. */
  readonly usesOfKey: () => number;
}

export type ScopedWork<Name extends string, State, T> = (
  shard: ServedShard<Name, State>,
  request: RunningRequest,
) => T | Promise<T>;

interface ShardScope {
  /** The ownership's link to `stateByKey`. It is created on first use. */
  readonly keyScope: KeyScope;
}

/**
 * The scope of each shard. The key is the shard's signal, which stays the same if a program copies the shard
 * object.
 */
const scopes = processWide('shardScopes', new WeakMap<AbortSignal, { version: string; scope: ShardScope }>());

export function setScope({ signal }: OwnedShard, scope: ShardScope): void {
  scopes.set(signal, { version: VERSION, scope });
}

/**
 * Returns the key scope of a shard, or `undefined` for a shard that belongs to no worker, as in a program's
 * tests.
 *
 * @throws EvenkeelError `invalid_argument` if the worker is of another release, whose scopes may work differently.
 */
export function keyScopeOf({ signal }: OwnedShard): KeyScope | undefined {
  const found = scopes.get(signal);
  if (found === undefined || found.version === VERSION) return found?.scope.keyScope;
  throw new EvenkeelError(
    'invalid_argument',
    `stateByKey is of version ${VERSION}, but its worker of ${found.version}: install the same version of evenkeel and @evenkeel/client`,
  );
}
