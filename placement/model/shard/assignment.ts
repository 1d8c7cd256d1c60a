import { versionOf } from '../features.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';
import { inOrder } from '../fields/order.ts';
import { measureFields } from './measures.ts';

/**
 * The states of an assignment. The leader of an `assigning` shard has not confirmed the shard yet. The leader
 * of a `draining` shard is fenced, and accepts no writes.
 */
export const ASSIGNMENT_STATES = ['assigning', 'active', 'draining'] as const;
/** Whether the leader opens the shard, serves it, or is fenced. */
export type AssignmentState = (typeof ASSIGNMENT_STATES)[number];
/** What may move: the leadership, or the copy of a follower. */
export const MOVE_ROLES = ['leader', 'follower'] as const;
/** What a move hands over. */
export type MoveRole = (typeof MOVE_ROLES)[number];
/** A leader move is `staged`, then `fenced`. A follower move is `joining`. */
export const MOVE_STEPS = ['staged', 'fenced', 'joining'] as const;
/** How far a move has come. */
export type MoveStep = (typeof MOVE_STEPS)[number];

/** The reasons for which a step is decided. The codes are stable. */
export const REASONS = [
  'new',
  'failover',
  'drain',
  'restore',
  'surplus',
  'balance',
  'zone',
  'level',
  'operator',
  'constraint',
  'shutdown',
  'load',
] as const;
/** Why a write was made. */
export type Reason = (typeof REASONS)[number];

/** The shape of a field whose value is a `Reason`. */
export const reasonShape = { type: 'oneOf', of: REASONS, added: { load: versionOf('measures') } } as const;

const id = { type: 'id' } as const;

/** A move in flight. */
export const moveFields = {
  role: { type: 'oneOf', of: MOVE_ROLES, meaning: 'what moves: the leadership or a copy' },
  from: {
    ...id,
    nullable: true,
    derived: 'the leader for a leader move, else `null`',
    meaning: 'the broker that hands over, or whose copy leaves; `null` if no copy leaves',
  },
  to: { ...id, meaning: 'the destination, which is also in `replicas`' },
  step: {
    type: 'oneOf',
    of: MOVE_STEPS,
    meaning:
      'a leader move is `staged` while it copies, then `fenced` while the old leader stops; a follower move is `joining`',
  },
  reason: { ...reasonShape, meaning: 'why the move started' },
  copied: {
    type: 'boolean',
    derived: 'true if `to` is out of sync',
    meaning: 'whether the move made a new copy on `to`',
  },
  drops: {
    ...id,
    nullable: true,
    default: null,
    meaning: 'the broker whose copy leaves when the move finishes; `null` if none does',
  },
  startedAtMs: { type: 'counter', default: 0, meaning: 'when the move started' },
  progressAtMs: { type: 'counter', default: 0, meaning: 'when the move last made progress' },
  awaitsWork: {
    type: 'boolean',
    optional: true,
    since: versionOf('waitingMoves'),
    meaning:
      'set while nothing delays the fence but the requests and calls that run on the worker; it has waited for them since `progressAtMs`',
  },
} as const satisfies FieldTable;

/** A move in flight. */
export interface Move extends RowOf<typeof moveFields> {}

/**
 * A row remembers failed moves to at most this many destinations. A failure at a new destination replaces the
 * oldest.
 */
export const MAX_FAILURES = 4;

/** Failed moves of a shard to one destination since the last success there. */
export const failureFields = {
  to: { ...id, meaning: 'the destination' },
  times: { type: 'counter', meaning: 'how many moves of the shard to it failed' },
  atMs: { type: 'counter', meaning: 'when the last of them failed' },
} as const satisfies FieldTable;

export interface Failure extends RowOf<typeof failureFields> {}

/** A shard whose handler has failed on this many workers in a row is not moved again. */
export const MOST_FAILED_OWNERS = 3;

/** The workers on which the handler of a shard has failed since it last worked. */
export const failedFields = {
  on: { type: 'list', of: id, min: 1, max: MOST_FAILED_OWNERS, meaning: 'the workers, latest last' },
  epoch: { type: 'counter', meaning: 'the epoch at which it failed last' },
} as const satisfies FieldTable;

/** A parked shard names at most this many of the workers that crashed while they had it. */
export const MOST_NAMED_CRASHES = 8;

/** The fields that say why a shard is parked, and so has no owner. */
export const parkedFields = {
  atMs: { type: 'counter', meaning: 'when it was parked' },
  untilMs: {
    type: 'counter',
    nullable: true,
    meaning: 'when it is tried again; `null` if an operator has parked it',
  },
  reason: { type: 'text', meaning: 'what the operator has said' },
  crashes: { type: 'counter', meaning: 'how many workers have crashed while they had it' },
  on: { type: 'list', of: id, max: MOST_NAMED_CRASHES, meaning: 'the last of those workers, latest last' },
  incarnation: {
    type: 'counter',
    optional: true,
    meaning: 'that of its leader, if it could serve the shard then',
  },
} as const satisfies FieldTable;

export interface Parked extends RowOf<typeof parkedFields> {}

/** Where one copy of a shard is reached. */
export const copyAddressFields = {
  broker: { ...id, meaning: 'the broker that has the copy' },
  address: { type: 'text', meaning: 'where the copy is reached, in a form that its brokers choose' },
  opened: {
    type: 'record',
    of: {
      incarnation: { type: 'counter', meaning: 'the registration of the broker that has said so' },
      lastEpoch: { type: 'counter', meaning: 'the last epoch of the log' },
      end: { type: 'counter', meaning: 'the end of the log' },
    },
    optional: true,
    since: versionOf('lapsedCopies'),
    meaning: 'where the log of the copy ended when the process of its broker opened it',
  },
} as const satisfies FieldTable;

/** The address of one copy of a shard, as its broker has reported it. */
export interface CopyAddress extends RowOf<typeof copyAddressFields> {}

/** The mark of a copy that its broker has reported as failed. */
export const failedCopyFields = {
  broker: { ...id, meaning: 'the broker that has the copy' },
  atMs: { type: 'counter', meaning: 'when the copy was marked' },
  error: { type: 'text', meaning: 'the error that its broker reported then' },
  keepsLog: {
    type: 'boolean',
    optional: true,
    since: versionOf('lapsedCopies'),
    meaning: 'set if its broker says that the copy still has its log',
  },
} as const satisfies FieldTable;

/** A copy that its broker has reported as failed. `atMs` is cluster time. */
export interface FailedCopy extends RowOf<typeof failedCopyFields> {}

/** Where the layout wants a shard. */
export const aimFields = {
  leader: { ...id, meaning: 'the broker that is to lead the shard' },
  replicas: {
    type: 'list',
    of: id,
    min: 1,
    meaning: 'the brokers that are to have a copy, including the leader',
  },
  reason: { ...reasonShape, meaning: 'the most urgent reason among the moves that lead there' },
  forTotals: {
    type: 'boolean',
    optional: true,
    meaning: 'the leadership moves only for the totals, so it goes after those that balance a resource',
  },
} as const satisfies FieldTable;

export interface Aim extends RowOf<typeof aimFields> {}

/** Who leads a shard, where its copies are, and its move in flight. */
export const assignmentFields = {
  shard: { type: 'shard', meaning: '`stream:orders/3`' },
  leader: { ...id, meaning: 'the broker that leads the shard' },
  replicas: {
    type: 'list',
    of: id,
    min: 1,
    meaning: 'every broker with a copy, including the leader and the destination of a move',
  },
  inSync: {
    type: 'list',
    of: id,
    derived: 'all `replicas`',
    meaning: 'brokers that have every acknowledged record on disk',
  },
  generation: { type: 'counter', default: 1, meaning: 'increases with every write to the assignment' },
  epoch: {
    type: 'counter',
    derived: '`generation`',
    meaning: 'the generation at which the leader, or its right to serve, last changed',
  },
  state: {
    type: 'oneOf',
    of: ASSIGNMENT_STATES,
    derived: '`draining` if fenced, else `active`',
    meaning:
      '`assigning`: the leader has not confirmed yet; `active`: it serves; `draining`: the leader is fenced',
  },
  failedMoves: {
    type: 'counter',
    default: 0,
    meaning: 'moves abandoned since the last one that finished; shards with fewer come first',
  },
  failures: {
    type: 'list',
    of: { type: 'record', of: failureFields },
    min: 1,
    max: MAX_FAILURES,
    optional: true,
    meaning:
      'destinations where moves of the shard failed, at most four, latest last. A failure counts for an hour, until that broker registers again, or until a move of the shard to it finishes. After two failures the shard is not sent there while they count. `import` drops them',
  },
  move: {
    type: 'record',
    of: moveFields,
    nullable: true,
    default: null,
    meaning: 'the move in flight, see below',
  },
  aim: {
    type: 'record',
    of: aimFields,
    optional: true,
    meaning: 'where the layout wants the shard, until it is there. It changes without a new `generation`',
  },
  home: {
    ...id,
    optional: true,
    meaning:
      'the broker among `replicas` that gave the leadership away for maintenance, damping or its disk, and is to get it back. Layouts set it',
  },
  ...measureFields,
  failed: {
    type: 'record',
    of: failedFields,
    optional: true,
    since: versionOf('failingWorkers'),
    meaning:
      '`on`, `epoch`: the workers on which its handler has failed since it last worked. While `epoch` is that of the assignment, nobody serves the shard. `import` drops it',
  },
  parked: {
    type: 'record',
    of: parkedFields,
    optional: true,
    since: versionOf('containment'),
    meaning:
      '`atMs`, `untilMs`, `reason`, `crashes`, `on`, `incarnation`: it has no owner, by the word of an operator or because it crashes its workers. `import` drops it',
  },
  copyAddresses: {
    type: 'list',
    of: { type: 'record', of: copyAddressFields },
    min: 1,
    optional: true,
    since: versionOf('copyAddresses'),
    meaning:
      '`broker`, `address`, `opened`: the copies that have an address of their own. It changes without a new `generation`. `export` and `import` drop it',
  },
  failedCopies: {
    type: 'list',
    of: { type: 'record', of: failedCopyFields },
    min: 1,
    optional: true,
    since: versionOf('failedCopies'),
    meaning:
      '`broker`, `atMs`, `error`, `keepsLog`: the copies that their brokers report as failed. Such a copy neither takes the leadership nor joins `inSync`, and is lapsed only with `keepsLog`. `export` and `import` drop it',
  },
  lapsed: {
    type: 'list',
    of: id,
    min: 1,
    optional: true,
    since: versionOf('lapsedCopies'),
    meaning: 'the copies that have left `inSync`, and have kept their logs. `export` and `import` drop it',
  },
  eligible: {
    type: 'list',
    of: id,
    min: 1,
    optional: true,
    since: versionOf('lapsedCopies'),
    meaning:
      'the lapsed copies that have every acknowledged record, because `inSync` has been below `minInSync` since they left it. One of them leads if no copy in sync can. `export` and `import` drop it',
  },
} as const satisfies FieldTable;

/** Where one shard is: its leader, its copies, and its move in flight. */
export interface Assignment extends RowOf<typeof assignmentFields> {}

/** Returns the assignment's fields for the cluster file, without other properties of the row. */
export const assignmentRow: (row: Assignment) => Assignment = inOrder(assignmentFields);
