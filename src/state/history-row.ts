import type { FieldTable, RowOf } from '../../placement/index.ts';

/** Every event of the history, by topic. The names are stable. */
export const HISTORY_TOPICS = {
  brokers: [
    'broker_joined',
    'broker_registered',
    'broker_changed',
    'broker_drained',
    'broker_undrained',
    'broker_down',
    'broker_left',
    'broker_stopping',
    'broker_stopped',
    'broker_evicted',
    'broker_readmitted',
    'broker_removed',
  ],
  modes: [
    'maintenance_began',
    'maintenance_ended',
    'cordon_began',
    'cordon_ended',
    'damping_began',
    'damping_ended',
  ],
  resources: ['resource_created', 'resource_changed', 'resource_renamed', 'resource_deleted'],
  cluster: ['policy_changed', 'imported', 'shard_abandoned'],
  layouts: ['layout_made', 'layout_approved', 'layout_discarded', 'rebalance'],
  stops: ['pause_began', 'pause_ended', 'cancellation_began', 'cancellation_ended'],
  placements: ['shards_placed'],
  failovers: ['leader_promoted'],
  moves: ['move_started', 'move_finished', 'move_abandoned', 'move_cancelled', 'copy_dropped'],
  copies: ['out_of_sync', 'in_sync'],
  gaps: ['omitted'],
} as const;

export const HISTORY_EVENTS = Object.values(HISTORY_TOPICS).flat();

const text = { type: 'text', nullable: true } as const;

/** One thing that happened. */
export const historyFields = {
  id: { type: 'counter', meaning: 'counts the events of the cluster, from 1' },
  revision: { type: 'counter', meaning: 'the revision at which it took effect' },
  timeMs: { type: 'counter', meaning: 'cluster time' },
  wallMs: { type: 'counter', meaning: "ms since 1970 by the Raft leader's clock, which may step back" },
  event: { type: 'oneOf', of: HISTORY_EVENTS, meaning: 'what happened' },
  by: { ...text, meaning: 'the principal that asked for it; `null`: the cluster acted by itself' },
  brokers: { type: 'list', of: { type: 'id' }, meaning: 'the brokers that it concerns' },
  resource: { ...text, meaning: 'the resource that it concerns, such as `stream:orders`' },
  shards: { type: 'list', of: { type: 'counter' }, meaning: 'the numbers of the shards that it concerns' },
  detail: { type: 'text', meaning: 'what changed, for people' },
  because: { ...text, meaning: 'why the cluster decided so, for people' },
} as const satisfies FieldTable;

export interface HistoryRow extends RowOf<typeof historyFields> {}
