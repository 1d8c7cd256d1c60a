import { versionOf, type FieldTable, type RowOf } from '../../../placement/model/index.ts';

/** The history events of the Raft group. */
export const GROUP_EVENTS = [
  'leader_elected',
  'member_added',
  'member_promoted',
  'member_removed',
  'member_replaced',
  'member_updated',
] as const;

/** The events that cause all others. They are few, and the history keeps them for longer. */
export const MAJOR_EVENTS = [
  'broker_joined',
  'broker_registered',
  'broker_changed',
  'broker_drained',
  'broker_undrained',
  'drain_finished',
  'broker_down',
  'broker_left',
  'broker_stopping',
  'broker_stopped',
  'broker_evicted',
  'broker_readmitted',
  'broker_removed',
  'broker_refused',
  'records_dismissed',
  'maintenance_began',
  'maintenance_ended',
  'cordon_began',
  'cordon_ended',
  'damping_began',
  'damping_ended',
  'resource_created',
  'resource_changed',
  'resource_renamed',
  'resource_deleted',
  'policy_changed',
  'imported',
  'restored',
  'copy_kept',
  'shard_abandoned',
  'shard_adopted',
  'shard_parked',
  'shard_resumed',
  'version_raised',
  'epochs_raised',
  'layout_approved',
  'layout_discarded',
  'rebalance',
  'pause_began',
  'pause_ended',
  'cancellation_began',
  'cancellation_ended',
  ...GROUP_EVENTS,
] as const;

/** Every event of the history. The names are stable. */
export const HISTORY_EVENTS = [
  ...MAJOR_EVENTS,
  'layout_made',
  'shards_placed',
  'leader_promoted',
  'move_started',
  'move_finished',
  'move_abandoned',
  'move_cancelled',
  'copy_dropped',
  'out_of_sync',
  'in_sync',
  'owner_died',
  'lease_lost',
  'omitted',
] as const;

/** The events that came with a later cluster version than the history itself. */
export const ADDED_EVENTS = {
  broker_refused: versionOf('strandedStores'),
  records_dismissed: versionOf('strandedStores'),
  shard_parked: versionOf('containment'),
  shard_resumed: versionOf('containment'),
  epochs_raised: versionOf('epochControl'),
  owner_died: versionOf('quickFailovers'),
  lease_lost: versionOf('quickFailovers'),
  drain_finished: versionOf('drainEnds'),
} as const;

/**
 * What the state stores in place of a sentence: a stable code and its values. Members must agree on those,
 * but not on the wording, which `src/views/history-text.ts` adds. An absent broker or value is `''`.
 */
export type Phrase =
  /** Names, or words that the log entry carries. */
  | readonly ['given', ...texts: string[]]
  /** For each field its name, old value and new value. */
  | readonly ['fields', ...triples: string[]]
  | readonly ['incarnation' | 'emptyIncarnation' | 'layout' | 'omitted', number: number]
  | readonly ['downs' | 'crashes', count: number]
  | readonly ['silent' | 'lasts' | 'stalled', ms: number]
  | readonly ['died' | 'restarted', error: string]
  | readonly ['expired' | 'unresponsive' | 'notStopped' | 'emptied' | 'handlersFail']
  | readonly ['renamedTo' | 'renamedFrom' | 'replaced', name: string]
  | readonly ['move' | 'copyingMove', role: string, from: string, to: string, drops: string]
  | readonly ['planned', reason: string, layout: number, detail: string]
  | readonly ['reported', copy: string, leader: string]
  | readonly ['layoutSize', layout: number, leaderMoves: number, copies: number]
  | readonly ['importSize', brokers: number, resources: number, shards: number]
  | readonly ['member', id: string, term: number];

const text = { type: 'text', nullable: true } as const;

/** One thing that happened, as readers get it. */
export const historyEventFields = {
  id: { type: 'counter', meaning: 'counts the events of the cluster, from 1' },
  revision: { type: 'counter', meaning: 'the revision at which it took effect' },
  timeMs: { type: 'counter', meaning: 'cluster time' },
  wallMs: { type: 'counter', meaning: "ms since 1970 by the Raft leader's clock, which may step back" },
  event: { type: 'oneOf', of: HISTORY_EVENTS, added: ADDED_EVENTS, meaning: 'what happened' },
  by: { ...text, meaning: 'the principal that asked for it; `null`: the cluster acted by itself' },
  brokers: { type: 'list', of: { type: 'id' }, meaning: 'the brokers that it concerns' },
  resource: { ...text, meaning: 'the resource that it concerns, such as `stream:orders`' },
  shards: { type: 'list', of: { type: 'counter' }, meaning: 'the numbers of the shards that it concerns' },
  detail: { type: 'text', meaning: 'what changed, for people' },
  because: { ...text, meaning: 'why the cluster decided so, for people' },
} as const satisfies FieldTable;

export interface HistoryEvent extends RowOf<typeof historyEventFields> {}

/** A stored `Phrase`, with its numbers as decimal text. An empty list stands for no phrase. */
const phrase = { type: 'list', of: { type: 'text' } } as const;

/** An event as the state keeps it. */
export const historyFields = { ...historyEventFields, detail: phrase, because: phrase } as const;

export interface HistoryRow extends RowOf<typeof historyFields> {}
