// What a worker that keeps its state by key says in its heartbeats.

/** The most shards that a `FailedKeysMessage` names. */
export const MAX_FAILED_SHARDS = 64;

/** How many keys have failed in the last 30 s, less one for each later success in their shards; and those shards, the latest first. */
export interface FailedKeysMessage {
  readonly keys: number;
  readonly shards: readonly number[];
}

/**
 * The recent successes and failures in loading one resource's keys on a worker. Times count back from the
 * heartbeat, ms.
 */
export interface KeyLoadsMessage {
  /** The resource's key, such as `stream:carts`. */
  readonly resource: string;
  /**
   * The last load that has succeeded: when it ended, and how long it took. `meanMs` is the mean time of the recent
   * loads, each weighted by its time. `quickestMs` is present as long as every value has come after the time limit.
   */
  readonly loaded?: {
    readonly agoMs: number;
    readonly tookMs: number;
    readonly meanMs?: number;
    readonly quickestMs?: number;
  };
  /**
   * How many keys of the worker's present shards have got their values only after the time limit, since a value last came
   * in time; when the first of their loads began, and the number of its shard; and how long the store needs for a load at least.
   */
  readonly overdue?: {
    readonly keys: number;
    readonly firstAgoMs: number;
    readonly shard: number;
    readonly needsMs: number;
  };
  /**
   * How many shards the worker owns, how many keys have failed since it started, and how many of those were certain.
   * A key that keeps failing counts once in 5 s.
   */
  readonly counts?: { readonly shards: number; readonly failed: number; readonly certain: number };
  /** The last load that has failed, or is late. */
  readonly failed?: {
    /** When that load began. */
    readonly agoMs: number;
    /** The number of the failed key's shard. */
    readonly shard: number;
    readonly error: string;
    /** How many keys of the worker's present shards have failed since the last success. */
    readonly keys: number;
    /** How long ago the first of those failed loads began. */
    readonly firstAgoMs: number;
    /** The keys that have failed lately, for whatever cause. */
    readonly recent?: FailedKeysMessage;
    /** The same, for the failures that cannot be a missing document. */
    readonly certain?: FailedKeysMessage;
    /** The same, for the loads that are late, or have not reached their store. */
    readonly unanswered?: FailedKeysMessage;
    /** Whether a caller is known to have suffered from a load since the last success. */
    readonly failsCallers?: boolean;
    /** If `shard` has values to save: the number of a shard that fails like it, and has none. */
    readonly emptyShard?: number;
  };
}

/** The shards that a worker cannot give up yet, because their keys are not saved. */
export interface UnsavedMessage {
  /** The ids of the shards whose saves make progress. Their hand-overs wait. */
  readonly saving: readonly string[];
  /** The ids of the shards whose saves make no progress. Their hand-overs are called off. */
  readonly stuck: readonly string[];
  /** How many keys of the stuck shards are unsaved. `error` is why one of them has failed. */
  readonly stuckKeys: number;
  readonly error?: string;
  /** The key that `error` is about, quoted for people. */
  readonly key?: string;
  /** Whether the worker's release is new, and has not saved any key there yet. */
  readonly isUnproven?: boolean;
  /** The ids of the shards that a stopping worker serves until it has saved others. Their hand-overs wait. */
  readonly later?: readonly string[];
}
