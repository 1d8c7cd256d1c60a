// Which cluster version enables which feature. No other file compares a cluster version with a number, and
// the table in the manual is generated from this file.

/**
 * The version of a cluster whose log has never raised the version. A member that states no range of versions
 * supports only this version.
 */
export const FIRST_CLUSTER_VERSION = 1;

/** The first release that supports each cluster version. */
export const FIRST_RELEASES = {
  1: '0.1.0',
  2: '0.2.0',
  3: '0.2.0',
  4: '0.3.0',
  5: '0.4.0',
  6: '0.5.0',
  7: '0.8.0',
  8: '0.10.0',
  9: '0.11.0',
  10: '0.12.0',
  11: '0.13.0',
} as const;

/**
 * The lowest version at which this release runs a cluster. Data of a lower version opens, and the first Raft
 * leader raises it before it does anything else. So only code that reads stored data asks for a feature up to
 * the floor.
 */
export const FLOOR_CLUSTER_VERSION = 10;

export const NEWEST_CLUSTER_VERSION = Math.max(...Object.keys(FIRST_RELEASES).map(Number));

interface FeatureRow {
  readonly since: keyof typeof FIRST_RELEASES;
  /** What members of earlier versions could not read, or would decide differently. */
  readonly changes: string;
}

/**
 * The features that depend on the cluster version. Never change a row once it is released, because stored log
 * entries were applied under that row.
 */
export const FEATURES = {
  storedVersion: {
    since: 2,
    changes: 'the entry that raises the version; snapshot format 4, whose header has `clusterVersion`',
  },
  restore: {
    since: 2,
    changes:
      "the entries that adopt a copy, take a broker's inventory and resume shards, with their events; the last restore in a snapshot's header",
  },
  workers: {
    since: 2,
    changes: 'the labels that make a broker a worker, and that reserve a resource for workers',
  },
  measures: {
    since: 3,
    changes:
      '`load` and `sizeBytes` of assignments and the entry that writes them; `loadTolerance`; the reason `load` and the event `load_changed`',
  },
  batches: {
    since: 4,
    changes: 'an entry that carries the commands of many brokers',
  },
  evidence: {
    since: 4,
    changes:
      "`resumed` of an assignment, `namedAt` and `abandoned` of a resource, `kept` of a broker, and `revision` of the last restore. A restored cluster judges a broker's inventory by them, and does not wait for workers",
  },
  prices: {
    since: 4,
    changes:
      '`sizeTolerance`, `copyBudget` and `copyBudgetBytes` of the policy; `price`, `gain`, `deferred` and `minimumLeaderMovesForCopies` of a layout; the event `size_changed`',
  },
  nonExclusive: {
    since: 4,
    changes: '`exclusive` of a resource',
  },
  failingWorkers: {
    since: 4,
    changes:
      "`failed` of an assignment, and `earlierHeardAtMs` of a broker. A worker's damping follows from the crash of its predecessor, which the registration names",
  },
  ownPace: {
    since: 4,
    changes:
      '`ephemeralSettleMs` and `ephemeralMovesPerBroker` of the policy, and `settleMs` and `movesPerBroker` of a resource',
  },
  clockEpochs: {
    since: 5,
    changes: 'a new epoch is at least 200 times the wall time of its entry, in ms',
  },
  strandedStores: {
    since: 5,
    changes:
      "`stranded` of a snapshot's `origin`, the entries that add to it and dismiss from it, and the events `broker_refused` and `records_dismissed`",
  },
  finalExclusivity: {
    since: 5,
    changes:
      'a protected resource refuses to give up exclusive owners; `exclusive` of the resources in an inventory',
  },
  revivals: {
    since: 5,
    changes: 'the entry that declares a broker gone may also declare a worker `live` again',
  },
  longLeases: {
    since: 5,
    changes: "`longLeasesUntilMs` of a snapshot's header, and the entry that raises it",
  },
  containment: {
    since: 5,
    changes:
      '`parked` of an assignment, and `untried` and `redeployed` of a worker, with their entries and events. The Raft leader, and not the report of a failing shard, decides which worker is damped',
  },
  numberedSnapshots: {
    since: 6,
    changes: "a snapshot's format is the cluster version",
  },
  epochControl: {
    since: 6,
    changes:
      "`countsEpochs` of a snapshot's `origin`, which a rise from versions 2 to 4 sets; the entries that widen and raise epochs, and the event `epochs_raised`",
  },
  confirmedTime: {
    since: 6,
    changes: '`keepsExpired` of the entry that creates a token',
  },
  replacedStores: {
    since: 6,
    changes: 'the entry that adds the kept copies of a replaced process to `stranded`',
  },
  balancedTotals: {
    since: 6,
    changes:
      '`balanceTotals` of the policy, which the rise of a cluster with zones and shards sets to `false`',
  },
  backOff: {
    since: 6,
    changes: '`forMs` of the entry that judges a worker',
  },
  quickFailovers: {
    since: 6,
    changes:
      '`leaseOver` of a broker, and of the entry that declares it down; the entry that notes a stall; the events `owner_died` and `lease_lost`',
  },
  quickRestarts: {
    since: 7,
    changes: 'a broker that returns with its store leaves the assignments unchanged that it follows in sync',
  },
  unreachableBrokers: {
    since: 8,
    changes: '`unreachable` of a broker, and of the entry that sets its condition',
  },
  recordedLeases: {
    since: 8,
    changes: "`longestLeaseMs` of a snapshot's header, and the entry that sets it",
  },
  comparedLeaders: {
    since: 9,
    changes:
      'a copy whose broker goes down stays in sync until the leader has confirmed, and an operator may adopt the copy of a leader that waits for such copies',
  },
  confirmedReads: {
    since: 9,
    changes:
      'a failover between brokers that confirm their reads does not wait for the lease, and every member passes `leasedForMs` on to the new leader',
  },
  nextMinInSync: {
    since: 9,
    changes: '`nextMinInSync` of a resource, which an entry that raises its replication factor sets',
  },
  dampedLinks: {
    since: 9,
    changes: 'the entry that ends `unreachable` of a broker counts as a down, and may damp the broker',
  },
  copyAddresses: {
    since: 9,
    changes: '`copyAddresses` of an assignment, and the entry that writes them',
  },
  drainEnds: {
    since: 9,
    changes: 'the event `drain_finished`',
  },
  unrecordedDefault: {
    since: 9,
    changes: 'storing the default of `dampAfterDowns` causes no event `policy_changed`',
  },
  failedCopies: {
    since: 9,
    changes: '`failedCopies` of an assignment, and the entry that marks and clears them',
  },
  lapsedCopies: {
    since: 10,
    changes:
      '`lapsed` and `eligible` of an assignment, `lapsed` of a report, `keepsLog` of a failed copy, and `opened` beside the address of a copy. An eligible copy may be promoted, and a change of `minInSync` raises the generations',
  },
  plainMinimums: {
    since: 10,
    changes: 'an entry that alters a resource removes its `nextMinInSync`, and never sets it',
  },
  fixedShards: {
    since: 10,
    changes:
      'a resource gets no more shards if a broker with the label `evenkeel/fixed-shards` may have its copies',
  },
  leasedResources: {
    since: 10,
    changes: 'no entry deletes a resource while one of its workers may have a lease',
  },
  layoutAfterPromotion: {
    since: 10,
    changes: 'every promotion asks for a new layout, whatever its rule',
  },
  lostLogs: {
    since: 11,
    changes:
      'a failed copy that may have lost its log leaves the in-sync set when its mark is cleared, if another copy is complete',
  },
  waitingMoves: {
    since: 11,
    changes:
      '`awaitsWork` of a move, and the step `wait`. A planned move waits for the running work of its worker',
  },
  makingWay: {
    since: 11,
    changes: 'the message with which a Raft leader that can commit nothing lets the others replace it',
  },
  idPrefixes: {
    since: 11,
    changes: "a token whose role names a prefix of workers' ids",
  },
  laterCancellations: {
    since: 11,
    changes:
      '`laterCancellations` of a layout, which then ends only the cancellations that it has seen. A repeated cancellation counts as a new one',
  },
} as const satisfies Record<string, FeatureRow>;

export type Feature = keyof typeof FEATURES;

/**
 * Anything that states a cluster version, such as the state or a snapshot. An object without a version, such
 * as a cluster file, counts as having the newest version.
 */
export interface Versioned {
  readonly clusterVersion?: number | undefined;
}

/** Returns the cluster version that brings the feature, for the `since` of a field or command. */
export function versionOf<F extends Feature>(feature: F): (typeof FEATURES)[F]['since'] {
  return FEATURES[feature].since;
}

/** Whether every member of the cluster knows the feature. */
export function hasFeature(cluster: Versioned, feature: Feature): boolean {
  return hasReached(cluster, versionOf(feature));
}

/**
 * Whether the cluster has at least the given version. Use it for a version that comes from data, such as the
 * version that a command needs. For a known feature, use `hasFeature`.
 */
export function hasReached({ clusterVersion = NEWEST_CLUSTER_VERSION }: Versioned, version: number): boolean {
  return clusterVersion >= version;
}

/** Whether the cluster has reached the floor, below which it serves nobody. */
export function hasReachedFloor(cluster: Versioned): boolean {
  return hasReached(cluster, FLOOR_CLUSTER_VERSION);
}
