import type { Cause } from './event.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';
import { splitShard } from '../fields/names.ts';
import { inOrder } from '../fields/order.ts';

/**
 * The most pauses and cancellations that a cluster can have at once. A cancellation of all moves does not
 * count, so it always fits.
 */
export const MAX_STOPS = 1_000;
/** How long a pause lasts if the operator gives no time, ms. */
export const DEFAULT_PAUSE_MS = 24 * 3_600_000;

/** The fields that select the moves that a pause or a cancellation applies to. */
export const scopeFields = {
  scope: {
    type: 'oneOf',
    of: ['all', 'broker', 'resource', 'shard'],
    meaning:
      'which moves it stops; for a broker, those from it and to it. A pause is of a broker or a resource',
  },
  name: { type: 'text', default: '', meaning: '`b2`, `stream:orders` or `stream:orders/3`; empty for `all`' },
} as const satisfies FieldTable;

/** All moves, or those of a broker, resource or shard. */
export interface Scope extends RowOf<typeof scopeFields> {}

/**
 * The fields of a *stop*, which is a pause or a cancellation. A stop does not change the layout: the moves
 * that it covers merely do not start.
 */
export const stopFields = {
  kind: {
    type: 'oneOf',
    of: ['paused', 'cancelled'],
    meaning: 'a pause lasts for a time, a cancellation until a broker, a resource or the policy changes',
  },
  ...scopeFields,
  untilMs: {
    type: 'counter',
    nullable: true,
    default: null,
    meaning: 'when a pause ends; `null` for a cancellation',
  },
  reason: { type: 'text', default: '', meaning: "the operator's words, at most 256 bytes" },
} as const satisfies FieldTable;

/** A pause or a cancellation of some moves. */
export interface Stop extends RowOf<typeof stopFields> {}

/** Returns the stop with its fields in the order of the cluster file. */
export const stopRow: (stop: Stop) => Stop = inOrder(stopFields);

/**
 * A pause or cancellation, with the number of moves that wait for it to end. Drains and re-replications count
 * as `needed`.
 */
export interface StoppedMoves extends Stop {
  readonly needed: number;
  readonly optional: number;
}

/** An operator's request to begin, prolong or end a pause. */
export const pauseFields = {
  scope: { type: 'oneOf', of: ['broker', 'resource'] },
  name: scopeFields.name,
  /** How long the pause lasts from now, ms. `null` ends the pause. */
  forMs: { type: 'integer', min: 1, max: 365 * DEFAULT_PAUSE_MS, nullable: true },
  /** Why the moves are paused. When a pause is prolonged, an empty text keeps the old reason. */
  reason: stopFields.reason,
} as const satisfies FieldTable;

/** A request to begin, prolong or end a pause. */
export interface PauseChange extends RowOf<typeof pauseFields> {}

type Stops = readonly Stop[];

/**
 * Returns the stops after a request to begin, prolong or end a pause at `nowMs` (cluster time). Like the
 * other functions here, it returns the same list if nothing changes.
 */
export function withPause(stops: Stops, { scope, name, forMs, reason }: PauseChange, nowMs: number): Stops {
  const old = stops.find((stop) => stop.kind === 'paused' && stop.scope === scope && stop.name === name);
  const others = without(stops, (stop) => stop === old);
  if (forMs === null) return others;
  return [
    ...others,
    { kind: 'paused', scope, name, untilMs: nowMs + forMs, reason: reason || (old?.reason ?? '') },
  ];
}

function covers(wider: Scope, { scope, name }: Scope): boolean {
  return wider.scope === 'all' || (wider.scope === scope && wider.name === name);
}

export function isCancelled(stops: Stops, scope: Scope): boolean {
  return stops.some((stop) => stop.kind === 'cancelled' && covers(stop, scope));
}

/**
 * Returns the stops with a new cancellation at their end, in place of those that it covers. A repeated order is thus as new
 * as any other, and outlasts a layout that began before it.
 */
export function withCancellation(stops: Stops, order: Scope): Stops {
  const others = without(stops, (stop) => stop.kind === 'cancelled' && covers(order, stop));
  return [...others, { kind: 'cancelled', scope: order.scope, name: order.name, untilMs: null, reason: '' }];
}

/** Returns why a cluster cannot have all these stops, or `null`. */
export function tooManyStops(stops: Stops): string | null {
  if (stops.filter(({ scope }) => scope !== 'all').length <= MAX_STOPS) return null;
  return `a cluster has at most ${MAX_STOPS} pauses and cancellations: end some, or use \`evenkeel placement pause\` or \`evenkeel move cancel --all\``;
}

/**
 * The events that do not end a cancellation. Most of them occur whenever shards move, so a cancellation would
 * otherwise end itself.
 */
const ROUTINE: ReadonlySet<Cause['event']> = new Set([
  'move_requested',
  'move_cancelled',
  'move_failed',
  'aim_missed',
  'in_sync_changed',
  'load_changed',
  'size_changed',
  'row_refused',
  'time_passed',
  'leader_needed',
  'resource_renamed',
]);

/**
 * Returns the stops that remain after an event. A pause ends when its broker is removed or its resource is
 * deleted.
 */
export function stopsAfter(stops: Stops, { event, broker, resource }: Cause): Stops {
  if (ROUTINE.has(event)) return stops;
  const gone = event === 'broker_removed' || event === 'resource_deleted' ? (broker ?? resource) : undefined;
  return without(stops, ({ kind, name }) => kind === 'cancelled' || name === gone);
}

/**
 * Returns the stops that remain after a new layout. The loss of a broker is only known from a layout's
 * causes, and ends the cancellations, because re-replication must start.
 *
 * @param later - how many of the newest cancellations were ordered while the layout was being made, and so stay
 */
export function stopsAfterLayout(stops: Stops, because: readonly Cause[], later = 0): Stops {
  if (!because.some(({ event }) => event === 'broker_lost')) return stops;
  const newestFirst = stops.filter(({ kind }) => kind === 'cancelled').toReversed();
  const ended = new Set(newestFirst.slice(later));
  return without(stops, (stop) => ended.has(stop));
}

/** Returns the stops after a resource has got another key. */
export function stopsRenamed(stops: Stops, { from, to }: { from: string; to: string }): Stops {
  const isOwn = ({ scope, name }: Stop): boolean =>
    (scope === 'shard' ? splitShard(name).resource : name) === from;
  if (!stops.some(isOwn)) return stops;
  return stops.map((stop) => (isOwn(stop) ? { ...stop, name: to + stop.name.slice(from.length) } : stop));
}

/** Returns the stops that are not over at `nowMs` (cluster time). */
export function stopsAt(stops: Stops, nowMs: number): Stops {
  return without(stops, ({ untilMs }) => untilMs !== null && untilMs <= nowMs);
}

/** When the first pause ends, cluster time in ms; `Infinity` if there is none. */
export function nextPauseEndMs(stops: Stops): number {
  return Math.min(...stops.map(({ untilMs }) => untilMs ?? Infinity));
}

function without(stops: Stops, ends: (stop: Stop) => boolean): Stops {
  return stops.some(ends) ? stops.filter((stop) => !ends(stop)) : stops;
}

/** The brokers that take part in a move. */
type Ends = Readonly<Record<'from' | 'to' | 'drops', string | null>>;

/**
 * Returns a function that finds a scope that covers a given move. A look-up takes constant time, however many
 * scopes there are.
 */
export function scopeFinder<S extends Scope>(
  scopes: readonly S[],
): (shard: string, move: Ends) => S | undefined {
  if (scopes.length === 0) return () => undefined;
  const byName = (wanted: Scope['scope']): Map<string | null, S> =>
    new Map(scopes.filter(({ scope }) => scope === wanted).map((one) => [one.name, one]));
  const brokers = byName('broker');
  const resources = byName('resource');
  const shards = byName('shard');
  const all = scopes.find(({ scope }) => scope === 'all');
  return (shard, { from, to, drops }) =>
    all ??
    brokers.get(to) ??
    brokers.get(from) ??
    brokers.get(drops) ??
    shards.get(shard) ??
    resources.get(splitShard(shard).resource);
}

/** Says what a stop holds back and how an operator ends it. */
export function stopText({ kind, scope, name, reason }: Stop): string {
  const moves = scope === 'all' ? 'all moves' : `moves ${scope === 'broker' ? 'from and to' : 'of'} ${name}`;
  if (kind === 'cancelled')
    return `${moves} are cancelled until the cluster changes or you run \`evenkeel placement rebalance\``;
  const why = reason === '' ? '' : ` (${reason})`;
  return `${moves} are paused${why}: \`evenkeel placement resume --${scope} ${name}\` lets them start`;
}
