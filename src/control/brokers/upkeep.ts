import { nextModeEndMs, nextPauseEndMs, policyInForce } from '../../../placement/model/index.ts';
import type { Timer } from '../../platform/clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { LeaderTerm } from '../leader-term.ts';
import type { ControlOptions } from '../options.ts';
import { brokersToForget } from './forget.ts';
import { MAX_STOPPING_MS } from '../../../placement/model/index.ts';
import type { Suspect } from './unresponsive.ts';

/**
 * While a mode is on, the log gets an entry at least this often, ms. The next Raft leader continues from the time of
 * the last entry, so the mode would else last longer by all the quiet time before the election.
 */
const KEEP_TIME_MS = 60_000;

/**
 * Proposes the leader's own entries about brokers. At every tick it declares silent brokers down, lets brokers leave
 * that asked to, forgets brokers that no assignment names, and places shards again that no broker ever served. It also
 * ends modes. If an entry fails, the next tick tries again.
 */
export class BrokerUpkeep {
  readonly #leaderTerm: LeaderTerm;
  readonly #options: ControlOptions;
  readonly #declaring = new Set<string>();
  readonly #forgetting = new Set<string>();
  /** Shards with an `abandonShard` entry in flight. */
  readonly #abandoning = new Set<string>();
  /** By `broker#incarnation`: since when this leader has seen it stopping, cluster time in ms. */
  #stoppingSinceMs = new Map<string, number>();
  /** The unheard brokers and unconfirmed shards of the last tick. */
  #silence = '';
  #isEndingModes = false;
  #isResuming = false;
  #isStoringDefault = false;
  #ticker: Timer | null = null;

  constructor(leaderTerm: LeaderTerm, options: ControlOptions) {
    this.#leaderTerm = leaderTerm;
    this.#options = options;
  }

  start(): void {
    this.#tick();
  }

  close(): void {
    if (this.#ticker !== null) this.#options.clock.clearTimeout(this.#ticker);
  }

  #tick(): void {
    const { liveness, leaving } = this.#leaderTerm;
    liveness.tick();
    for (const row of this.#options.node.state.brokers.values()) {
      const serves = row.lifecycle === 'live' || row.lifecycle === 'draining';
      const isSilent = serves && liveness.isSilent(row);
      if (isSilent || row.downsAtMs !== undefined) this.#storeDampingDefault();
      if (isSilent) this.#declare(row.id, row.incarnation, 'down');
    }
    this.#endLongShutdowns();
    this.#wakeForSilence();
    for (const [broker, incarnation] of leaving) {
      if (!this.#leaderTerm.isNamed(broker)) this.#declare(broker, incarnation, 'left');
    }
    this.#forget();
    this.#endModes();
    this.#resumeShards();
    this.#ticker = this.#options.clock.setTimeout(() => this.#tick(), liveness.tickMs);
  }

  #declare(broker: string, incarnation: number, lifecycle: 'down' | 'left'): void {
    const { log } = this.#options;
    const { leaving } = this.#leaderTerm;
    if (this.#declaring.has(broker)) return;
    this.#declaring.add(broker);
    log.info({ broker, incarnation, lifecycle }, 'declaring a broker gone');
    this.#leaderTerm
      .declare(broker, incarnation, lifecycle)
      .then(() => leaving.delete(broker))
      .catch((error: unknown) => {
        this.#warn({ broker, lifecycle }, 'could not declare the broker gone', error);
        // A refusal means that the incarnation has already ended.
        if (error instanceof EvenkeelError && !error.retriable) leaving.delete(broker);
      })
      .finally(() => this.#declaring.delete(broker));
  }

  /** See `policyOfLog`. */
  #storeDampingDefault(): void {
    const { policy, policyRevision } = this.#options.node.state;
    if (this.#isStoringDefault || policy.dampAfterDowns !== undefined) return;
    this.#isStoringDefault = true;
    const { dampAfterDowns } = policyInForce(policy);
    this.#leaderTerm
      .propose({ type: 'setPolicy', expectedRevision: policyRevision, patch: { dampAfterDowns } })
      .catch((error: unknown) => this.#warn({}, 'could not store the default of dampAfterDowns', error))
      .finally(() => (this.#isStoringDefault = false));
  }

  #endModes(): void {
    const { brokers, stops, timeMs } = this.#options.node.state;
    const endMs = Math.min(nextModeEndMs(brokers.values()), nextPauseEndMs(stops));
    if (this.#isEndingModes || endMs === Infinity) return;
    if (this.#leaderTerm.nowMs() < Math.min(endMs, timeMs + KEEP_TIME_MS)) return;
    this.#isEndingModes = true;
    this.#leaderTerm
      .propose({ type: 'endModes' })
      .catch((error: unknown) => this.#warn({}, 'could not end the modes of brokers', error))
      .finally(() => (this.#isEndingModes = false));
  }

  #resumeShards(): void {
    if (this.#isResuming || this.#leaderTerm.nowMs() < this.#leaderTerm.oldLeasesEndMs) return;
    const shards = this.#leaderTerm.recovery.due();
    if (shards.length === 0) return;
    this.#isResuming = true;
    this.#leaderTerm
      .propose({ type: 'resumeShards', shards })
      .catch((error: unknown) => this.#warn({}, 'could not resume shards after the restore', error))
      .finally(() => (this.#isResuming = false));
  }

  #forget(): void {
    if (this.#forgetting.size > 0) return;
    const { log, node, timings } = this.#options;
    const found = brokersToForget(node.state, this.#leaderTerm.nowMs(), timings);
    for (const { id: broker, incarnation, lifecycle } of found) {
      this.#forgetting.add(broker);
      log.info({ broker, incarnation, lifecycle }, 'forgetting a broker that no assignment names');
      this.#leaderTerm
        .propose({ type: 'removeBroker', broker, incarnation })
        .catch((error: unknown) => this.#warn({ broker }, 'could not forget the broker', error))
        .finally(() => this.#forgetting.delete(broker));
    }
  }

  /**
   * Wakes the passes when a broker falls silent or is heard again, or a confirmation is overdue: no log entry says
   * so.
   */
  #wakeForSilence(): void {
    const { liveness, confirmations, passes } = this.#leaderTerm;
    const { state } = this.#options.node;
    const nowMs = this.#leaderTerm.nowMs();
    confirmations.scanMore(state, nowMs);
    const overdue = this.#leaderTerm.overdue(nowMs);
    const silence = JSON.stringify([liveness.unheard(state.brokers.values()), [...overdue.keys()]]);
    if (silence !== this.#silence) {
      this.#silence = silence;
      passes.wake();
    }
    unawaited(this.#leaderTerm.failover.tick(overdue));
    for (const [shard, served] of overdue) if (served === 'never') this.#placeAgain(shard);
    for (const suspect of this.#leaderTerm.unresponsive.takeDue(overdue.keys(), nowMs)) this.#evict(suspect);
  }

  #evict(suspect: Suspect): void {
    const { broker, incarnation } = suspect;
    this.#leaderTerm.evict({ broker, unresponsive: incarnation, force: false }).then(
      () => this.#options.log.warn({ broker, incarnation }, 'evicted an unresponsive broker'),
      (error: unknown) => {
        suspect.spared = error instanceof Error ? error.message : String(error);
        this.#warn({ broker }, 'did not evict an unresponsive broker', error);
      },
    );
  }

  /** Gives leaderships again to a broker that has announced its shutdown and then goes on running. */
  #endLongShutdowns(): void {
    const nowMs = this.#leaderTerm.nowMs();
    const known = this.#stoppingSinceMs;
    this.#stoppingSinceMs = new Map();
    for (const { id: broker, incarnation, shutdown } of this.#options.node.state.brokers.values()) {
      if (shutdown !== 'stopping') continue;
      const key = `${broker}#${incarnation}`;
      const sinceMs = known.get(key) ?? nowMs;
      if (nowMs - sinceMs < MAX_STOPPING_MS) this.#stoppingSinceMs.set(key, sinceMs);
      else {
        this.#leaderTerm
          .propose({ type: 'setCondition', broker, incarnation, stopping: false })
          .catch((error: unknown) => this.#warn({ broker }, 'could not end the shutdown', error));
      }
    }
  }

  /** A shard that no broker ever served has no records. If none of its copies is up, it is placed like a new one. */
  #placeAgain(shard: string): void {
    const { node, log } = this.#options;
    const { assignments, brokers } = node.state;
    const row = assignments.get(shard);
    if (row === undefined || this.#abandoning.has(shard)) return;
    const isUp = (id: string): boolean => ['live', 'draining'].includes(brokers.get(id)?.lifecycle ?? 'left');
    if (row.inSync.some(isUp)) return;
    this.#abandoning.add(shard);
    log.info({ shard, leader: row.leader }, 'placing a shard again that no broker ever served');
    this.#leaderTerm
      .propose({ type: 'abandonShard', shard, expectedGeneration: row.generation })
      .catch((error: unknown) => this.#warn({ shard }, 'could not place the shard again', error))
      .finally(() => this.#abandoning.delete(shard));
  }

  #warn(fields: object, message: string, error: unknown): void {
    if (!this.#leaderTerm.isOver) this.#options.log.warn({ ...fields, error: String(error) }, message);
  }
}
