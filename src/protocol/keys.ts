// What a worker that keeps its state in a store says in its heartbeats.

/** The type of some deprecated fields of `KeyLoadsMessage`. */
interface FailedKeysMessage {
  readonly keys: number;
  readonly shards: readonly number[];
}

/** The last success and the latest failures in loading one resource's keys on a worker. Times count back from the heartbeat, ms. */
export interface KeyLoadsMessage {
  /** The resource's key, such as `stream:carts`. */
  readonly resource: string;
  /** The last load that has succeeded. */
  readonly loaded?: {
    /** When it ended. */
    readonly agoMs: number;
    /** How long it took. */
    readonly tookMs: number;
    /** @deprecated The nodes ignore it. */
    readonly meanMs?: number;
    /** @deprecated The nodes ignore it. */
    readonly quickestMs?: number;
  };
  /** @deprecated The nodes ignore it. */
  readonly overdue?: {
    readonly keys: number;
    readonly firstAgoMs: number;
    readonly shard: number;
    readonly needsMs: number;
  };
  /** @deprecated The nodes ignore it. */
  readonly counts?: { readonly shards: number; readonly failed: number; readonly certain: number };
  /** The last load that has failed. */
  readonly failed?: {
    /** When it failed. */
    readonly agoMs: number;
    /** The number of its shard. */
    readonly shard: number;
    readonly error: string;
    /**
     * How many keys have failed, until the first success, and 0 from then on. Nodes of 0.7.0 would otherwise take the
     * bad keys of a sound worker for its own fault.
     */
    readonly keys: number;
    /** How many keys have failed since the last success. Workers before 0.8.0 send that as `keys`. */
    readonly inARow?: number;
    /** Until the first success: the most keys that have failed in a row, also in shards that have left since. */
    readonly mostKeys?: number;
    /** When the first of those failed loads began. */
    readonly firstAgoMs: number;
    /** Whether one of those keys has got a status from 500 on, or its load has taken the whole time limit. */
    readonly failsCallers?: boolean;
    /** @deprecated The nodes ignore it. */
    readonly recent?: FailedKeysMessage;
    /** @deprecated The nodes ignore it. */
    readonly certain?: FailedKeysMessage;
    /** @deprecated The nodes ignore it. */
    readonly unanswered?: FailedKeysMessage;
    /** @deprecated The nodes ignore it. */
    readonly emptyShard?: number;
  };
}

/** How a worker's `check` fares. The message is empty while the check passes. */
export interface StoreCheckMessage {
  /** Why the check has not passed for 5 s. */
  readonly error?: string;
  /** Set if a load has returned a value in that time all the same. */
  readonly hasValues?: true;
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
  /** The ids of the shards that the worker cannot save yet, because it saves others first or its `check` fails. Their hand-overs wait. */
  readonly later?: readonly string[];
}

/** The alarms of a worker that fail or are late. Each `key` is one example, quoted for people and with its resource. */
export interface AlarmsMessage {
  /** The alarms whose last try has failed. */
  readonly failing?: { readonly count: number; readonly key: string; readonly error: string };
  /** The alarm that has been waiting or running for the longest time. */
  readonly late?: { readonly forMs: number; readonly key: string };
}
