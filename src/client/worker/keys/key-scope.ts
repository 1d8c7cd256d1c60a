import type { KeyLoadTracker } from './key-loads.ts';

/** The values of a shard that are still to be saved. */
export interface PendingSaves {
  readonly keys: number;
  /** Whether the saves have made no progress for as long as `handOverMs` and `saveMs` together. */
  readonly isStuck: boolean;
  /** Why the last call of `unload` has failed; `null` if none has. */
  readonly error: string | null;
}

/** The values that one `stateByKey` keeps for a shard, as the shard's `Ownership` sees them. */
export interface ShardValues {
  /** What `onActivate` has returned. */
  readonly state: unknown;
  /** How many values would be lost if the shard were lost now. */
  readonly unsavedKeys: number;
  readonly pendingSaves: PendingSaves | null;
  /** Called once `onActivate` has returned, which means that `onDeactivate` will be called. */
  activated(): void;
  /** Saves all values, as `onDeactivate` does. */
  close(signal: AbortSignal): Promise<void>;
  /** Lets `close` return, although the saves go on. */
  stopWaiting(): void;
  /** Resolves once the saves of `close` have ended, or the next ownership has taken their values. */
  readonly saved: Promise<void>;
  /** Ends the loads under way with an error. */
  failLoads(): void;
  /** Starts all saves at once, without waiting in the queue, because the lease is ending. */
  hurry(): void;
  reload(key: string): void;
  isInUse(key: string): boolean;
}

/** The shard's `Ownership`, as the values of `stateByKey` see it. */
export interface KeyScopeHost {
  /** Identifies the shard on this worker. It is the same object for all ownerships of that shard. */
  readonly place: object;
  readonly loads: KeyLoadTracker;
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
  readonly hasKey: (key: string) => boolean;
  readonly reloadShard: () => void;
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

  get unsavedKeys(): number {
    return this.values.reduce((sum, { unsavedKeys }) => sum + unsavedKeys, 0);
  }

  get pendingSaves(): PendingSaves | null {
    const all = this.values.flatMap(({ pendingSaves }) => pendingSaves ?? []);
    const worst = all.find(({ isStuck }) => isStuck) ?? all[0];
    return worst === undefined ? null : { ...worst, keys: all.reduce((sum, { keys }) => sum + keys, 0) };
  }

  /**
   * Counts a request for a key.
   * @param by 1 when the request begins, and -1 when it ends.
   */
  countRequest(key: string, by: 1 | -1): void {
    const count = (this.#requests.get(key) ?? 0) + by;
    if (count === 0) this.#requests.delete(key);
    else this.#requests.set(key, count);
  }

  /** Whether requests are under way, and none of them is for this key. */
  isUsedForOtherKey(key: string): boolean {
    return this.#requests.size > 0 && !this.#requests.has(key);
  }
}
