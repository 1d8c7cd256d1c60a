// What a worker that keeps its state by key says in its heartbeats.

/** How the loads of one resource's keys fare on a worker. Times count back from the heartbeat, ms. */
export interface KeyLoadsMessage {
  /** Such as `stream:carts`. */
  readonly resource: string;
  /** The last load that has succeeded: when it ended, and how long it took. */
  readonly loaded?: { readonly agoMs: number; readonly tookMs: number };
  /** The last load that has failed, or is overdue. */
  readonly failed?: {
    /** When that load began. */
    readonly agoMs: number;
    /** The number of its shard. */
    readonly shard: number;
    readonly error: string;
    /** How many keys of the worker's present shards have failed since the last success. */
    readonly keys: number;
    /** When the first of their loads began. */
    readonly firstAgoMs: number;
  };
}

/** The shards that a worker cannot give up yet, because their keys are not saved. */
export interface UnsavedMessage {
  /** The ids of the shards whose saves make progress. Their hand-overs wait. */
  readonly saving: readonly string[];
  /** The ids of the shards whose saves do not. Their hand-overs are called off. */
  readonly stuck: readonly string[];
  /** How many keys of the stuck shards are not saved, and why one of them is not. */
  readonly stuckKeys: number;
  readonly error?: string;
}
