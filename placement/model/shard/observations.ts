import type { ReportedCause } from './condition.ts';

/** What only the Raft leader knows about the conditions of shards. Each pair is a shard, and for how many ms. */
export interface Observations {
  /** Cluster time, ms. */
  readonly nowMs: number;
  /** The owners that have missed a heartbeat, and are not declared down. */
  readonly absent: readonly {
    readonly broker: string;
    readonly presence: 'disconnected' | 'silent';
    readonly forMs: number;
  }[];
  /** What owners have said in their last heartbeat. */
  readonly reports: readonly {
    readonly broker: string;
    readonly unserved: readonly {
      readonly cause: ReportedCause;
      readonly error?: string;
      readonly shards: readonly (readonly [string, number])[];
    }[];
    /** It has more such shards. */
    readonly isPartial: boolean;
    readonly lastError: string | null;
  }[];
  /** The shards whose rows say that they are not served, the oldest first. */
  readonly waits: readonly (readonly [string, number])[];
  /** Absent if the Raft leader counts no requests, or was asked about one shard. */
  readonly traffic?: readonly WorkerTraffic[];
  /** Of the resources in which some load has failed. */
  readonly keyLoads?: readonly WorkerLoads[];
  /** The workers that keep shards because they cannot save their keys. `shard` is one of those. */
  readonly stuckSaves?: readonly {
    readonly broker: string;
    readonly shards: number;
    readonly shard: string;
    readonly keys: number;
    readonly error: string;
  }[];
}

/** How the loads of one resource's keys fare on a running worker. Times are cluster time, ms. */
export interface WorkerLoads {
  readonly broker: string;
  readonly resource: string;
  /** When its latest successful loads ended, the oldest first. Empty if it has never loaded a key. */
  readonly loadedAtMs: readonly number[];
  /** How long the last of them took. */
  readonly tookMs: number;
  /** The last load that has failed, or is overdue. */
  readonly failed?: {
    /** When that load began. */
    readonly atMs: number;
    /** The number of its shard. */
    readonly shard: number;
    readonly error: string;
    /** How many keys have failed since the last success, and when the first of their loads began. */
    readonly keys: number;
    readonly firstAtMs: number;
  };
}

/** How the last requests of a running worker have fared. */
export interface WorkerTraffic {
  readonly broker: string;
  readonly requests: number;
  readonly failed: number;
  /** Its peers pass requests to it, and none arrives. */
  readonly isUnreachable: boolean;
}
