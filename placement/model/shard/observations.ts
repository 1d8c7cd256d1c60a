import type { ReportedCause } from './condition.ts';
import type { CopyState } from './copy-facts.ts';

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
  /** Each broker that its partners fail to reach, with those partners. It is absent if there is none. */
  readonly notReached?: readonly (readonly [broker: string, by: readonly string[]])[];
  /** The copies that load or copy, by the word of their brokers. It is absent if there are none. */
  readonly copies?: readonly ObservedCopy[];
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

/** A copy in the state that its broker has last reported. */
export interface ObservedCopy {
  readonly shard: string;
  readonly broker: string;
  readonly state: CopyState;
  readonly done?: number;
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
  /** When the last successful load ended, if one has. The protocol sends it as a list. */
  readonly loadedAtMs: readonly number[];
  /** Present if the worker has a `check`. */
  readonly check?: {
    /** Why the check has not passed for 5 s. */
    readonly error?: string;
    /** Set if a load has returned a value in that time all the same. */
    readonly hasValues?: true;
  };
  /** The last load that has failed. */
  readonly failed?: {
    /** When it failed. */
    readonly atMs: number;
    /** The number of its shard. */
    readonly shard: number;
    readonly error: string;
    /** How many keys of the worker's present shards have failed since the last success. */
    readonly keys: number;
    /** The highest that `keys` has been, until the first success. */
    readonly mostKeys?: number;
    /** When the first of those loads began. */
    readonly firstAtMs: number;
    /** Whether a caller is known to have suffered since the last success. */
    readonly failsCallers?: boolean;
  };
}

/** How the last requests of a running worker have fared. */
export interface WorkerTraffic {
  readonly broker: string;
  readonly requests: number;
  readonly failed: number;
  /** How long its requests and calls of the last half minute have typically taken. */
  readonly time?: { readonly count: number; readonly typicalMs: number };
  /** Whether other workers pass requests to this worker, and none of those requests arrives. */
  readonly isUnreachable: boolean;
  /** Set if other workers have tried to pass requests to this worker, and none has ever arrived. */
  readonly wasNeverReached?: true;
}
