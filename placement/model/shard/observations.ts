import type { ReportedCause } from './condition.ts';

/**
 * What only the Raft leader knows about the conditions of shards. Each `[string, number]` pair is a shard
 * key, and how long the shard has been in that condition in ms.
 */
export interface Observations {
  /** Cluster time, ms. */
  readonly nowMs: number;
  /** The owners that have missed a heartbeat, and are not declared down. */
  readonly absent: readonly {
    readonly broker: string;
    readonly presence: 'disconnected' | 'silent';
    readonly forMs: number;
  }[];
  /** What each owner has reported in its last heartbeat. */
  readonly reports: readonly {
    readonly broker: string;
    readonly unserved: readonly {
      readonly cause: ReportedCause;
      readonly error?: string;
      readonly shards: readonly (readonly [string, number])[];
    }[];
    /** Whether the owner has more unserved shards than it could list. */
    readonly isPartial: boolean;
    readonly lastError: string | null;
  }[];
  /** The shards whose rows say that they are not served, the oldest first. */
  readonly waits: readonly (readonly [string, number])[];
  /**
   * How each worker's requests have fared. It is absent if the Raft leader counts no requests, or was asked
   * about a single shard.
   */
  readonly traffic?: readonly WorkerTraffic[];
  /** How each worker's loads of keys have fared, for the resources in which some load has failed. */
  readonly keyLoads?: readonly WorkerKeyLoads[];
  /** The workers that keep shards because they cannot save their keys. */
  readonly stuckSaves?: readonly StuckSaves[];
}

/** The shards of one resource that a worker cannot save. `shard` and `key` are examples, the key in quotes. */
export interface StuckSaves {
  readonly broker: string;
  readonly shards: number;
  readonly shard: string;
  readonly keys: number;
  readonly key?: string | undefined;
  readonly error: string;
  /** Whether the worker's release is new, and has not saved any key there yet. */
  readonly isUnproven?: boolean | undefined;
}

/** How the loads of one resource's keys fare on a running worker. Times are cluster time, ms. */
export interface WorkerKeyLoads {
  readonly broker: string;
  readonly resource: string;
  /**
   * When the worker's latest successful loads ended, the oldest first. The list is empty if the worker has
   * never loaded a key, or if it has only had overdue values and its peers do better.
   */
  readonly loadedAtMs: readonly number[];
  /** How long the last successful load took, ms. */
  readonly tookMs: number;
  /** The mean time of the recent loads, each weighted by its time, ms. For a worker of 0.6.0, it is an estimate. */
  readonly meanMs?: number;
  /** The time of the quickest load, as long as every value has come after the time limit, ms. */
  readonly quickestMs?: number;
  /**
   * How many keys have got their values only after the time limit, since a value last came in time; when the first of
   * their loads began, and the number of its shard; and how long the store needs for a load at least.
   */
  readonly overdue?: {
    readonly keys: number;
    readonly firstAtMs: number;
    readonly shard: number;
    readonly needsMs: number;
  };
  /** Whether `failed` describes those keys, because the worker's peers would load them sooner. */
  readonly isOnlySlow?: true;
  /** The numbers of the shards that the worker gives away, or has given away, as a test. */
  readonly testedShards?: readonly number[];
  /**
   * How many shards the worker owns, how many keys have failed since it started, and how many of those were certain.
   * A key that keeps failing counts once in 5 s. Workers of 0.6.0 do not say.
   */
  readonly counts?: { readonly shards: number; readonly failed: number; readonly certain: number };
  /** The last load that has failed, or is late. */
  readonly failed?: {
    /** When that load began. */
    readonly atMs: number;
    /** The number of the shard that the failed key belongs to. */
    readonly shard: number;
    readonly error: string;
    /**
     * How many keys have failed since the last success. `firstAtMs` is when the first of those loads began.
     */
    readonly keys: number;
    readonly firstAtMs: number;
    /** The keys that have failed lately, whatever has succeeded between them. Workers of 0.6.0 do not say. */
    readonly recent?: { readonly keys: number; readonly shards: readonly number[] };
    /** The same, for the failures that cannot be a missing document. */
    readonly certain?: { readonly keys: number; readonly shards: readonly number[] };
    /** The same, for the loads that are late, or have not reached their store. */
    readonly unanswered?: { readonly keys: number; readonly shards: readonly number[] };
    /** Whether a caller is known to have suffered since the last success. Workers of 0.6.0 do not say. */
    readonly failsCallers?: boolean;
    /** If `shard` has values to save: the number of a shard that fails like it, and has none. */
    readonly emptyShard?: number;
  };
}

/** How the last requests of a running worker have fared. */
export interface WorkerTraffic {
  readonly broker: string;
  readonly requests: number;
  readonly failed: number;
  /** Whether other workers pass requests to this worker, and none of those requests arrives. */
  readonly isUnreachable: boolean;
}
