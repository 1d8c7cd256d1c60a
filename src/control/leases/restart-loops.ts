import { isServing } from '../../../placement/model/index.ts';
import type { AssignmentRow, BrokerRow, Change, StateView } from '../../state/index.ts';
import { leaseEndMs } from './liveness.ts';
import type { LeaseRecord } from './long-leases.ts';
import type { BrokerTimings } from './timings.ts';

interface Unserved {
  /** The generation of the newest row that was seen. */
  readonly generation: number;
  /** The end of the last lease under which the shard could have been served, cluster time in ms. */
  readonly leasedUntilMs: number;
}

/**
 * Tracks the shards whose leader registers again and again without serving them. Each new process gets a
 * lease, which would delay a failover for ever. But only the lease of the last process that could serve a
 * shard needs to end before another copy leads.
 */
export class RestartLoops {
  readonly #state: LeaseRecord;
  readonly #timings: BrokerTimings;
  readonly #shards = new Map<string, Unserved>();
  /** The broker row that the current entry has replaced by a new incarnation, with that entry's revision. */
  #replaced: { readonly row: BrokerRow; readonly revision: number } | null = null;

  constructor(state: LeaseRecord, timings: BrokerTimings) {
    this.#state = state;
    this.#timings = timings;
  }

  /** Follows one change of the state. Call it for every change, in order. */
  note(change: Change): void {
    if (change.kind === 'removed') this.#shards.delete(change.shard);
    else if (change.kind === 'assignment') this.#noteRow(change.assignment, change.previous);
    else if (change.kind === 'broker') {
      const { broker, previous } = change;
      const isRestart = previous !== undefined && this.#isRestart(previous, broker);
      this.#replaced = isRestart ? { row: previous, revision: broker.revision } : null;
    }
  }

  /** Forgets all shards. Call it if changes were missed, because the tracked times may then be wrong. */
  clear(): void {
    this.#shards.clear();
  }

  has(shard: string): boolean {
    return this.#shards.has(shard);
  }

  /** Returns `Reports.leaderLeasedUntilMs`. */
  leases(
    { assignments }: Pick<StateView, 'assignments'>,
    shards: Iterable<string> = this.#shards.keys(),
  ): Map<string, number> {
    const leases = new Map<string, number>();
    for (const shard of shards) {
      const known = this.#shards.get(shard);
      if (known && assignments.get(shard)?.generation === known.generation)
        leases.set(shard, known.leasedUntilMs);
    }
    return leases;
  }

  /**
   * Whether a new process registered before the shards of the previous process were free to go, however that
   * process ended.
   */
  #isRestart(previous: BrokerRow, broker: BrokerRow): boolean {
    if (previous.imported || previous.incarnation >= broker.incarnation) return false;
    return isServing(previous) || leaseEndMs(previous, this.#timings, this.#state) > broker.registeredAtMs;
  }

  #noteRow(row: AssignmentRow, previous: AssignmentRow | null): void {
    const { shard, generation } = row;
    const goesOn = previous?.leader === row.leader && !mayBeServed(previous) && !mayBeServed(row);
    const leasedUntilMs = goesOn ? (this.#shards.get(shard)?.leasedUntilMs ?? this.#leaseBefore(row)) : null;
    if (leasedUntilMs === null) this.#shards.delete(shard);
    else this.#shards.set(shard, { generation, leasedUntilMs });
  }

  /**
   * Returns the end of the lease that the shard was waiting for before its leader registered again. Returns
   * `null` if the row was not changed by that registration.
   */
  #leaseBefore({ leader, revision }: AssignmentRow): number | null {
    const replaced = this.#replaced;
    if (replaced?.row.id !== leader || replaced.revision !== revision) return null;
    return leaseEndMs(replaced.row, this.#timings, this.#state);
  }
}

/** Whether the present process of the leader has confirmed the shard and is in sync. */
function mayBeServed({ leader, inSync, state, served }: AssignmentRow): boolean {
  return (state !== 'assigning' || served === 'leader') && inSync.includes(leader);
}
