import { isFailing } from '../../../placement/model/index.ts';
import type { UnservedMessage } from '../../protocol/index.ts';
import {
  rowsWithCopyOn,
  shardIdOf,
  type AssignmentRow,
  type BrokerRow,
  type StateView,
} from '../../state/index.ts';

/** The input of the rules that decide which workers back off and which shards are parked. */
export interface Facts {
  readonly state: StateView;
  /** Cluster time, ms. */
  readonly nowMs: number;
  /** How much later than usual a heartbeat may come. */
  readonly heartbeatDelayMs: number;
  /** Returns the workers of a resource, including the workers that are gone. */
  readonly workersOf: (resource: string) => readonly BrokerRow[];
  readonly isHeard: (worker: BrokerRow) => boolean;
  /** Returns the shards that the worker listed as unserved in its last heartbeat. */
  readonly unservedBy: (worker: BrokerRow) => readonly UnservedMessage[];
}

/**
 * Returns how a shard fares on its owner. It checks both the heartbeat and the row, because a heartbeat
 * reports the first failure of a handler, and the row only the third.
 */
export function assessShard(
  facts: Facts,
  row: AssignmentRow,
  owner: BrokerRow,
): 'works' | 'fails' | 'pending' {
  const cause = facts.unservedBy(owner).find(({ shards }) => shardIdOf(row) in shards)?.cause;
  if (isFailing(row) || cause === 'handler_fails') return 'fails';
  return row.state === 'active' && cause === undefined ? 'works' : 'pending';
}

/**
 * Returns the shards that the worker owns. Parked shards are left out: a parked shard still names its last
 * worker, but has no owner.
 */
export function ownedBy(state: StateView, { id }: BrokerRow): AssignmentRow[] {
  return rowsWithCopyOn(state, id).filter(({ leader, parked }) => leader === id && parked === undefined);
}

/** Whether any placed shard of the resource passes the test `fits`. */
export function hasShard(state: StateView, resource: string, fits: (row: AssignmentRow) => boolean): boolean {
  const { shards = 0 } = state.resources.get(resource) ?? {};
  for (let number = 0; number < shards; number++) {
    const row = state.assignments.get(`${resource}/${number}`);
    if (row !== undefined && fits(row)) return true;
  }
  return false;
}
