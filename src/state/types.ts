import {
  aimFields,
  assignmentFields,
  brokerFields,
  REASONS,
  registrationFields,
  resourceFields,
  DECISION_STEPS,
  versionOf,
  type FieldTable,
  type Cause,
  type LayoutHeader,
  type PendingEvent,
  type Policy,
  type RowOf,
  type Stop,
} from '../../placement/model/index.ts';
import type { ErrorCode } from '../errors.ts';
import type { HistoryView } from './tables/history.ts';
import type { HistoryRow } from './tables/history-row.ts';
import type { ShardRows } from './tables/shard-map.ts';
import type { TokenRow } from './tables/tokens.ts';

const revision = { type: 'counter', meaning: 'log index of its last change' } as const;
const { addresses, labels, storeId, starts } = registrationFields;
// `labels` is taken out here, and added again after `addresses` as a required field. The order of fields is
// part of the state hash.
const { labels: _optional, ...plannerFields } = brokerFields;

/** The copies that a broker keeps aside, because their shards may lack acknowledged records that they have. */
export const keptFields = {
  copies: { type: 'counter' },
  records: { type: 'counter' },
  shards: { type: 'list', of: { type: 'text' }, meaning: 'the ids of the first few' },
  unlisted: {
    type: 'boolean',
    optional: true,
    meaning: 'its storage does not say whether it still has them',
  },
} as const satisfies FieldTable;

export interface KeptCopies extends RowOf<typeof keptFields> {}

/**
 * The fields of a broker's row in the replicated state: the planner's fields, and those that only clients and
 * registrations need. `storeId` and `starts` come from the last registration. Both are `null` if that registration
 * came from an older copy of the store.
 */
export const brokerRowFields = {
  ...plannerFields,
  addresses,
  labels,
  storeId,
  starts,
  imported: {
    type: 'boolean',
    meaning:
      'it came with an import and has not registered since: its first registration keeps what the file gave it',
  },
  kept: { type: 'record', of: keptFields, optional: true, meaning: 'the copies that it keeps aside' },
  earlierHeardAtMs: {
    type: 'counter',
    optional: true,
    meaning:
      'when an earlier process that may still have a lease was last heard; 0: there is none. Absent: at the registration',
  },
  leaseOver: {
    type: 'boolean',
    optional: true,
    since: versionOf('quickFailovers'),
    meaning: 'it is down, and its own lease is known to be over',
  },
  revision,
} as const satisfies FieldTable;

export interface BrokerRow extends RowOf<typeof brokerRowFields> {}

export const resourceRowFields = {
  ...resourceFields,
  createdRevision: {
    type: 'counter',
    meaning: 'log index of the entry that created it, plus `origin.createdFloor`',
  },
  namedAt: {
    type: 'counter',
    optional: true,
    meaning:
      'after a restore: the latest revision of an earlier cluster at which it is known to have had its name',
  },
  abandoned: {
    type: 'boolean',
    optional: true,
    meaning: 'a shard of it was abandoned, so a shard that is placed may have older records somewhere',
  },
  revision,
} as const satisfies FieldTable;

export interface ResourceRow extends RowOf<typeof resourceRowFields> {}

/** A broker of an import. A rebuild from an export also names the store whose copies the rows describe. */
export const importedBrokerFields = {
  ...brokerFields,
  storeId: { type: 'text', optional: true, meaning: 'in a rebuild from an export: the id of its store' },
  starts: {
    type: 'counter',
    optional: true,
    meaning: 'in a rebuild from an export: the count of starts in its store',
  },
} as const satisfies FieldTable;

export interface ImportedBroker extends RowOf<typeof importedBrokerFields> {}

export const importedResourceFields = {
  ...resourceFields,
  createdRevision: {
    type: 'counter',
    optional: true,
    meaning: 'in a rebuild from an export: the `resourceRevision` under which brokers have its records',
  },
} as const satisfies FieldTable;

export interface ImportedResource extends RowOf<typeof importedResourceFields> {}

/** The last restore of the cluster, from a backup or from one node. */
const restoreFields = {
  lineage: {
    type: 'counter',
    meaning: 'the lineage of the cluster that it replaced',
  },
  knownUpTo: {
    type: 'counter',
    meaning: 'the backup knew every resource up to this `createdRevision`; 0 if it knew no disk',
  },
  floor: {
    type: 'counter',
    meaning: 'the counters of the old cluster are below this, and the new ones begin here',
  },
  revision: { type: 'counter', optional: true, meaning: 'the revision of the backup' },
  atMs: { type: 'counter', meaning: 'cluster time' },
  lost: { type: 'list', of: { type: 'id' }, meaning: 'the brokers that have returned without their records' },
} as const satisfies FieldTable;

export interface Restore extends RowOf<typeof restoreFields> {}

/** Why the cluster does not continue the history of a broker's store. */
export const refusalFields = {
  reason: { type: 'oneOf', of: ['went_back', 'other_lineage', 'unknown_store'] },
  why: { type: 'text', meaning: 'completes a sentence that begins with the broker' },
  lineage: { type: 'counter', optional: true, meaning: 'the lineage that the store has' },
} as const satisfies FieldTable;

/** A data directory that may have acknowledged records, and that no registered broker runs on. */
const strandedFields = {
  broker: { type: 'id' },
  storeId: { type: 'text', nullable: true },
  refusal: { type: 'record', of: refusalFields, optional: true, meaning: 'the cluster has refused it' },
  kept: {
    type: 'record',
    of: keptFields,
    optional: true,
    meaning: 'it was replaced with these copies on it',
  },
  starts: { type: 'counter', optional: true, meaning: 'how often it had started when it was replaced' },
  revision,
} as const satisfies FieldTable;

export interface StrandedStore extends RowOf<typeof strandedFields> {}

/** What tells this cluster from an earlier or later one with the same cluster id. */
export const originFields = {
  lineage: { type: 'counter', optional: true, meaning: 'chosen at the first registration; brokers store it' },
  recovers: { type: 'counter', optional: true, meaning: 'the lineage whose stores an import has taken over' },
  createdFloor: { type: 'counter', optional: true, meaning: 'the highest imported `createdRevision`' },
  restore: { type: 'record', of: restoreFields, optional: true, meaning: 'its last restore' },
  stranded: {
    type: 'list',
    of: { type: 'record', of: strandedFields },
    optional: true,
    since: versionOf('strandedStores'),
    meaning: 'the oldest first',
  },
  countsEpochs: {
    type: 'boolean',
    optional: true,
    since: versionOf('epochControl'),
    meaning: 'it began with small epochs, and keeps them until an operator agrees to epochs from the clock',
  },
} as const satisfies FieldTable;

export interface Origin extends RowOf<typeof originFields> {}

/**
 * Which leaders have confirmed the shard, and so may have served it.
 *
 * - `never`: none, since the shard was placed.
 * - `before`: an earlier leader, but not the current leader's process.
 * - `leader`: the current leader's process, at this epoch or an earlier one.
 */
export const SERVED = ['never', 'before', 'leader'] as const;
export type Served = (typeof SERVED)[number];

/** The decision that last placed, promoted or moved a shard. */
const decisionFields = {
  step: { type: 'oneOf', of: DECISION_STEPS, meaning: 'what was written' },
  reason: { type: 'oneOf', of: REASONS, meaning: 'why it was written' },
  rule: { type: 'text', meaning: 'a stable code of the rule that decided' },
  detail: { type: 'text', meaning: 'for people' },
  revision: { type: 'counter', meaning: 'log index of the entry' },
} as const satisfies FieldTable;

export interface Decision extends RowOf<typeof decisionFields> {}

/** The point at which a shard last resumed from a log that may lack acknowledged records. */
const resumedFields = {
  epoch: { type: 'counter', meaning: 'the first epoch since then' },
  lastEpoch: {
    type: 'counter',
    meaning: "the epoch of that log's last record; 0 if it was empty or is not known",
  },
  end: { type: 'counter', meaning: 'the offset after that record' },
} as const satisfies FieldTable;

export const assignmentRowFields = {
  ...assignmentFields,
  resourceId: {
    type: 'text',
    optional: true,
    meaning:
      'the `id` of its resource, if that has one. A watch may send this row long after the name has passed to another',
  },
  drained: {
    type: 'boolean',
    meaning:
      'the fenced leader has stopped and the destination holds everything; it stays true only through writes that keep the fence as it is and the destination in sync',
  },
  stagedIncarnation: {
    type: 'counter',
    nullable: true,
    meaning: "incarnation of the move's destination when the move was staged; `null`: no move",
  },
  served: { type: 'oneOf', of: SERVED, meaning: 'which leaders may have served it' },
  decision: {
    type: 'record',
    of: decisionFields,
    nullable: true,
    meaning: 'the decision that last placed, promoted or moved it; `null`: imported',
  },
  resumed: {
    type: 'record',
    of: resumedFields,
    optional: true,
    meaning: 'its last adoption, abandonment, restore or rebuild from an export',
  },
  revision,
} as const satisfies FieldTable;

export interface AssignmentRow extends RowOf<typeof assignmentRowFields> {}

/** The aims that one entry of a layout carries. */
export const layoutPartFields = {
  part: { type: 'counter' },
  aims: {
    type: 'list',
    of: { type: 'record', of: { shard: assignmentFields.shard, ...aimFields, home: assignmentFields.home } },
  },
} as const satisfies FieldTable;

export interface LayoutPart extends RowOf<typeof layoutPartFields> {}

/** A part of an import that is not committed yet, as it is stored. */
export const stagedPartFields = {
  importId: { type: 'text' },
  part: { type: 'counter' },
  firstIndex: { type: 'counter', meaning: "log index of its import's first part" },
  stagedAtMs: { type: 'counter', meaning: 'cluster time at which it was staged' },
  brokers: { type: 'list', of: { type: 'record', of: importedBrokerFields } },
  resources: { type: 'list', of: { type: 'record', of: importedResourceFields } },
  assignments: { type: 'list', of: { type: 'record', of: assignmentFields } },
} as const satisfies FieldTable;

export interface StagedPart extends RowOf<typeof stagedPartFields> {}

/** An import that is not committed yet, as readers see it. */
export interface StagedImport {
  readonly importId: string;
  /** The log index of the import's first part. */
  readonly firstIndex: number;
  readonly parts: number;
  readonly rows: number;
  readonly lastPartAtMs: number;
}

/**
 * A read-only view of the replicated state. The maps are live: do not use one across an `await`. Rows are immutable
 * and may be kept.
 */
export interface StateView {
  /** Last log index applied. */
  readonly appliedIndex: number;
  /** Log index of the last entry that changed something readers see. */
  readonly revision: number;
  /** Cluster time of the last entry applied, ms. */
  readonly timeMs: number;
  readonly brokers: ReadonlyMap<string, BrokerRow>;
  /** The resources, by key. */
  readonly resources: ReadonlyMap<string, ResourceRow>;
  /** The present key of each renamed resource, keyed by the resource's id. */
  readonly keysById: ReadonlyMap<string, string>;
  /** The assignments, by the shard's key. */
  readonly assignments: ShardRows<AssignmentRow>;
  /** Number of copies by broker, including staged and joining ones. Brokers without a copy are missing. */
  readonly copies: ReadonlyMap<string, number>;
  /** Returns the shards that `copies` counts for a broker, in no order. */
  readonly shardsOn: (broker: string) => Iterable<string>;
  /** The assignments with a move in flight, by shard key. */
  readonly moving: ReadonlyMap<string, AssignmentRow>;
  readonly policy: Policy;
  readonly policyRevision: number;
  readonly firstRegisteredAtMs: number | null;
  /** The highest generation that any shard ever had. */
  readonly maxGeneration: number;
  /** The layout that the aims of the rows belong to; `null` until the first shard is placed. */
  readonly layout: LayoutHeader | null;
  /** The events that no layout has answered yet, the oldest first. */
  readonly events: readonly PendingEvent[];
  /** The pauses of brokers and resources, and the cancellations, the oldest first. */
  readonly stops: readonly Stop[];
  readonly origin: Origin;
  /**
   * The cluster's version. Every member speaks it, the log has nothing of a higher one, and it never falls.
   */
  readonly clusterVersion: number;
  /** Until this cluster time, a broker may serve on a lease that is longer than usual. 0 if none was ever allowed. */
  readonly longLeasesUntilMs: number;
  /** No usual lease that may still run is longer than this, with its margins, ms. 0 if no Raft leader has recorded it. */
  readonly longestLeaseMs: number;
  /** The size of all rows in MessagePack. A snapshot has at most this size. Equal on all members at equal `appliedIndex`. */
  readonly bytes: number;
  /** Imports that are not committed yet, the oldest first. */
  readonly stagedImports: readonly StagedImport[];
  /** The tokens, by id. Watchers and exports never see them, and changing them makes no revision. */
  readonly tokens: ReadonlyMap<string, TokenRow>;
  readonly history: HistoryView;
  /** The hash of the state, as 16 hex digits. It is equal on all members at the same `appliedIndex`. */
  readonly stateHash: string;
  /** The state hash at the last applied index that is a multiple of 1,000. */
  readonly hashAt: { readonly index: number; readonly hash: string };
}

/** One change that watchers see. */
export type Change =
  | {
      readonly kind: 'assignment';
      readonly assignment: AssignmentRow;
      /**
       * The row that this one replaces, or `null` if the shard had none. After a rename, that row has the old
       * key.
       */
      readonly previous: AssignmentRow | null;
    }
  | {
      readonly kind: 'removed';
      readonly shard: string;
      readonly previous: AssignmentRow;
      /** Set if the shard was only renamed. The next change has its row under this key. */
      readonly renamedTo?: string;
    }
  | { readonly kind: 'broker'; readonly broker: BrokerRow; readonly previous?: BrokerRow | undefined }
  | { readonly kind: 'brokerRemoved'; readonly id: string }
  | { readonly kind: 'resource'; readonly resource: ResourceRow; readonly previous?: ResourceRow | undefined }
  | { readonly kind: 'resourceRemoved'; readonly resource: string; readonly renamedTo?: string }
  | {
      readonly kind: 'stops';
      readonly stops: readonly Stop[];
      readonly previous?: readonly Stop[];
      /** The events that have ended some of the stops. */
      readonly because?: readonly Cause[];
    }
  | { readonly kind: 'layout'; readonly layout: LayoutHeader }
  | { readonly kind: 'policy'; readonly policy: Policy; readonly previous?: Policy };

/** Everything that one entry changed, in order. */
export interface ChangeSet {
  readonly revision: number;
  readonly changes: readonly Change[];
  /** The events that the entry added to the history, if any. */
  readonly history?: readonly HistoryRow[];
}

/** Receives the changes of each applied entry, synchronously and in order. Its methods must not throw. */
export interface ChangeSink {
  push(set: ChangeSet): void;
  /** Called when a snapshot has replaced the state. The changes up to `revision` are then not available. */
  reset(revision: number): void;
}

/** The result of applying a command, the same on every member. */
export type CommandResult =
  | { readonly ok: true; readonly revision: number; readonly value: unknown }
  | {
      readonly ok: false;
      readonly revision: number;
      readonly error: { readonly code: ErrorCode; readonly message: string };
    };
