import {
  assignmentFields,
  DISK_HEALTHS,
  layoutFields,
  measureFields,
  modeChangeFields,
  newResourceFields,
  overrideFields,
  parkedFields,
  patchOf,
  pauseFields,
  policyFields,
  registrationFields,
  resourceFields,
  resourceSettings,
  scopeFields,
  stepFields,
  stopFields,
  versionOf,
  type FieldTable,
  type RowOf,
} from '../../placement/model/index.ts';
import {
  GROUP_EVENTS,
  importedBrokerFields,
  importedResourceFields,
  keptFields,
  layoutPartFields,
  refusalFields,
  tokenFields,
} from '../state/index.ts';
import { CLUSTER_VERSIONS } from '../version.ts';
import type { RequestRef } from './proposal.ts';
import { since } from './since.ts';
export type { CommandResult } from '../state/index.ts';

/** The highest version of an entry. A member stops applying when it meets a higher one (hazard 36). */
export const COMMAND_VERSION = CLUSTER_VERSIONS.max;

/** The payload of one log entry, which is stored as a MessagePack map. */
export interface CommandEnvelope {
  /** The cluster version that a member must speak to apply the entry. */
  readonly version: number;
  /** Cluster time at the proposer, in ms. Applying the entry advances the state's time to it, never back. */
  readonly timeMs: number;
  /** The leader's wall time, in ms since 1970. The history and new epochs use it. */
  readonly wallMs?: number;
  /** The principal that asked for the command. It is absent if the cluster decided it. */
  readonly by?: string;
  /**
   * Identifies a client's request, so that a retry has no second effect: it gets the stored result of
   * (session, n).
   */
  readonly request: RequestRef | null;
  /**
   * The term in which the command was decided. The command is applied only if its entry has that term. `null`
   * allows any term.
   */
  readonly inTerm: number | null;
  /**
   * The leader's limit on the size of the state, if it is below `MAX_STATE_BYTES`. The entry carries it, so that all
   * members decide alike, and proposals in flight cannot pass the limit together.
   */
  readonly maxStateBytes?: number;
  readonly command: Command;
}

const broker = { type: 'id' } as const;
const counter = { type: 'counter' } as const;
const shard = { type: 'shard' } as const;
const flag = { type: 'boolean' } as const;
const text = { type: 'text' } as const;
const { kind, name } = resourceFields;
/** The revision the caller has read. The command is refused if the current one differs; null: accept any. */
const expectedRevision = { ...counter, nullable: true } as const;

/** A planner's step as the log carries it: all fields of `Step` except the long explanation. */
const placementFields = {
  ...stepFields,
  /** The `createdRevision` of the resource that the row was decided for. */
  resourceRevision: counter,
  rule: text,
  detail: text,
} as const satisfies FieldTable;

export interface PlacementRow extends RowOf<typeof placementFields> {}

/** What a leader reports about a shard. If `inSync` is null, the set does not change. */
const reportedFields = {
  shard,
  generation: counter,
  inSync: { type: 'list', of: broker, nullable: true },
  drained: flag,
  /** Whether the shard's handler keeps failing, or works. It is absent if the leader does not say. */
  failing: { ...flag, optional: true, since: versionOf('failingWorkers') },
  /** The copies outside `inSync` that may count as lapsed. If it is absent, only those that do already. */
  lapsed: { type: 'list', of: broker, optional: true, since: versionOf('lapsedCopies') },
} as const satisfies FieldTable;

const measuredFields = { shard, ...measureFields } as const satisfies FieldTable;

/** The new load or size of a shard, or both. */
export interface MeasuredRow extends RowOf<typeof measuredFields> {}

/** Some settings of a resource. Labels are merged with those that it has. */
export const resourcePatchFields = patchOf({ ...resourceSettings, labels: { type: 'mapPatch' } });

export interface ResourcePatch extends RowOf<typeof resourcePatchFields> {}

/**
 * Selects the resources of a kind whose labels fit a selector (`selector.ts`). `null` allows any kind, or any
 * labels.
 */
const selection = {
  type: 'record',
  of: { kind: { ...kind, nullable: true }, selector: { ...text, nullable: true } },
} as const;

export interface Selection extends RowOf<typeof selection.of> {}

/** The revision of a dry run. The command is refused if it touches a resource that was written later. */
const unchangedSince = { ...counter, nullable: true } as const;
const newResource = { type: 'record', of: newResourceFields } as const;

const inventoryResourceFields = {
  id: text,
  name: { ...text, optional: true },
  resourceRevision: counter,
  shards: counter,
  replicationFactor: counter,
  minInSync: { ...counter, optional: true },
  exclusive: { ...flag, optional: true, since: versionOf('finalExclusivity') },
} as const satisfies FieldTable;

const resumedFields = {
  shard,
  expectedGeneration: counter,
  replicas: { type: 'list', of: broker },
  inSync: { type: 'list', of: broker },
  /** How many records the new leader has. `lastEpoch` is the epoch of its last record. */
  records: counter,
  lastEpoch: { ...counter, optional: true, since: versionOf('evidence') },
} as const satisfies FieldTable;

const SINGLE_COMMANDS = {
  registerBroker: {
    broker: { type: 'record', of: registrationFields },
    /** The lineage that the cluster takes if it has none yet. */
    lineage: { ...counter, optional: true },
    /**
     * The cluster time at which the replaced process was last heard, ms. It is given only if that process has
     * not been declared down.
     */
    silentSinceMs: { ...counter, optional: true, since: versionOf('failingWorkers') },
    /** The crashed worker whose place this one takes. */
    follows: { ...broker, optional: true, since: versionOf('failingWorkers') },
    /** Whether the worker reports when a shard works, so that its release can be put on trial. */
    trials: { ...flag, optional: true, since: versionOf('containment') },
  },
  setLifecycle: {
    broker,
    incarnation: counter,
    /** `live` revives a worker that was declared down for its silence. */
    lifecycle: { type: 'oneOf', of: ['down', 'left', 'live'], added: { live: versionOf('revivals') } },
    /** Cluster time of the broker's last sign of life, in ms. */
    silentSinceMs: counter,
    /** Other brokers that have missed their lease, so that the shards they lead acknowledge nothing. */
    unheard: { type: 'list', of: broker, optional: true },
    /** Whether the broker fell silent without notice, which counts towards damping. */
    unplanned: { ...flag, optional: true },
    /** Whether the broker has said that it serves nothing any more. */
    leaseEnded: { ...flag, optional: true },
    /**
     * Set if the broker did not stop cleanly, but its lease is known to be over (docs/internals/workers.md).
     */
    leaseOver: {
      type: 'record',
      of: { proof: { type: 'oneOf', of: ['died', 'restarted', 'ranOut'] }, error: text },
      optional: true,
      since: versionOf('quickFailovers'),
    },
  },
  /** Records that a broker's process stalled. The only effect is an event in the history. */
  noteStall: since(versionOf('quickFailovers'), { broker, stalledMs: counter }),
  /** What a broker's process says about itself. */
  setCondition: {
    broker,
    incarnation: counter,
    stopping: { ...flag, optional: true },
    disk: { type: 'oneOf', of: DISK_HEALTHS, optional: true },
    kept: { type: 'record', of: keptFields, optional: true, since: versionOf('evidence') },
    /** Whether other brokers cannot reach it. The Raft leader decides that, and not the broker. */
    unreachable: { ...flag, optional: true, since: versionOf('unreachableBrokers') },
  },
  evictBroker: {
    broker,
    /**
     * The incarnation that the Raft leader found unresponsive, or `null` if an operator asks for the
     * eviction.
     */
    unresponsive: { ...counter, nullable: true },
    /** Evicts the broker even if shards depend on it. */
    force: flag,
    /** Other brokers that missed their lease. */
    unheard: { type: 'list', of: broker },
  },
  readmitBroker: { broker },
  /** The Raft leader has refused a registration, because the cluster does not continue the history of its store. */
  noteRefusal: since(versionOf('strandedStores'), {
    broker,
    storeId: { type: 'text', nullable: true },
    refusal: { type: 'record', of: refusalFields },
  }),
  /** Records that a process has been replaced by another, and sets these copies aside before it exits. */
  noteReplaced: since(versionOf('replacedStores'), {
    broker,
    storeId: text,
    kept: { type: 'record', of: keptFields },
  }),
  /** An operator gives up the records of a broker that health names. */
  dismissRecords: since(versionOf('strandedStores'), { broker }),
  /** `fails` damps a worker for its failing shards. `works` ends the trial of its release. */
  judgeWorker: since(versionOf('containment'), {
    broker,
    incarnation: counter,
    verdict: { type: 'oneOf', of: ['fails', 'works'] },
    /** Shortens the damping of a worker that fails. */
    forMs: { ...counter, optional: true, since: versionOf('backOff') },
  }),
  /** Parks a shard. `forMs` is `null` if an operator asks, and the parking then has no end. */
  parkShard: since(versionOf('containment'), {
    shard,
    reason: text,
    crashes: counter,
    on: parkedFields.on,
    forMs: { ...counter, nullable: true },
  }),
  unparkShard: since(versionOf('containment'), { shard, expectedGeneration: { ...counter, nullable: true } }),
  setDrain: { broker, drain: flag },
  setMode: modeChangeFields,
  /** Removes the modes of brokers, and the pauses, that are over at the time of the entry. */
  endModes: {},
  overrideBroker: { broker, change: { type: 'record', of: overrideFields } },
  /** With an `incarnation`, removes only that one, and only if it is down or has left. Null: removes any. */
  removeBroker: { broker, incarnation: { ...counter, nullable: true } },
  createResource: { resource: newResource },
  alterResource: { kind, name, expectedRevision, ...resourcePatchFields },
  deleteResource: { kind, name, expectedRevision },
  renameResource: { kind, name, expectedRevision, to: name },
  alterResources: { selection, patch: { type: 'record', of: resourcePatchFields }, unchangedSince },
  deleteResources: { selection, unchangedSince },
  /** Creates and alters what differs from `resources`, and deletes the others that `prune` selects. */
  applyResources: {
    resources: { type: 'list', of: newResource },
    prune: { ...selection, nullable: true },
    unchangedSince,
  },
  /** Decided assignments, at most 500 rows and 256 KiB per entry. Each row is written or refused on its own. */
  placement: {
    rows: { type: 'list', of: { type: 'record', of: placementFields } },
    /**
     * The shard whose move an operator cancels with these rows. If they are written, that move does not start
     * again.
     */
    cancels: { ...shard, optional: true },
  },
  /** One part of a layout, within the limits of a placement entry. Only the last has `last` (`DecidedLayout`). */
  layout: {
    ...layoutPartFields,
    last: {
      type: 'record',
      of: { header: { type: 'record', of: layoutFields }, answers: counter },
      nullable: true,
    },
    /** With `last`: how many of the newest cancellations were ordered while the layout was being made. */
    laterCancellations: { ...counter, optional: true, since: versionOf('laterCancellations') },
  },
  approveLayout: { id: counter },
  /** Discards the optional moves of the layout with this id, or of the current layout for `null`. */
  discardLayout: { id: { ...counter, nullable: true } },
  rebalance: {},
  /**
   * Adds an event of the Raft group to the history. Raft's own entries cannot do that: they have no time,
   * principal or leader's name.
   */
  noteGroup: { event: { type: 'oneOf', of: GROUP_EVENTS }, member: { type: 'id' }, term: counter },
  /** Raises the cluster's version, once every member has stated that it speaks the new one. */
  raiseVersion: { to: counter },
  /** Switches to epochs that come from the clock, with an operator's consent. */
  widenEpochs: since(versionOf('epochControl'), {}),
  /** Gives shards an epoch above this one: those of the `resources` (`null`: all), and every new shard. */
  raiseEpochs: since(versionOf('epochControl'), {
    above: counter,
    resources: { type: 'list', of: text, nullable: true },
  }),
  /**
   * Lets the Raft leader grant leases that are longer than usual, if they end before this cluster time. The
   * time never decreases.
   */
  allowLongLeases: since(versionOf('longLeases'), { untilMs: counter }),
  /** Records how long a usual lease of this Raft leader may last, with its margins. */
  setLongestLease: since(versionOf('recordedLeases'), { ms: counter }),
  setPause: pauseFields,
  cancelMoves: { ...scopeFields, scope: { type: 'oneOf', of: ['all', 'broker', 'resource'] } },
  report: {
    broker,
    incarnation: counter,
    shards: { type: 'list', of: { type: 'record', of: reportedFields } },
  },
  confirm: {
    broker,
    incarnation: counter,
    shards: { type: 'list', of: { type: 'record', of: { shard, generation: counter } } },
  },
  /**
   * One part of the loads and sizes that the Raft leader has smoothed. The `last` part asks for a new layout
   * if it has a load.
   */
  setMeasures: since(versionOf('measures'), {
    shards: { type: 'list', of: { type: 'record', of: measuredFields } },
    last: flag,
  }),
  /** The addresses of a broker's own copies. */
  setCopyAddresses: since(versionOf('copyAddresses'), {
    broker,
    incarnation: counter,
    shards: {
      type: 'list',
      of: {
        type: 'record',
        of: {
          shard,
          address: text,
          opened: {
            type: 'record',
            of: { lastEpoch: counter, end: counter },
            optional: true,
            since: versionOf('lapsedCopies'),
          },
        },
      },
    },
  }),
  /** Marks copies of a broker as failed, or clears the mark if `error` is `null`. A row at another generation is skipped. */
  markCopies: since(versionOf('failedCopies'), {
    broker,
    incarnation: counter,
    shards: {
      type: 'list',
      of: {
        type: 'record',
        of: {
          shard,
          generation: counter,
          error: { ...text, nullable: true },
          keepsLog: { ...flag, optional: true, since: versionOf('lapsedCopies') },
        },
      },
    },
  }),
  setPolicy: { expectedRevision, patch: { type: 'record', of: patchOf(policyFields) } },
  /** An operator gives up the log of a durable shard, by name. */
  abandonShard: { shard, expectedGeneration: { ...counter, nullable: true } },
  /** An operator makes a broker's copy the leader of a shard, although it is not in sync. */
  adoptShard: since(versionOf('restore'), {
    shard,
    broker,
    incarnation: counter,
    expectedGeneration: counter,
    /** A description of what is lost, for people to read. */
    loss: text,
    /** Where the copy ends. Both numbers are 0 if that is not known. */
    copy: {
      type: 'record',
      of: { lastEpoch: counter, end: counter },
      optional: true,
      since: versionOf('evidence'),
    },
  }),
  /** One part of what a broker has from before a restore (`Inventory`). */
  takeInventory: since(versionOf('restore'), {
    broker,
    /** Whether the broker has returned without its records. */
    isEmpty: flag,
    /** Whether the backup has seen all that the broker has seen. */
    isBehind: { ...flag, optional: true, since: versionOf('evidence') },
    /** The newest revision that the broker has seen. */
    seenRevision: { ...counter, optional: true, since: versionOf('evidence') },
    brokers: { type: 'list', of: broker },
    resources: { type: 'list', of: { type: 'record', of: inventoryResourceFields } },
    copies: {
      type: 'list',
      of: { type: 'record', of: { shard, resourceRevision: counter, lastEpoch: counter } },
    },
  }),
  /** Ends the wait of shards after a restore. The first of `inSync` leads. */
  resumeShards: since(versionOf('restore'), {
    shards: { type: 'list', of: { type: 'record', of: resumedFields } },
  }),
  importPart: {
    importId: text,
    part: counter,
    brokers: { type: 'list', of: { type: 'record', of: importedBrokerFields } },
    resources: { type: 'list', of: { type: 'record', of: importedResourceFields } },
    assignments: { type: 'list', of: { type: 'record', of: assignmentFields } },
  },
  importCommit: {
    importId: text,
    parts: counter,
    /** The `timeMs` of the file; null if it has none. */
    timeMs: { ...counter, nullable: true },
    policy: { type: 'record', of: policyFields },
    overwrite: flag,
    stops: { type: 'list', of: { type: 'record', of: stopFields }, optional: true },
    /**
     * Whether resources that may have records keep their rows. Otherwise brokers delete all their records.
     */
    keepsRecords: { ...flag, optional: true },
    /** The lineage of the lost cluster whose stores the rows describe. */
    recovers: { ...counter, optional: true },
  },
  /** Discards the parts of the import. */
  abortImport: { importId: text },
  /** Opens a session. `owner` is the principal, and is absent without access control. */
  openSession: { owner: { ...text, optional: true } },
  createToken: {
    token: { type: 'record', of: tokenFields },
    /**
     * Set if no second clock confirms the token's creation time. That time then cannot be trusted to delete
     * expired tokens.
     */
    keepsExpired: { ...flag, optional: true, since: versionOf('confirmedTime') },
  },
  revokeToken: { name: text },
  /** Records the last use of tokens. `atMs` is in ms since 1970. */
  useTokens: { ids: { type: 'list', of: text }, atMs: counter },
} as const satisfies Readonly<Record<string, FieldTable>>;

/** One command of a batch, under the key of its type. */
const batchedFields = {
  registerBroker: { type: 'record', of: SINGLE_COMMANDS.registerBroker, optional: true },
  setLifecycle: { type: 'record', of: SINGLE_COMMANDS.setLifecycle, optional: true },
  setCondition: { type: 'record', of: SINGLE_COMMANDS.setCondition, optional: true },
  report: { type: 'record', of: SINGLE_COMMANDS.report, optional: true },
  confirm: { type: 'record', of: SINGLE_COMMANDS.confirm, optional: true },
  placement: { type: 'record', of: SINGLE_COMMANDS.placement, optional: true },
} as const satisfies FieldTable;

/** Every command of the log, with its fields. Commands carry decisions: applying only validates and writes them. */
export const COMMANDS = {
  ...SINGLE_COMMANDS,
  /** Commands on behalf of many brokers. They are applied in order, and each is written or refused on its own. */
  batch: since(versionOf('batches'), {
    commands: { type: 'list', of: { type: 'record', of: batchedFields } },
  }),
} as const satisfies Readonly<Record<string, FieldTable>>;

export type Command = {
  [T in keyof typeof COMMANDS]: { readonly type: T } & RowOf<(typeof COMMANDS)[T]>;
}[keyof typeof COMMANDS];

/** The command of one type. */
export type CommandOf<T extends Command['type']> = Extract<Command, { type: T }>;

/**
 * The clients' commands that add something. They are refused while the members' disks are nearly full, which
 * leaves room for the cluster's own entries and for an operator's repairs.
 */
export const CAN_WAIT: ReadonlySet<Command['type']> = new Set<Command['type']>([
  'createResource',
  'alterResource',
  'renameResource',
  'alterResources',
  'applyResources',
  'importPart',
  'importCommit',
]);

/** The result for one row of `placement`, `report` or `confirm`, in `value`. */
export interface RowResult {
  readonly shard: string;
  /** `report` and `confirm`: accepted, stale, not_leader or unknown_shard. `placement`: accepted or an error code. */
  readonly result: string;
  readonly detail: string;
}
