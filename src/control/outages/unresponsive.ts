import { isServing, policyInForce, type Assignment } from '../../../placement/model/index.ts';
import type { AssignmentRow, StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import type { OffsetBook } from '../reports/offset-book.ts';
import type { BrokerTimings } from '../leases/timings.ts';

/**
 * A broker counts as unresponsive after this many missed deadlines. One miss is enough if the broker says
 * that its disk has failed.
 */
const MOST_MISSES = 3;
/** A broker's misses are forgotten after this many periods without another miss. */
const FORGET_AFTER_PERIODS = 60;
/**
 * A broker counts as late for this many periods after a miss. After that, balance gives the broker shards
 * again.
 */
const LATE_FOR_PERIODS = 12;

type Duty = 'confirm' | 'drain';

/**
 * A broker that has missed deadlines. `confirm` and `drain` count its misses since it last performed that
 * duty.
 */
export interface Suspect extends Record<Duty, number> {
  readonly broker: string;
  readonly incarnation: number;
  lastAtMs: number;
  /** Whether `takeDue` has already judged the broker since its last miss. */
  isJudged: boolean;
  /** Why the broker was not evicted although it is unresponsive, or `null`. */
  spared: string | null;
}

/**
 * Finds leaders that send heartbeats, but do not confirm or drain their shards. A broker is charged at most
 * one miss in each period of `fenceTimeoutMs`, however many shards wait, so one short stall never evicts it.
 * Times are cluster time, ms.
 */
export class Unresponsive {
  readonly #state: StateView;
  readonly #liveness: Liveness;
  readonly #reports: OffsetBook;
  readonly #timings: BrokerTimings;
  readonly #suspects = new Map<string, Suspect>();

  constructor(state: StateView, liveness: Liveness, reports: OffsetBook, timings: BrokerTimings) {
    this.#state = state;
    this.#liveness = liveness;
    this.#reports = reports;
    this.#timings = timings;
  }

  /** The unresponsive brokers that were not evicted. */
  get spared(): { broker: string; why: string }[] {
    return [...this.#suspects.values()].flatMap(({ broker, spared: why }) =>
      why === null ? [] : [{ broker, why }],
    );
  }

  /**
   * Clears a broker's misses of one duty, because the broker has now performed that duty for some shard. Even
   * if that was too late, the broker is slow at worst.
   */
  responded(broker: string, duty: Duty): void {
    const suspect = this.#suspects.get(broker);
    if (suspect === undefined) return;
    suspect[duty] = 0;
    if (suspect.confirm + suspect.drain === 0) this.#suspects.delete(broker);
  }

  /** Counts a miss if this write gives up waiting for the shard's leader to confirm or drain. */
  changed(before: AssignmentRow, after: Assignment, nowMs: number): void {
    if (after.failedMoves <= before.failedMoves || after.epoch === before.epoch) return;
    if (before.state === 'assigning') this.#miss(before, 'confirm', nowMs);
    if (before.state === 'draining' && !before.drained && !this.#waitedForCopy(before))
      this.#miss(before, 'drain', nowMs);
  }

  /**
   * Returns the brokers to evict now. A broker is returned at most once after each miss.
   *
   * @param overdue - the shards that have waited too long for their confirmation
   */
  takeDue(overdue: Iterable<string>, nowMs: number): Suspect[] {
    const { brokers } = this.#state;
    for (const { broker, incarnation, lastAtMs } of this.#suspects.values()) {
      const row = brokers.get(broker);
      const isOld = nowMs - lastAtMs > FORGET_AFTER_PERIODS * this.#periodMs;
      if (isOld || row?.incarnation !== incarnation || !isServing(row)) this.#suspects.delete(broker);
    }
    this.#countOverdue(overdue, nowMs);
    return [...this.#suspects.values()].filter((suspect) => this.#judge(suspect, nowMs));
  }

  /**
   * Returns the brokers that have recently missed a deadline to confirm, for `Reports.late`.
   *
   * @param overdue - the shards that have waited too long for their confirmation
   */
  late(overdue: Iterable<string>, nowMs: number): Set<string> {
    this.#countOverdue(overdue, nowMs);
    const late = [...this.#suspects.values()].filter(
      ({ broker, incarnation, confirm, lastAtMs }) =>
        confirm > 0 &&
        nowMs - lastAtMs < LATE_FOR_PERIODS * this.#periodMs &&
        this.#state.brokers.get(broker)?.incarnation === incarnation,
    );
    return new Set(late.map(({ broker }) => broker));
  }

  #countOverdue(overdue: Iterable<string>, nowMs: number): void {
    for (const shard of overdue) {
      const row = this.#state.assignments.get(shard);
      if (row !== undefined) this.#miss(row, 'confirm', nowMs);
    }
  }

  get #periodMs(): number {
    return Math.max(this.#state.policy.fenceTimeoutMs, this.#timings.leaseMs);
  }

  #judge(suspect: Suspect, nowMs: number): boolean {
    const most = this.#state.brokers.get(suspect.broker)?.disk === 'failed' ? 1 : MOST_MISSES;
    if (suspect.isJudged || suspect.confirm + suspect.drain < most) return false;
    suspect.isJudged = true;
    const other = this.#suspects
      .values()
      .find((each) => each !== suspect && nowMs - each.lastAtMs < MOST_MISSES * this.#periodMs);
    if (!policyInForce(this.#state.policy).evictUnresponsive) suspect.spared = 'evictUnresponsive is off';
    else if (other !== undefined)
      suspect.spared = `${other.broker} is late too, so the cause may lie elsewhere`;
    else return true;
    return false;
  }

  #miss({ leader: broker, inSync }: Assignment, duty: Duty, nowMs: number): void {
    const row = this.#state.brokers.get(broker);
    if (row === undefined || !inSync.includes(broker) || !this.#liveness.sessionLives(row)) return;
    const { incarnation } = row;
    const suspect = this.#suspects.get(broker) ?? {
      broker,
      incarnation,
      confirm: 0,
      drain: 0,
      lastAtMs: -Infinity,
      isJudged: false,
      spared: null,
    };
    if (nowMs - suspect.lastAtMs < this.#periodMs) return;
    suspect[duty]++;
    suspect.lastAtMs = nowMs;
    suspect.isJudged = false;
    this.#suspects.set(broker, suspect);
  }

  /**
   * Whether a fenced leader could not drain because it was waiting for a copy that was behind or silent. Such
   * a leader is not to blame, provided that it has reported since the fence.
   */
  #waitedForCopy(fenced: Assignment): boolean {
    if (this.#reports.destinationFellBehind(fenced)) return true;
    // A leader with a failed disk is to blame anyway, because it cannot read the records that the copy lacks.
    if (this.#state.brokers.get(fenced.leader)?.disk === 'failed') return false;
    const { shard, epoch, leader, inSync, move } = fenced;
    const report = this.#reports.offsets(shard);
    if (report === null || report.generation < epoch) return false;
    return [...inSync, move?.to ?? leader].some((id) => {
      const row = this.#state.brokers.get(id);
      const isHeard = row !== undefined && this.#liveness.sessionLives(row);
      return id !== leader && (!isHeard || report.followers[id] !== report.leaderOffset);
    });
  }
}
