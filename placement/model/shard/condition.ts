// The single answer to the question "is this shard served?". Nodes, routers and the console all use this
// file, and only choose the wording (docs/reference/conditions.md).
import { isServing, type Broker } from '../broker/broker.ts';
import { hasDeparted } from '../broker/shutdown.ts';
import { hasWorkerLabel, namedResources } from '../broker/workers.ts';
import type { Assignment, FailedCopy } from './assignment.ts';
import { isFailing } from './failing.ts';

/** The conditions in which a client can find a shard. */
export const CONDITIONS = [
  'served',
  'starting',
  'handing_over',
  'refusing_appends',
  'unserved',
  'unwanted',
  'unknown',
] as const;
export type Condition = (typeof CONDITIONS)[number];

/** Why a shard is not simply served. `says` completes a sentence about one shard. The codes are stable. */
export const SHARD_CAUSES = {
  opening: { condition: 'starting', says: 'its owner has not confirmed it yet' },
  activating: { condition: 'starting', says: 'its owner is still in onActivate' },
  loading: { condition: 'starting', says: 'its owner is loading its copy' },
  fenced: { condition: 'handing_over', says: 'its owner has stopped for a hand-over' },
  too_few_in_sync: { condition: 'refusing_appends', says: 'fewer copies are in sync than minInSync' },
  appends_stall: { condition: 'refusing_appends', says: 'its appends wait for a disk or for a copy' },
  not_placed: { condition: 'unserved', says: 'it is not placed yet' },
  no_worker: { condition: 'unserved', says: 'no worker runs its resource' },
  awaits_disks: { condition: 'unserved', says: 'it waits for the disks of its brokers since the restore' },
  owner_down: { condition: 'unserved', says: 'its owner is down' },
  owner_silent: { condition: 'unserved', says: 'its owner is not heard, and its lease has ended' },
  owner_lacks_records: { condition: 'unserved', says: 'its owner lacks acknowledged records' },
  owner_restarted: {
    condition: 'unserved',
    says: 'its owner has restarted, and waits for the old lease to end',
  },
  resource_dropped: { condition: 'unserved', says: 'its owner no longer runs its resource' },
  not_confirmed: { condition: 'unserved', says: 'its owner does not confirm it' },
  not_drained: { condition: 'unserved', says: 'its owner does not finish the hand-over' },
  slow_activation: { condition: 'unserved', says: 'its onActivate does not return' },
  slow_load: { condition: 'unserved', says: 'its owner is still loading its copy' },
  copy_failed: { condition: 'unserved', says: 'its last available copy in sync has failed' },
  handler_fails: { condition: 'unserved', says: 'its handler fails' },
  parked: { condition: 'unserved', says: 'it is parked' },
  scaled_to_zero: { condition: 'unwanted', says: 'its resource has no workers, and none has crashed' },
  owner_disconnected: { condition: 'unknown', says: 'its owner has lost its connection, and may have died' },
  owner_cut_off: {
    condition: 'unknown',
    says: 'its owner is cut off, and may or may not serve it',
  },
  unreported: { condition: 'unknown', says: 'its owner has more unserved shards than it can report' },
  no_quorum: { condition: 'unknown', says: 'this node gets no answer from a Raft leader' },
} as const satisfies Record<string, { readonly condition: Condition; readonly says: string }>;
export type ShardCause = keyof typeof SHARD_CAUSES;
export const SHARD_CAUSE_CODES = Object.keys(SHARD_CAUSES) as [ShardCause, ...ShardCause[]];

/** The causes that only the owner of a shard can know. The owner reports them with its heartbeats. */
export const REPORTED_CAUSES = ['activating', 'handler_fails', 'appends_stall'] as const;
export type ReportedCause = (typeof REPORTED_CAUSES)[number];

/** The broker or worker that a row names as its leader. */
export interface ShardOwner {
  /**
   * Whether the owner is there.
   *
   * - `disconnected`: the owner's connection has closed, but its lease has not ended
   * - `silent`: the owner's lease has ended, but it is not declared down yet
   * - `stopped`: the owner has said that it serves nothing, or was evicted
   */
  readonly presence: 'up' | 'disconnected' | 'silent' | 'down' | 'stopped';
  /** The resources of a worker; `null` for a broker. */
  readonly resources: ReadonlySet<string> | null;
}

/**
 * What is known about one shard. A caller may leave out an optional fact, and then gets the best answer that
 * the other facts allow.
 */
export interface ShardFacts {
  readonly resource: string;
  readonly isExclusive: boolean;
  /** The result of `rowCause` for the shard's row. */
  readonly ofRow: ShardCause | null;
  readonly owner: ShardOwner | null;
  /**
   * Set only if the resource is for workers and no worker is running: whether the last workers crashed or
   * stopped cleanly.
   */
  readonly lastWorkers?: 'crashed' | 'stopped' | undefined;
  readonly reported?: ReportedCause | 'unreported' | undefined;
  /** Whether the owner says that its copy is loading. */
  readonly isLoading?: boolean;
  /** Whether the owner is unreachable, or is reached by none of the followers. */
  readonly isNotReached?: boolean;
  /** Whether the shard has been starting or handing over for longer than that should take. */
  readonly isOverdue?: boolean;
  /** Whether the other facts may be out of date. */
  readonly isStale?: boolean;
}

const WHEN_OVERDUE: Partial<Record<ShardCause, ShardCause>> = {
  opening: 'not_confirmed',
  fenced: 'not_drained',
  activating: 'slow_activation',
  loading: 'slow_load',
};

/** Returns why a shard is not simply served, or `null` if it is. */
export function diagnoseShard(facts: ShardFacts): ShardCause | null {
  if (facts.isStale === true) return 'no_quorum';
  if (facts.lastWorkers === 'stopped') return 'scaled_to_zero';
  if (facts.ofRow === 'parked') return 'parked';
  const cause = ownerCause(facts) ?? loadCause(facts) ?? facts.ofRow ?? facts.reported ?? null;
  if (cause === null) return facts.isNotReached === true ? 'owner_cut_off' : null;
  if (facts.lastWorkers === 'crashed' && cause !== 'owner_cut_off') return 'no_worker';
  return (facts.isOverdue === true ? WHEN_OVERDUE[cause] : undefined) ?? cause;
}

export function conditionFor(cause: ShardCause | null): Condition {
  return cause === null ? 'served' : SHARD_CAUSES[cause].condition;
}

/**
 * Whether a router should send a request to the shard's owner. If the condition is unknown, an owner that may
 * still serve is the best guess.
 */
export function isWorthTrying(cause: ShardCause | null): boolean {
  const condition = conditionFor(cause);
  return condition === 'served' || condition === 'unknown' || condition === 'refusing_appends';
}

/** Returns why the shard is not simply served, judging by its row alone, or `null`. */
export function rowCause(
  row:
    | Pick<Assignment, 'leader' | 'inSync' | 'state' | 'epoch' | 'failed' | 'parked' | 'failedCopies'>
    | undefined,
  minInSync = 1,
): ShardCause | null {
  if (row === undefined) return 'not_placed';
  if (row.parked !== undefined) return 'parked';
  if (row.failedCopies !== undefined && lastFailedCopy(row) !== undefined) return 'copy_failed';
  if (!row.inSync.includes(row.leader)) return 'owner_lacks_records';
  if (row.state !== 'active') return row.state === 'assigning' ? 'opening' : 'fenced';
  if (isFailing(row)) return 'handler_fails';
  return row.inSync.length < minInSync ? 'too_few_in_sync' : null;
}

/**
 * Returns the failed copy in sync that keeps a shard from being served, if there is one. A failed leader stays in sync only
 * while no other copy can take over.
 */
export function lastFailedCopy(
  row: Pick<Assignment, 'leader' | 'inSync' | 'failedCopies'>,
): FailedCopy | undefined {
  const failed = row.failedCopies?.filter(({ broker }) => row.inSync.includes(broker)) ?? [];
  return failed.length === row.inSync.length ? failed[0] : failed.find(({ broker }) => broker === row.leader);
}

/** Returns what a broker's row tells about that broker as the owner of a shard. */
export function shardOwnerOf(broker: Broker): ShardOwner {
  const { labels } = broker;
  return {
    presence: isServing(broker) ? 'up' : hasDeparted(broker) ? 'stopped' : 'down',
    resources: hasWorkerLabel(labels)
      ? new Set(namedResources(labels).map(({ resource }) => resource))
      : null,
  };
}

function loadCause({ isLoading, ofRow }: ShardFacts): ShardCause | null {
  if (isLoading !== true) return null;
  if (ofRow === 'opening') return 'loading';
  // An owner that loads after it has confirmed the shard has stopped serving it.
  return ofRow === null || ofRow === 'too_few_in_sync' ? 'slow_load' : null;
}

function ownerCause({ resource, isExclusive, ofRow, owner }: ShardFacts): ShardCause | null {
  if (ofRow === 'not_placed' || ofRow === 'awaits_disks') return null;
  if (owner === null || owner.presence === 'stopped') return 'owner_down';
  if (owner.resources?.has(resource) === false) return 'resource_dropped';
  const mayServeOn = !isExclusive && ofRow === null;
  if (owner.presence === 'down') return mayServeOn ? 'owner_cut_off' : 'owner_down';
  if (owner.presence === 'silent') return mayServeOn ? 'owner_cut_off' : 'owner_silent';
  if (owner.presence === 'disconnected' && ofRow === null) return 'owner_disconnected';
  return ofRow === 'owner_lacks_records' && owner.resources !== null ? 'owner_restarted' : null;
}
