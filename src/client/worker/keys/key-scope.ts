import type { SaveRecord } from '../save-record.ts';
import type { StoreRecord } from '../store-record.ts';
import type { KeyLoadTracker } from './key-loads.ts';

/** The values of a shard that are still to be saved. */
export interface PendingSaves {
  readonly keys: number;
  readonly isStuck: boolean;
  /** One of the keys: if there is such a key, one whose save has failed or stalls. */
  readonly key: string;
  /** Why the last save of that key has failed; `null` if none has. */
  readonly failure: { readonly cause: unknown } | null;
}

/** A key whose changes the store may lack. */
export interface UnsavedKey {
  readonly name: string;
  readonly failure: PendingSaves['failure'];
  readonly changes: { readonly hasSavedAnswered: boolean } | null;
}

/** The keys of a shard, as its `Ownership` sees them. */
export interface HeldKeys {
  readonly hasValues: boolean;
  readonly unsaved: readonly UnsavedKey[];
  /** Whether a save has just failed or stalled. */
  readonly isTroubled: boolean;
  readonly pendingSaves: PendingSaves | null;
  get(key: string): { readonly demand: number } | undefined;
  /** Fails the callers who wait for a load. */
  failKeyLoads(): void;
  /** Saves the changes without waiting for their time, because the worker stops. */
  saveChanges(): void;
  /** The same because the lease is in danger, so new calls wait for the saves sooner. */
  saveInDanger(): void;
  /** Saves the changes of a shard that is still open now, beside the running calls. */
  saveAtOnce(): void;
  /** Starts all saves at once, without waiting in the queue or for a gap, because the lease is ending. */
  hurry(): void;
  discard(): void;
  /** Whether such an order holds. */
  readonly isDiscarding: boolean;
  /** Keeps the values, but saves none until the next `close`. */
  pause(): void;
  /** Saves all values. Resolves once they are saved or paused, or another ownership has taken them. */
  close(): Promise<void>;
  /** Forgets all values without a save. */
  drop(): void;
}

/** What one `stateByKey` keeps for an ownership. */
export interface ShardValues {
  /** What `onActivate` has returned. */
  readonly state: unknown;
  /** The shard's keys, or `null` while another ownership has them. */
  readonly keys: HeldKeys | null;
  /** Called once `onActivate` has returned, which means that `onDeactivate` will be called. */
  activated(): void;
  /** Saves all values, as `onDeactivate` does. */
  close(signal: AbortSignal): Promise<void>;
  /** Ends the use of the values, and pauses them if some are unsaved. The end of the ownership then leaves them alone. */
  keepUnsaved(): void;
  /** Lets `close` return, although the saves go on. */
  stopWaiting(): void;
  /** Resolves once the saves of `close` have ended, or the next ownership has taken their values. */
  readonly saved: Promise<void>;
  reload(key: string): void;
}

/** The shard's `Ownership`, as the values of `stateByKey` see it. */
export interface KeyScopeHost {
  /** Identifies the shard on this worker. It is the same object for all ownerships of that shard. */
  readonly place: object;
  /** How many shards the resource has. */
  readonly shards: number;
  readonly loads: KeyLoadTracker;
  readonly saves: SaveRecord;
  readonly store: StoreRecord;
  readonly handOverMs: number;
  /** The sum of `handOverMs` and `saveMs`. */
  readonly releaseMs: number;
  /** The signal that `onDeactivate` will get. */
  readonly saveSignal: AbortSignal;
  /**
   * Aborts the signals if the lease is over. It reads the clock, since timers run late after a pause of the
   * process.
   */
  readonly checkLease: () => void;
  /** Like `checkLease`, but also once the ownership has ended. */
  readonly confirmRight: () => void;
  /** Whether the cluster promises that the shard has one owner. */
  readonly isExclusive?: () => boolean;
  readonly hasKey: (key: string) => boolean;
  /** Makes the save of a hand-over wait until the returned function is called. */
  readonly holdSave: () => () => void;
  /** Runs work that no request has begun, so that a hand-over lets its calls through. */
  readonly asWork: <T>(work: () => Promise<T>) => T | Promise<T>;
  /** Loads the whole shard again if the condition still holds after `handOverMs`. */
  readonly reloadShardIf: (holds: () => boolean) => void;
  readonly onStuck: (saves: PendingSaves) => void;
  readonly onDiscarded: (key: string) => void;
}

/**
 * Connects one ownership with the values of `stateByKey`. A program may combine several `stateByKey` in its
 * own handlers.
 */
export class KeyScope {
  readonly host: KeyScopeHost;
  readonly values: ShardValues[] = [];
  /** How many requests are under way for each key. */
  readonly #requests = new Map<string, number>();

  constructor(host: KeyScopeHost) {
    this.host = host;
  }

  get held(): HeldKeys[] {
    return this.values.flatMap(({ keys }) => keys ?? []);
  }

  get pendingSaves(): PendingSaves | null {
    return pendingSavesOf(this.held);
  }

  /** How many calls of `use` work on a key, or wait for it. */
  usesOf(key: string): number {
    return this.values.reduce((sum, { keys }) => sum + (keys?.get(key)?.demand ?? 0), 0);
  }

  /**
   * Counts a request for a key.
   * @param by 1 when the request begins, and -1 when it ends.
   */
  countRequest(key: string, by: 1 | -1): void {
    const count = (this.#requests.get(key) ?? 0) + by;
    if (count > 0) this.#requests.set(key, count);
    else this.#requests.delete(key);
  }

  requestsFor(key: string): number {
    return this.#requests.get(key) ?? 0;
  }

  /** Whether requests are under way, and none of them is for this key. */
  isUsedForOtherKey(key: string): boolean {
    return this.#requests.size > 0 && !this.#requests.has(key);
  }
}

export function pendingSavesOf(held: readonly HeldKeys[]): PendingSaves | null {
  const all = held.flatMap(({ pendingSaves }) => pendingSaves ?? []);
  const worst = all.find(({ isStuck }) => isStuck) ?? all[0];
  return worst === undefined ? null : { ...worst, keys: all.reduce((sum, { keys }) => sum + keys, 0) };
}
