/**
 * The host that a fault hits: a member or broker by name, or whichever member leads (or follows) at that
 * moment.
 */
export type HostSelector = string;
export const ANY_LEADER = 'leader';
export const ANY_FOLLOWER = 'follower';

export const FAULTS_END_MS = 48_000;
/** The registers. Each is a label of its own resource. */
export const KEYS = ['k1', 'k2', 'k3', 'k4', 'k5'] as const;
/** These resources have `exclusive: false`, unless the cluster's version was slow to rise. */
export const NON_EXCLUSIVE: readonly string[] = ['k4', 'k5'];

/** Whether a shard may have two leaders for a while, and a read of it may be stale. */
export function isNonExclusive(shard: string): boolean {
  return NON_EXCLUSIVE.some((name) => shard.startsWith(`stream:${name}/`));
}

/** The number of shards of each register's resource. */
export const SHARDS = 4;
/**
 * The first names of the resources that are renamed. They do not serve as registers, because a rename changes
 * the revision.
 */
export const RENAMED = ['r1', 'r2'] as const;
/** The resource of the workers, in a run that has some. */
export const SERVICE = 'jobs';
/** The workers' second resource, which is not exclusive. */
export const CACHE = 'sessions';

/** One operation of a client. It starts `thinkMs` after the client's last operation ended. */
export interface SimOperation {
  readonly client: string;
  readonly type: 'read' | 'write' | 'cas';
  readonly key: string;
  /** The value to write, unique in the plan. */
  readonly value: string;
  readonly thinkMs: number;
  /** The member to ask first. Retries use the others. */
  readonly first: string;
}

/** One operation of a client of the brokers. */
export interface SimRecordOperation {
  readonly client: string;
  readonly type: 'append' | 'read';
  readonly shard: string;
  /** The record, unique in the plan. */
  readonly value: string;
  readonly thinkMs: number;
}

export interface SimSettings {
  readonly electionTimeoutMs: number;
  readonly heartbeatMs: number;
  /** Limits of consensus. Small ones split its work into many steps. */
  readonly limits: {
    readonly snapshotEveryEntries: number;
    readonly snapshotChunkBytes: number;
    readonly trailingEntries: number;
    readonly maxAppendEntries: number;
    readonly maxInflightMessages: number;
    readonly maxWriteEntries: number;
    readonly maxApplyEntries: number;
    readonly maxPendingProposals: number;
  };
  /** The range of the delay of every link. */
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  readonly syncMaxMs: number;
  /** By member: how much faster its clock runs. */
  readonly driftPart: Readonly<Record<string, number>>;
  readonly wallOffsetMs: Readonly<Record<string, number>>;
}

/** All input of a run apart from the actions of its faults. */
export interface Scenario {
  readonly seed: number;
  readonly members: readonly string[];
  /** The one of `members` that does not found the group, but waits to be added. */
  readonly newcomer: string | null;
  /** The ids of the brokers. The list is empty if consensus runs alone. */
  readonly brokers: readonly string[];
  /** The cap on copies of every broker. `null`: no cap. */
  readonly maxShards: number | null;
  /** The replication factor of every resource. */
  readonly replicationFactor: number;
  readonly settings: SimSettings;
  /** The kinds of fault in this plan, for output. */
  readonly faults: readonly string[];
  readonly operations: readonly SimOperation[];
  readonly records: readonly SimRecordOperation[];
  /** When the faults end, in ms. Until then anything may fail. */
  readonly faultsEndMs: number;
  /**
   * The members that are healed when the faults end. `outsiders` says what happens to the others: they are
   * healed too, down, cut off, or can only send.
   */
  readonly core: readonly string[];
  readonly outsiders: 'healed' | 'killed' | 'cut' | 'deaf';
}

/** The `minInSync` of all resources in a run with these kinds of fault. */
export function minInSyncOf({ faults }: { readonly faults: readonly string[] }): number {
  return faults.includes('belowMinInSync') ? 2 : 1;
}
