import { versionOf } from '../features.ts';
import type { Assignment } from '../shard/assignment.ts';
import { isServing, MODES, type Broker } from '../broker/broker.ts';
import { failureOf } from '../shard/copy-facts.ts';
import { MOST_TRIES } from '../shard/failures.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';
import { isRestricted } from '../shard/home.ts';
import { resourceKey } from '../fields/names.ts';
import type { Policy } from '../policy.ts';
import { resourceRow, type Resource } from '../resource/resource.ts';
import type { StepName } from '../shard/step.ts';

/**
 * The events that ask for a new layout.
 *
 * - `settles`: the layout is made once no further event has come for `settleMs`. Otherwise it is made at
 *   once.
 * - `replaces`: the new layout always replaces the current layout. Otherwise it does so only if it reaches a
 *   different result.
 */
export const EVENTS = {
  broker_joined: { settles: true, replaces: true },
  broker_registered: { settles: true, replaces: true },
  broker_changed: { settles: true, replaces: true },
  broker_drained: { settles: true, replaces: true },
  broker_undrained: { settles: true, replaces: true },
  broker_removed: { settles: true, replaces: true },
  maintenance_began: { settles: false, replaces: true },
  maintenance_ended: { settles: false, replaces: true },
  cordon_began: { settles: false, replaces: true },
  cordon_ended: { settles: true, replaces: true },
  damping_began: { settles: true, replaces: true },
  damping_ended: { settles: true, replaces: true },
  broker_down: { settles: false, replaces: true },
  broker_left: { settles: false, replaces: true },
  broker_lost: { settles: false, replaces: true },
  broker_stopping: { settles: false, replaces: true },
  broker_stopped: { settles: false, replaces: true },
  broker_evicted: { settles: false, replaces: true },
  broker_readmitted: { settles: true, replaces: false },
  disk_degraded: { settles: false, replaces: true },
  disk_recovered: { settles: true, replaces: true },
  resource_created: { settles: true, replaces: true },
  resource_changed: { settles: true, replaces: true },
  resource_renamed: { settles: true, replaces: false },
  resource_deleted: { settles: true, replaces: true },
  policy_changed: { settles: true, replaces: true },
  move_requested: { settles: false, replaces: true },
  move_cancelled: { settles: true, replaces: true },
  move_failed: { settles: false, replaces: false },
  aim_missed: { settles: false, replaces: true },
  in_sync_changed: { settles: true, replaces: false },
  row_refused: { settles: false, replaces: false },
  time_passed: { settles: false, replaces: false },
  leader_needed: { settles: false, replaces: true },
  imported: { settles: false, replaces: true },
  rebalance: { settles: false, replaces: true },
  load_changed: { settles: true, replaces: false },
  size_changed: { settles: true, replaces: false },
} as const;

const EVENT_NAMES = Object.keys(EVENTS) as (keyof typeof EVENTS)[];

/** The fields of a cause: an event, and the broker, resource or shard that the event happened to. */
export const causeFields = {
  event: {
    type: 'oneOf',
    of: EVENT_NAMES,
    added: { load_changed: versionOf('measures'), size_changed: versionOf('prices') },
    meaning: 'what happened',
  },
  broker: { type: 'id', optional: true, meaning: 'the broker that it happened to' },
  resource: { type: 'text', optional: true, meaning: 'the resource that it happened to' },
  shard: { type: 'shard', optional: true, meaning: 'the shard that it happened to' },
} as const satisfies FieldTable;

export interface Cause extends RowOf<typeof causeFields> {}

/** An event that no layout has answered yet. A later event has a higher `serial`. */
export const pendingFields = {
  serial: { type: 'counter' },
  atMs: { type: 'counter' },
  cause: { type: 'record', of: causeFields },
} as const satisfies FieldTable;

export interface PendingEvent extends RowOf<typeof pendingFields> {}

const MOST_OF_A_KIND = 3;
/** Events that keep coming delay their layout by at most this many times `settleMs`. */
const MOST_SETTLES = 10;

/**
 * Returns the list with one more event. Of each kind of event the list keeps only the first two and the last,
 * so its length is bounded.
 */
export function withEvent(events: readonly PendingEvent[], next: PendingEvent): readonly PendingEvent[] {
  const replaced = events.filter(({ cause }) => cause.event === next.cause.event)[MOST_OF_A_KIND - 1];
  return [...events.filter((event) => event !== replaced), next];
}

/** Whether one of these events replaces the current layout. */
export function isOutdated(events: readonly PendingEvent[]): boolean {
  return events.some(({ cause }) => EVENTS[cause.event].replaces);
}

/** When these events must be answered, cluster time in ms; `Infinity` if there are none. */
export function dueAtMs(events: readonly PendingEvent[], { settleMs }: Policy): number {
  const first = events[0];
  const last = events.at(-1);
  if (first === undefined || last === undefined) return Infinity;
  if (events.some(({ cause }) => !EVENTS[cause.event].settles)) return 0;
  return Math.min(last.atMs + settleMs, first.atMs + MOST_SETTLES * settleMs);
}

/**
 * Returns the event that a change of a broker's row causes, or `null` if placement does not depend on the
 * change.
 */
export function brokerEvent(before: Broker | undefined, after: Broker): Cause | null {
  const broker = after.id;
  if (before === undefined) return { event: 'broker_joined', broker };
  const event = before.incarnation === after.incarnation ? departureEvent(before, after) : null;
  if (event !== null) return { event, broker };
  if (before.lifecycle !== after.lifecycle && !isServing(after)) {
    return { event: after.lifecycle === 'down' ? 'broker_down' : 'broker_left', broker };
  }
  if (before.drain !== after.drain)
    return { event: after.drain ? 'broker_drained' : 'broker_undrained', broker };
  const mode = MODES.find((name) => (before[name] === undefined) !== (after[name] === undefined));
  if (mode !== undefined)
    return { event: `${mode}_${after[mode] === undefined ? 'ended' : 'began'}`, broker };
  if (
    differs(before, after, ['zone', 'weight', 'maxShards', 'unreachable']) ||
    endsTrial(before, after) ||
    !hasSameLabels(before, after)
  )
    return { event: 'broker_changed', broker };
  return differs(before, after, ['incarnation', 'lifecycle']) ? { event: 'broker_registered', broker } : null;
}

function endsTrial(before: Broker, after: Broker): boolean {
  return before.incarnation === after.incarnation && before.untried !== after.untried;
}

function departureEvent(before: Broker, after: Broker): Cause['event'] | null {
  if (before.evicted !== after.evicted) return after.evicted ? 'broker_evicted' : 'broker_readmitted';
  if (before.shutdown !== after.shutdown && after.shutdown && after.lifecycle !== 'left')
    return `broker_${after.shutdown}`;
  if (!isServing(after)) return null;
  if (before.disk !== after.disk) return after.disk ? 'disk_degraded' : 'disk_recovered';
  return before.shutdown === after.shutdown ? null : 'broker_changed';
}

const PLACED_BY = ['shards', 'replicationFactor', 'zonePolicy', 'constraints', 'leaderZones'] as const;

/** Returns the event that a change of a resource causes, or `null`. A change of labels causes no event. */
export function resourceEvent(before: Resource | undefined, after: Resource): Cause | null {
  const resource = resourceKey(after);
  if (before === undefined) return { event: 'resource_created', resource };
  if (before.name !== after.name) return { event: 'resource_renamed', resource };
  // Equal constraints may differ in the order of their keys.
  const counts =
    differs(before, after, PLACED_BY) && differs(resourceRow(before), resourceRow(after), PLACED_BY);
  return counts ? { event: 'resource_changed', resource } : null;
}

/**
 * Returns the event that a change of the policy causes, or `null`. Slots, time-outs and a pause concern only
 * the walk, so changing them keeps the layout and its approval.
 */
export function policyEvent(before: Policy, after: Policy): Cause | null {
  const counts = differs(before, after, [
    'zonePolicy',
    'balanceTotals',
    'copyTolerance',
    'restoreAfterMs',
    'approval',
    'leaderZones',
    'loadTolerance',
    'sizeTolerance',
    'copyBudget',
    'copyBudgetBytes',
  ]);
  return counts ? { event: 'policy_changed' } : null;
}

/** Returns the event that new loads cause, or `null` if the policy ignores load. */
export function loadEvent({ loadTolerance = null }: Policy): Cause | null {
  return loadTolerance === null ? null : { event: 'load_changed' };
}

/** Returns the event that new sizes cause, or `null` if the policy has no `sizeTolerance`. */
export function sizeEvent({ sizeTolerance = null }: Policy): Cause | null {
  return sizeTolerance === null ? null : { event: 'size_changed' };
}

/**
 * Returns the event that a leader's report of the in-sync set causes, or `null`. A change for the destination
 * of a move is expected, and causes no event.
 */
export function inSyncEvent(row: Assignment, inSync: readonly string[]): Cause | null {
  const { shard, aim, move } = row;
  const changed = row.replicas.filter(
    (id) => id !== move?.to && inSync.includes(id) !== row.inSync.includes(id),
  );
  if (changed.length === 0) return null;
  const losesSuccessor = changed.some(
    (id) => id === aim?.leader && id !== row.leader && !inSync.includes(id),
  );
  return { event: losesSuccessor ? 'aim_missed' : 'in_sync_changed', shard };
}

/**
 * Returns the event that a written step causes, or `null`. A step causes an event if the row has not gone the
 * way that the layout expected.
 */
export function stepEvent(
  before: Assignment | undefined,
  after: Assignment,
  step: StepName,
  byHand: boolean,
  leader: Broker | undefined,
): Cause | null {
  const { shard, aim } = after;
  if (byHand) return { event: step === 'abandon' ? 'move_cancelled' : 'move_requested', shard };
  if (before === undefined) return null;
  const hasFailed = after.failedMoves > before.failedMoves;
  if (step === 'abandon' && hasFailed && aim !== undefined) {
    const to = before.move?.to ?? '';
    const times = after.failures?.find((failure) => failure.to === to)?.times ?? 0;
    const canRepeat = before.move?.copied === true || after.inSync.includes(to);
    if (times < MOST_TRIES && canRepeat) return { event: 'move_failed', shard };
  }
  const dropped = after.move?.drops ?? before.replicas.find((id) => !after.replicas.includes(id)) ?? null;
  // No layout plans the replacement of a failed copy, so the current one may still aim at that copy.
  if (step === 'join' && after.move?.reason === 'restore' && failureOf(before, dropped ?? ''))
    return { event: 'aim_missed', shard };
  // A surplus copy that is out of sync is dropped whatever zones and balance say. Its broker may now be the
  // best place for a new copy, so plan again.
  if (step === 'drop' && !before.inSync.includes(dropped ?? '')) return { event: 'in_sync_changed', shard };
  // During an absence, a leadership moves only to existing copies. The copy that has just been seated may be
  // a better leader, so plan again.
  if (step === 'seat' && (before.home !== undefined || isRestricted(leader)))
    return { event: 'in_sync_changed', shard };
  const isOther = (step === 'fence' || step === 'cutOver') && dropped !== before.move?.drops;
  const dropsKept = isOther && dropped !== null && (before.aim?.replicas.includes(dropped) ?? true);
  return step === 'abandon' || hasFailed || dropsKept ? { event: 'aim_missed', shard } : null;
}

function hasSameLabels({ labels: a = {} }: Broker, { labels: b = {} }: Broker): boolean {
  return !differs(a, b, Object.keys({ ...a, ...b }));
}

function differs<Row>(before: Row, after: Row, keys: readonly (keyof Row)[]): boolean {
  return keys.some(
    (key) =>
      before[key] !== after[key] &&
      JSON.stringify(before[key] ?? null) !== JSON.stringify(after[key] ?? null),
  );
}
