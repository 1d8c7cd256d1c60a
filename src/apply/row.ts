import {
  rowAfterChange,
  hasFeature,
  isServing,
  splitShard,
  withLapses,
  type Assignment,
  type RowChange,
} from '../../placement/model/index.ts';
import { inShardOrder, type AssignmentRow, type ClusterState, type Served } from '../state/index.ts';
import type { Sliced } from './outcome.ts';

/** Finding or sorting this many rows takes as long as writing one. */
export const FINDS_PER_WRITE = 10;

/** The changes to one row, including the fields that only a live cluster has and a simulated one lacks. */
export type RowPatch = RowChange & Partial<Pick<AssignmentRow, 'drained' | 'stagedIncarnation' | 'served'>>;

interface RewriteOptions {
  readonly opensEpoch?: boolean;
  /** Whether a copy still has its log, as for `withLapses`. */
  readonly keepsLog?: (copy: string) => boolean;
}

/** Writes a changed row at the next generation. With `opensEpoch` it also starts a new epoch. */
export function rewrite(
  state: ClusterState,
  row: AssignmentRow,
  patch: RowPatch,
  { opensEpoch = false, keepsLog }: RewriteOptions = {},
): void {
  const written = rowAfterChange(row, patch, { opensEpoch, epochFloor: state.epochFloor });
  const next = notingLapses(state, written, row, keepsLog);
  state.putAssignment(next.drained && !keepsDrained(row, next) ? { ...next, drained: false } : next);
}

/** Returns the next row of a shard with its lapsed and eligible copies. Only a durable shard has any. */
export function notingLapses<Row extends Assignment>(
  state: ClusterState,
  next: Row,
  before: Assignment,
  keepsLog?: RewriteOptions['keepsLog'],
): Row {
  const isWhole = next.lapsed === undefined && next.inSync.length === next.replicas.length;
  if (isWhole || !hasFeature(state, 'lapsedCopies')) return next;
  const resource = state.resources.get(splitShard(next.shard).resource);
  return resource?.durable === true ? withLapses(next, before, resource.minInSync, keepsLog) : next;
}

/**
 * Writes a row again, so that its brokers learn of a new `minInSync`. The new generation refuses the reports of a leader that
 * goes by the old minimum. If the set reaches the new one, that leader may acknowledge at once, so no copy stays eligible.
 */
export function tellMinInSync(state: ClusterState, row: AssignmentRow, minInSync = 1): void {
  if (!hasFeature(state, 'lapsedCopies')) return state.putAssignment(row);
  const { eligible: _eligible, ...plain } = row;
  state.putAssignment(rowAfterChange(row.inSync.length < minInSync ? row : plain, {}, { opensEpoch: false }));
}

/**
 * Whether a fenced leader's report that it has drained still holds after the change. It does if the fence is
 * the same, and the destination is in sync.
 */
export function keepsDrained(row: Assignment, next: Assignment): boolean {
  return (
    row.state === 'draining' &&
    next.state === 'draining' &&
    next.epoch === row.epoch &&
    next.move !== null &&
    next.move.to === row.move?.to &&
    next.inSync.includes(next.move.to)
  );
}

/** Returns the rows with a copy on a broker, including the destinations of moves, in shard order. */
export function* rowsOn(
  state: ClusterState,
  broker: string,
  skips?: (row: AssignmentRow) => boolean,
): Sliced<AssignmentRow[]> {
  const found: AssignmentRow[] = [];
  let read = 0;
  for (const shard of state.shardsOn(broker)) {
    const row = state.assignments.get(shard);
    if (row === undefined)
      throw new Error(`${shard} has no row, though ${broker} is counted as having a copy`);
    if (skips?.(row) !== true) found.push(row);
    if (++read % FINDS_PER_WRITE === 0) yield;
  }
  return yield* inShardOrder(found, FINDS_PER_WRITE);
}

/**
 * Returns the value of `served` for a row whose leader is a new process that has not served the shard yet.
 */
export function servedBefore({ served }: AssignmentRow): Served {
  return served === 'never' ? 'never' : 'before';
}

/** Returns a function that tells whether a broker serves, by its lifecycle. */
export function servingIn(state: ClusterState): (broker: string) => boolean {
  return (broker) => isServing(state.brokers.get(broker));
}
