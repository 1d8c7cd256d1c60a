import type { CrashPoint } from './taps.ts';

/**
 * The host that a fault hits: a member or broker by name, or whichever member leads (or follows) at that
 * moment.
 */
export type Target = string;
export const ANY_LEADER = 'leader';
export const ANY_FOLLOWER = 'follower';

/** Faults between hosts, or of all hosts. `forMs`: how long the fault lasts. */
export type ClusterAction = { readonly atMs: number } & (
  | { readonly type: 'cut'; readonly pairs: readonly (readonly [string, string])[]; readonly forMs: number }
  | {
      readonly type: 'isolate';
      readonly target: Target;
      readonly way: 'both' | 'in' | 'out';
      readonly forMs: number;
    }
  | {
      readonly type: 'slowLink';
      readonly from: string;
      readonly to: string;
      readonly delayMaxMs: number;
      readonly bytesPerMs: number;
      readonly forMs: number;
    }
  | { readonly type: 'breakLinks'; readonly target: Target }
  | {
      readonly type: 'lossyLinks';
      readonly lossPart: number;
      readonly duplicatePart: number;
      readonly reorderPart: number;
      /** The largest extra delay of a reordered or doubled frame. */
      readonly lateMs: number;
      readonly resetPart: number;
      readonly forMs: number;
    }
  | { readonly type: 'blackout'; readonly powerCut: boolean; readonly downMs: number }
  | { readonly type: 'transfer'; readonly to: string }
  /** The leader is cut off just as many writes reach it. Its uncommitted entries must be replaced later. */
  | { readonly type: 'strand'; readonly writes: number; readonly forMs: number }
  /** The leader hands over while messages to it are delayed, so it learns late that another member leads. */
  | { readonly type: 'lateNews'; readonly delayMs: number; readonly forMs: number }
  /**
   * The Raft leader is cut off from the other members together with these brokers. Clients reach both sides.
   */
  | { readonly type: 'island'; readonly brokers: readonly string[]; readonly forMs: number }
  /** An operator drains a broker, and ends the drain later. */
  | { readonly type: 'drain'; readonly broker: string; readonly forMs: number }
);

/** Faults of one member or broker, and requests to it. */
export type MemberAction = { readonly atMs: number; readonly target: Target } & (
  | { readonly type: 'kill'; readonly powerCut: boolean; readonly downMs: number }
  | {
      readonly type: 'crashAt';
      readonly point: CrashPoint;
      /** How often the process passes the point before it is killed. */
      readonly skip: number;
      readonly powerCut: boolean;
      readonly downMs: number;
    }
  | { readonly type: 'stall'; readonly timersFirst: boolean; readonly forMs: number }
  | { readonly type: 'slowDisk'; readonly syncMaxMs: number; readonly forMs: number }
  | { readonly type: 'failDisk'; readonly full: boolean; readonly downMs: number }
  | { readonly type: 'jumpWall'; readonly byMs: number }
  | { readonly type: 'snapshot' }
  /** Many writes at once, whose answers are ignored. */
  | { readonly type: 'burst'; readonly writes: number }
  /** A node loses its disk, unless another one has not been replaced yet. An operator replaces it. */
  | { readonly type: 'loseMember'; readonly downMs: number }
  /** A broker loses its disk, if every shard that it has in sync is in sync elsewhere too. */
  | { readonly type: 'wipe'; readonly downMs: number }
  /**
   * One stored bit flips while the process is down. Hits at most one member in a plan, and none of the core.
   */
  | { readonly type: 'flipBit'; readonly downMs: number }
);

/** Faults of one broker. */
export type BrokerAction = { readonly atMs: number; readonly target: Target } &
  /** A broker's disk is copied while it is down and restored later, under the condition of `wipe`. */
  (
    | {
        readonly type: 'restore';
        readonly afterMs: number;
        readonly powerCut: boolean;
        readonly downMs: number;
      }
    /** Two copies of a broker's disk run in turns, under the condition of `wipe`. */
    | { readonly type: 'clones'; readonly turns: number; readonly turnMs: number; readonly downMs: number }
    /** A broker is killed and its newest writes are gone when it restarts, under the condition of `wipe`. */
    | { readonly type: 'loseTail'; readonly writes: number; readonly downMs: number }
    /** The broker's disk reads slowly, and the process is stopped during reads. */
    | {
        readonly type: 'slowReads';
        readonly readMaxMs: number;
        readonly stallMs: number;
        readonly forMs: number;
      }
    /** The broker registers and sends only heartbeats. Then it recovers or is killed. */
    | { readonly type: 'mute'; readonly forMs: number; readonly kill: boolean }
    /** The answers to the broker's next reports are lost. */
    | { readonly type: 'loseAnswers'; readonly reports: number; readonly deafMs: number }
    /** Other brokers cannot reach its listener for copies, as with a wrong address or a firewall. */
    | { readonly type: 'refuseCopies'; readonly forMs: number }
    /** The nodes' answers arrive later and later, then the broker is cut off from them. */
    | { readonly type: 'lateAnswers'; readonly delayMs: number; readonly forMs: number }
    /** All other brokers are killed until they are declared down, and return together. */
    | { readonly type: 'otherBrokersReturn'; readonly downMs: number }
    /**
     * The broker is heard once more after it should be declared down, while a slow quorum still writes that.
     */
    | { readonly type: 'heardLate'; readonly silentMs: number; readonly forMs: number }
    /**
     * The broker is silent until it should be declared down, and is heard again while the leader's queue is
     * full.
     */
    | { readonly type: 'overload'; readonly silentMs: number }
    /** The broker restarts and never reaches `other` again. */
    | { readonly type: 'neverReached'; readonly other: string; readonly forMs: number }
    /**
     * The broker is the only one in sync. The outcome of its reports that add the returning brokers is
     * unknown.
     */
    | { readonly type: 'doubtfulReports'; readonly downMs: number; readonly lost: boolean }
    /** The broker is drained, and a hand-over that may never finish is hit at its critical moment. */
    | { readonly type: 'inHandOver'; readonly hit: 'kill' | 'mute'; readonly forMs: number }
    /** It ends every `everyMs`, before it can confirm or report anything. `isClean`: only the first end is a kill. */
    | {
        readonly type: 'restartLoop';
        readonly everyMs: number;
        readonly isClean: boolean;
        readonly forMs: number;
      }
    /** A controlled shutdown, and a restart. */
    | {
        readonly type: 'shutDown';
        readonly timeoutMs: number;
        readonly isDeaf: boolean;
        readonly downMs: number;
      }
    /** An operator evicts the broker, and readmits it later. */
    | { readonly type: 'evict'; readonly force: boolean; readonly isDeaf: boolean; readonly forMs: number }
    /** The broker restarts during a drain and loses the nodes in the middle of its first snapshot. */
    | { readonly type: 'halfSnapshot'; readonly cutMs: number; readonly forMs: number }
    /**
     * The broker copies very slowly to `other`, and an operator makes `other` the leader of a shard that it
     * has no copy of.
     */
    | {
        readonly type: 'thinLink';
        readonly other: string;
        readonly bytesPerMs: number;
        readonly forMs: number;
      }
  );

/** What an operator does. */
export type OperatorAction = { readonly atMs: number } &
  /** Exports the cluster and imports it over itself, with all times in the file shifted by `byMs`. */
  (
    | { readonly type: 'reimport'; readonly byMs: number }
    /** Renames a resource, or swaps two names. With `creates`, a new resource takes the old name. */
    | { readonly type: 'rename'; readonly name: string; readonly other: string; readonly creates: boolean }
    /** Puts a broker in a mode, which ends by its time. */
    | {
        readonly type: 'mode';
        readonly broker: string;
        readonly mode: 'maintenance' | 'cordon';
        readonly forMs: number;
      }
    /** Overrides the weight of a broker until everything is healed. */
    | { readonly type: 'weigh'; readonly broker: string; readonly weight: number }
    | {
        readonly type: 'pauseMoves';
        readonly scope: 'broker' | 'resource';
        readonly name: string;
        readonly forMs: number;
      }
    /** Cancels all moves in flight. */
    | { readonly type: 'cancelMoves' }
    /** Hands a shard to another leader. */
    | { readonly type: 'handOver'; readonly shard: string; readonly to: string }
    /** Changes the placement policy, and restores the defaults later. */
    | { readonly type: 'policy'; readonly changes: Readonly<Record<string, number>>; readonly forMs: number }
  );

/** Faults of the group, or of the links between its members, that last for many elections. */
export type TopologyAction = { readonly atMs: number; readonly forMs: number } & (
  | {
      /** The center reaches every member. The sides do not reach each other. */
      readonly type: 'center';
      readonly center: string;
      readonly sides: readonly (readonly string[])[];
      /** Kills the leader as the links are cut, so that the logs of the others are equal. */
      readonly killsLeader: boolean;
      /** Of every link. 0: the delay of the settings. */
      readonly delayMs: number;
    }
  | {
      /** A minority is down, and the sockets of the leader break again and again. */
      readonly type: 'flap';
      /** Whether the leader also refuses connections from the others. Otherwise they keep following it. */
      readonly bothWays: boolean;
      readonly breakMs: number;
      readonly everyMs: number;
    }
  /**
   * A follower is cut off until the log no longer has its next entries. Then each large frame to it takes
   * `frameMs`.
   */
  | { readonly type: 'trickle'; readonly cutMs: number; readonly frameMs: number }
  /** The same, but nobody asks for a snapshot, so the leader may still have the entries. */
  | { readonly type: 'trickleEntries'; readonly cutMs: number; readonly frameMs: number }
  /** A follower that is behind has a slow disk, and one leader after another offers it a newer snapshot. */
  | { readonly type: 'raceSnapshots'; readonly cutMs: number; readonly everyMs: number }
  /** An operator adds, promotes, demotes and removes members, one or several at once. */
  | { readonly type: 'changeMembers'; readonly everyMs: number }
  /** An operator tries to promote a learner that is down. */
  | { readonly type: 'silenceLearner' }
  /** A follower that is behind takes its own snapshot on a busy machine while the leader sends it one. */
  | { readonly type: 'crossSnapshots'; readonly turnMs: number }
  /**
   * A follower that the log has left behind gets a snapshot over a slow link. Each hit comes `everyMs` after the one
   * before.
   */
  | {
      readonly type: 'interruptSnapshot';
      readonly cutMs: number;
      readonly everyMs: number;
      readonly hits: readonly SnapshotHit[];
    }
);

/** Faults of the members' disks. They come one at a time and without other faults. */
export type DiskAction = { readonly atMs: number; readonly forMs: number } & (
  | { /** Each sync of the leader takes `syncMs`. */ readonly type: 'hangingDisk'; readonly syncMs: number }
  /** These members have less free space than their reserve. */
  | { readonly type: 'nearlyFullDisks'; readonly members: readonly string[] }
  /** Every write of every member fails. */
  | { readonly type: 'fullDisks' }
  /** A member restarts on a copy of its disk that was made before its last start. */
  | { readonly type: 'oldDisk'; readonly target: Target }
);

/**
 * What interrupts a snapshot: connections break, an end of the transfer is killed, another member leads, or chunks have
 * a wrong bit.
 */
export type SnapshotHit = 'break' | 'killFollower' | 'killLeader' | 'handOver' | 'lie';

/** One fault at one time. */
export type SimAction =
  ClusterAction | MemberAction | BrokerAction | OperatorAction | TopologyAction | DiskAction;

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

/** All input of a run. With the same code, the same plan gives the same steps. */
export interface SimPlan {
  readonly seed: number;
  readonly members: readonly string[];
  /** The one of `members` that does not found the group, but waits to be added. */
  readonly newcomer: string | null;
  /** Empty if consensus runs alone. */
  readonly brokers: readonly string[];
  /** The cap on copies of every broker. `null`: no cap. */
  readonly maxShards: number | null;
  /** Of every resource. */
  readonly replicationFactor: number;
  readonly settings: SimSettings;
  /** The kinds of fault in this plan, for output. */
  readonly faults: readonly string[];
  readonly actions: readonly SimAction[];
  readonly operations: readonly SimOperation[];
  readonly records: readonly SimRecordOperation[];
  /** Until then anything may fail. */
  readonly faultsEndMs: number;
  /** Members that are healed from then on. The others are healed too, down, cut off, or can only send. */
  readonly core: readonly string[];
  readonly outsiders: 'healed' | 'killed' | 'cut' | 'deaf';
}
