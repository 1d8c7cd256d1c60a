import type { KeyLoads } from './key-loads.ts';

/** The values of a shard that are still to be saved. */
export interface PendingSaves {
  readonly keys: number;
  /** Whether the saves have made no progress for `handOverMs` and `saveMs` together. */
  readonly isStuck: boolean;
  /** Why the last call of `unload` has failed; `null` if none has. */
  readonly error: string | null;
}

/** What an ownership needs of the values that one `stateByKey` keeps for it. */
export interface ShardValues {
  /** What `onActivate` has returned. */
  readonly state: unknown;
  /** How many values would be lost with the shard. */
  readonly unsavedKeys: number;
  readonly pendingSaves: PendingSaves | null;
  /** `onActivate` has returned, so `onDeactivate` will be called. */
  activated(): void;
  /** Saves all values, as `onDeactivate` does. */
  close(signal: AbortSignal): Promise<void>;
  /** Lets `close` return, although the saves go on. */
  stopWaiting(): void;
  /** Resolves once the saves of `close` have ended, or the next ownership has taken their values. */
  readonly saved: Promise<void>;
  /** Ends the loads under way with an error. */
  failLoads(): void;
  /** The lease is ending, so no save may wait for its turn. */
  hurry(): void;
  reload(key: string): void;
  isInUse(key: string): boolean;
}

/** What the values of a shard need of its ownership. */
export interface KeyScopeHost {
  /** The same object for all ownerships of one shard on one worker. */
  readonly place: object;
  readonly loads: KeyLoads;
  readonly handOverMs: number;
  /** `handOverMs` and `saveMs` together. */
  readonly releaseMs: number;
  /** The signal that `onDeactivate` will get. */
  readonly saveSignal: AbortSignal;
  /** Reads the clock, and aborts the signals if the lease is over. Timers run late after a pause of the process. */
  readonly checkLease: () => void;
  readonly hasKey: (key: string) => boolean;
  readonly reloadShard: () => void;
}

/** Connects one ownership with the values of `stateByKey`. A program may combine several of those in its own handlers. */
export class KeyScope {
  readonly host: KeyScopeHost;
  readonly values: ShardValues[] = [];
  /** By key: how many requests are under way. */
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

  /** @param by - 1 when a request begins, and -1 when it ends */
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
