import {
  MAX_STOPPING_MS,
  nextModeEndMs,
  nextPauseEndMs,
  stopWaitMsOf,
} from '../../../placement/model/index.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { EvenkeelError } from '../../errors.ts';
import { proofAfterClose, type LeaseOver } from '../leases/proofs-of-death.ts';
import { longLeasesEntry } from '../leases/long-leases.ts';
import type { LeaderTerm } from '../leader-term.ts';
import type { ControlOptions } from '../options.ts';
import { isLarge } from '../outages/large.ts';
import { brokersToForget } from './forget.ts';
import { dueMinimums } from './minimums.ts';
import { UpkeepProposals } from './proposals.ts';
import { SilenceWatch } from './silence.ts';

/**
 * While a mode is on, or a broker with copies is gone, the leader writes an entry at least this often, ms. If
 * all nodes restart, cluster time continues from the last entry. Without these entries, such long waits would
 * lose all the time since that entry.
 */
const KEEP_TIME_MS = 10_000;
/** Rewriting this many rows takes some tens of milliseconds. */
const MANY_COPIES = 1_000;

/**
 * Proposes the Raft leader's own entries about brokers. At every tick it declares silent brokers down, lets
 * brokers leave that have asked to, forgets brokers that no assignment names, and ends modes and shutdowns
 * that have run out. If an entry fails, the next tick tries again.
 */
export class BrokerUpkeep {
  readonly #leaderTerm: LeaderTerm;
  readonly #options: ControlOptions;
  readonly #declaring = new Set<string>();
  readonly #silence: SilenceWatch;
  readonly #forgetting: UpkeepProposals;
  readonly #endingModes: UpkeepProposals;
  readonly #endingShutdowns: UpkeepProposals;
  readonly #resuming: UpkeepProposals;
  readonly #storingRefusal: UpkeepProposals;
  readonly #lengthening: UpkeepProposals;
  readonly #marking: UpkeepProposals;
  readonly #raisingMinimums: UpkeepProposals;
  /**
   * Since when each stopping broker has been stopping, cluster time in ms. The key is `broker#incarnation`.
   */
  #stoppingSinceMs = new Map<string, number>();
  readonly #ticker: ResettableTimer;
  /**
   * Whether the last attempt to declare a broker gone has failed. Only the first of a series of failures is
   * logged.
   */
  #failsToDeclare = false;

  constructor(leaderTerm: LeaderTerm, options: ControlOptions) {
    this.#leaderTerm = leaderTerm;
    this.#options = options;
    this.#ticker = new ResettableTimer(options.clock);
    this.#silence = new SilenceWatch(leaderTerm, options);
    const pending = (failure: string): UpkeepProposals =>
      new UpkeepProposals(leaderTerm, options.log, failure);
    this.#storingRefusal = pending('could not store the refusal of a broker');
    this.#lengthening = pending('could not allow longer leases');
    this.#marking = pending('could not store whether the broker can be reached');
    this.#raisingMinimums = pending('could not raise minInSync');
    this.#endingModes = pending('could not end the modes of brokers');
    this.#resuming = pending('could not resume shards after the restore');
    this.#forgetting = pending('could not forget the broker');
    this.#endingShutdowns = pending('could not end the shutdown');
  }

  start(): void {
    this.#recallShutdowns();
    this.#tick();
  }

  close(): void {
    this.#ticker.clear();
  }

  #tick(): void {
    const { liveness, longest, leaseless } = this.#leaderTerm.leases;
    const { leaving } = this.#leaderTerm.registrations;
    const { state } = this.#options.node;
    const lacksCpu = this.#options.lacksCpu?.() === true;
    if (lacksCpu && this.#options.longLeases !== false) this.#allowLongLeases();
    const nowMs = this.#leaderTerm.nowMs();
    liveness.tick({ areNodesSlow: lacksCpu || nowMs < state.longLeasesUntilMs });
    if (longest.mayLower) unawaited(longest.record());
    if (leaseless.tick()) this.#leaderTerm.passes.wake();
    this.#leaderTerm.noteMembers();
    this.#declareSilent();
    this.#endLongShutdowns();
    this.#judgeLinks();
    this.#silence.tick();
    this.#leaderTerm.workers.tick();
    for (const [broker, incarnation] of leaving) {
      if (!this.#leaderTerm.isNamed(broker)) this.#declare(broker, incarnation, 'left');
    }
    this.#forget();
    this.#endModes();
    this.#resumeShards();
    this.#storeRefusal();
    this.#raiseMinimums();
    this.#ticker.set(() => this.#tick(), liveness.tickMs);
  }

  #declareSilent(): void {
    const { liveness } = this.#leaderTerm.leases;
    const { state } = this.#options.node;
    const nowMs = this.#leaderTerm.nowMs();
    for (const row of state.brokers.values()) {
      if (this.#declaring.has(row.id) || this.#mustQueue(row.id)) continue;
      const serves = row.lifecycle === 'live' || row.lifecycle === 'draining';
      const leaseOver = proofAfterClose(state, liveness, row, nowMs);
      const isSilent =
        leaseOver !== undefined ||
        (serves && liveness.isSilent(row) && !this.#leaderTerm.outages.excuses(row));
      if (row.unreachable === true || row.downsAtMs !== undefined) this.#leaderTerm.storeDampingDefault();
      if (isSilent) this.#declare(row.id, row.incarnation, 'down', leaseOver);
    }
  }

  /**
   * Whether a broker's declaration waits for those in flight. Each rewrites all rows of its broker, so the first promotions after
   * the loss of a zone would otherwise wait in the log behind all of them.
   */
  #mustQueue(broker: string): boolean {
    const { state } = this.#options.node;
    if (this.#declaring.size === 0 || !isLarge(state)) return false;
    const copiesOf = (id: string): number => state.copies.get(id) ?? 0;
    const inFlight = [...this.#declaring].reduce((sum, id) => sum + copiesOf(id), 0);
    return Math.min(inFlight, copiesOf(broker)) >= MANY_COPIES;
  }

  #declare(broker: string, incarnation: number, lifecycle: 'down' | 'left', leaseOver?: LeaseOver): void {
    const { log } = this.#options;
    const { leaving } = this.#leaderTerm.registrations;
    if (this.#declaring.has(broker)) return;
    this.#declaring.add(broker);
    log.info({ broker, incarnation, lifecycle }, 'declaring a broker gone');
    this.#leaderTerm
      .declare(broker, incarnation, lifecycle, { leaseOver })
      .then(() => {
        leaving.delete(broker);
        this.#failsToDeclare = false;
      })
      .catch((error: unknown) => {
        if (!this.#leaderTerm.isOver && !this.#failsToDeclare)
          log.warn({ broker, lifecycle, error: String(error) }, 'could not declare the broker gone');
        this.#failsToDeclare = true;
        // A refusal means that the incarnation has already ended.
        if (error instanceof EvenkeelError && !error.retriable) leaving.delete(broker);
      })
      .finally(() => {
        this.#declaring.delete(broker);
        // The next declaration in the queue does not wait for a tick.
        if (isLarge(this.#options.node.state) && !this.#failsToDeclare && !this.#leaderTerm.isOver)
          this.#declareSilent();
      });
  }

  #judgeLinks(): void {
    const { reports, passes } = this.#leaderTerm;
    if (reports.links.update()) passes.wake();
    for (const { row, unreachable } of reports.links.verdicts) {
      const { id: broker, incarnation } = row;
      if (this.#marking.has(broker)) continue;
      if (unreachable)
        this.#options.log.warn({ broker }, 'other brokers cannot reach a broker, so it gets no leaderships');
      else this.#options.log.info({ broker }, 'a broker no longer counts as unreachable');
      this.#marking.propose({ type: 'setCondition', broker, incarnation, unreachable }, { broker });
    }
  }

  #allowLongLeases(): void {
    const { node, timings } = this.#options;
    const entry = longLeasesEntry(this.#leaderTerm.nowMs(), timings, node.state);
    if (entry !== null && !this.#lengthening.isBusy) this.#lengthening.propose(entry);
  }

  #endModes(): void {
    const { brokers, copies, stops, timeMs } = this.#options.node.state;
    const endMs = Math.min(nextModeEndMs(brokers.values()), nextPauseEndMs(stops));
    const isAnyGone = brokers.values().some(({ id, downSinceMs }) => downSinceMs !== null && copies.has(id));
    if (this.#endingModes.isBusy || (endMs === Infinity && !isAnyGone)) return;
    if (this.#leaderTerm.nowMs() < Math.min(endMs, timeMs + KEEP_TIME_MS)) return;
    this.#endingModes.propose({ type: 'endModes' });
  }

  #resumeShards(): void {
    if (this.#resuming.isBusy) return;
    const shards = this.#leaderTerm.reports.recovery.due();
    if (shards.length === 0) return;
    this.#resuming.propose({ type: 'resumeShards', shards });
  }

  /**
   * Stores a refusal that could not be stored when it happened. A new cluster refuses brokers even before its
   * version allows storing that.
   */
  #storeRefusal(): void {
    const entry = this.#storingRefusal.isBusy ? null : this.#leaderTerm.registrations.refused.due();
    if (entry !== null) this.#storingRefusal.propose(entry, { broker: entry.broker });
  }

  #raiseMinimums(): void {
    if (this.#raisingMinimums.isBusy) return;
    const { liveness } = this.#leaderTerm.leases;
    const commands = dueMinimums(this.#options.node.state, (row) => liveness.isConnected(row));
    for (const command of commands) this.#raisingMinimums.propose(command);
  }

  #forget(): void {
    if (this.#forgetting.isBusy) return;
    const { log, node, timings } = this.#options;
    const found = brokersToForget(node.state, this.#leaderTerm.nowMs(), timings);
    for (const { id: broker, incarnation, lifecycle } of found) {
      log.info({ broker, incarnation, lifecycle }, 'forgetting a broker that no assignment names');
      this.#forgetting.propose({ type: 'removeBroker', broker, incarnation }, { broker });
    }
  }

  /**
   * Reads from the history when each shutdown began, because it may have begun under an earlier Raft leader.
   */
  #recallShutdowns(): void {
    const { brokers, history } = this.#options.node.state;
    for (const { brokers: ids, timeMs } of history
      .list()
      .filter(({ event }) => event === 'broker_stopping')) {
      for (const id of ids) this.#stoppingSinceMs.set(`${id}#${brokers.get(id)?.incarnation}`, timeMs);
    }
  }

  /**
   * Ends the shutdown of a broker that has announced a shutdown but goes on running, so that the broker gets
   * leaderships again.
   */
  #endLongShutdowns(): void {
    const nowMs = this.#leaderTerm.nowMs();
    const known = this.#stoppingSinceMs;
    this.#stoppingSinceMs = new Map();
    for (const { id: broker, incarnation, shutdown, labels } of this.#options.node.state.brokers.values()) {
      if (shutdown !== 'stopping') continue;
      const key = `${broker}#${incarnation}`;
      const sinceMs = known.get(key) ?? nowMs;
      if (nowMs - sinceMs < MAX_STOPPING_MS + stopWaitMsOf({ labels }))
        this.#stoppingSinceMs.set(key, sinceMs);
      else {
        this.#endingShutdowns.propose(
          { type: 'setCondition', broker, incarnation, stopping: false },
          { broker },
        );
      }
    }
  }
}
