import { isServing } from '../../../placement/model/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { rowsWithCopyOn, type BrokerRow, type StateView } from '../../state/index.ts';
import type { Leases } from '../leases/leases.ts';
import { RETURN_MS } from './lost-connections.ts';

/**
 * The nodes have lost a broker that has been silent for this many heartbeats. A node may have held the last one back for a
 * further quarter, which makes 2.5 s by default.
 */
const SILENT_BEATS = 2.25;
/** A broker that is this late may have failed together with the one that is declared down, in heartbeats. */
const LATE_BEATS = 1.25;

interface WitnessesOptions {
  readonly state: StateView;
  readonly leases: Leases;
  readonly clock: Clock;
  readonly nowMs: () => number;
  /** Declares a broker down. `late` are other brokers on which that entry must not rely. */
  readonly declare: (row: BrokerRow, late: readonly string[]) => Promise<void>;
}

/**
 * Declares a leader down early once two witnesses agree: the nodes have lost it, and so has every running follower that is in
 * sync with it (docs/internals/failover.md). Either alone may be a broken link, and then the usual timings hold. They also
 * hold for a damped broker, and while the nodes lack CPU.
 *
 * A long pause looks the same as a death. That costs a hand-over of each replicated shard, and the broker registers again.
 */
export class Witnesses {
  readonly #options: WitnessesOptions;
  readonly #timer: ResettableTimer;
  /** By follower: the leaders that its last heartbeat has called lost. */
  readonly #reports = new Map<string, ReadonlySet<string>>();
  /** One declaration runs at a time, so that failovers need not wait in the log behind those of a whole zone. */
  #isDeclaring = false;
  #isClosed = false;

  constructor(options: WitnessesOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  note({ broker, lostLeaders = [] }: HeartbeatParams): void {
    const known = lostLeaders.filter((id) => this.#options.state.brokers.has(id));
    if (known.length === 0) return void this.#reports.delete(broker);
    this.#reports.set(broker, new Set(known));
    this.judgeSoon();
  }

  /** Call it when a broker's connection has closed. */
  judgeSoon(): void {
    if (this.#reports.size > 0 && !this.#isClosed) this.#timer.set(this.#judge, 0);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.clear();
  }

  readonly #judge = (): void => {
    if (this.#isDeclaring) return;
    let soonestMs = Infinity;
    for (const row of this.#accused()) {
      const lostInMs = this.#lostInMs(row);
      if (lostInMs >= 1) soonestMs = Math.min(soonestMs, lostInMs);
      else if (this.#followersAgree(row)) return this.#declare(row);
    }
    if (soonestMs < Infinity) this.#timer.set(this.#judge, soonestMs);
  };

  /** Returns the brokers that some follower has lost, and that may be declared down early. */
  #accused(): BrokerRow[] {
    const { state, leases, nowMs } = this.#options;
    if (leases.liveness.patience > 1) return [];
    const ids = new Set<string>();
    for (const [follower, lost] of this.#reports) {
      if (isServing(state.brokers.get(follower))) for (const id of lost) ids.add(id);
      else this.#reports.delete(follower);
    }
    return [...ids]
      .flatMap((id) => state.brokers.get(id) ?? [])
      .filter((row) => isServing(row) && row.damping === undefined)
      .filter((row) => leases.liveness.mayLease(row.id) && leases.confirmsReads(row, nowMs()));
  }

  /** Returns in how many ms the nodes will have lost the broker, unless they hear it. */
  #lostInMs(row: BrokerRow): number {
    const { liveness } = this.#options.leases;
    const closedForMs = liveness.closedForMs(row);
    return closedForMs === null
      ? SILENT_BEATS * liveness.heartbeatMs - liveness.awakeSilenceMs(row)
      : RETURN_MS - closedForMs;
  }

  /**
   * A follower that was itself cut off a moment ago proves nothing, since one short fault would supply both witnesses. So the
   * nodes must have heard one of the followers throughout. To ask that of all would slow down the loss of a zone with a node.
   */
  #followersAgree({ id }: BrokerRow): boolean {
    const { state, leases } = this.#options;
    const followers = new Set(
      rowsWithCopyOn(state, id).flatMap(({ leader, inSync }) => (leader === id ? inSync : [])),
    );
    const running = [...followers]
      .flatMap((follower) => state.brokers.get(follower) ?? [])
      .filter((row) => isServing(row) && this.#lostInMs(row) >= 1);
    const { liveness } = leases;
    return (
      running.every((row) => this.#reports.get(row.id)?.has(id) === true) &&
      running.some((row) => liveness.steadyForMs(row) >= SILENT_BEATS * liveness.heartbeatMs)
    );
  }

  #declare(row: BrokerRow): void {
    const { state, leases, declare } = this.#options;
    const { liveness } = leases;
    const late = [...state.brokers.values()]
      .filter(
        (other) => isServing(other) && liveness.awakeSilenceMs(other) > LATE_BEATS * liveness.heartbeatMs,
      )
      .map(({ id }) => id);
    this.#isDeclaring = true;
    declare(row, late).then(
      () => {
        this.#isDeclaring = false;
        this.judgeSoon();
      },
      // The next heartbeat of a witness tries again.
      () => (this.#isDeclaring = false),
    );
  }
}
