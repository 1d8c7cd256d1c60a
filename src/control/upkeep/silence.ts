import { messageOf } from '../../platform/thrown.ts';
import type { Suspect } from '../outages/unresponsive.ts';
import type { LeaderTerm } from '../leader-term.ts';
import type { ControlOptions } from '../options.ts';
import { UpkeepProposals } from './proposals.ts';

/**
 * Reacts to brokers that are not heard and to shards that are not confirmed in time. It wakes the planner, fails over,
 * places shards again that no broker ever served, and evicts unresponsive brokers.
 */
export class SilenceWatch {
  readonly #leaderTerm: LeaderTerm;
  readonly #options: ControlOptions;
  readonly #abandoning: UpkeepProposals;
  /** The unheard brokers and the unconfirmed shards at the last tick, as JSON, to detect a change. */
  #silence = '';

  constructor(leaderTerm: LeaderTerm, options: ControlOptions) {
    this.#leaderTerm = leaderTerm;
    this.#options = options;
    this.#abandoning = new UpkeepProposals(leaderTerm, options.log, 'could not place the shard again');
  }

  tick(): void {
    const { liveness } = this.#leaderTerm.leases;
    const { passes } = this.#leaderTerm;
    const { state } = this.#options.node;
    const nowMs = this.#leaderTerm.nowMs();
    const overdue = this.#leaderTerm.outages.overdue();
    const silence = JSON.stringify([liveness.unheard(state.brokers.values()), [...overdue.keys()]]);
    // Wake the planner here, because no log entry says that a broker has fallen silent or is heard again, or
    // that a confirmation is overdue.
    if (silence !== this.#silence) {
      this.#silence = silence;
      passes.wake();
    }
    // Time alone can end a fence, and a failover that has failed is tried again.
    this.#leaderTerm.outages.failover.wake();
    this.#placeAgain([...overdue].flatMap(([shard, served]) => (served === 'never' ? shard : [])));
    const blamed = this.#leaderTerm.outages.blamed(overdue);
    for (const suspect of this.#leaderTerm.outages.unresponsive.takeDue(blamed, nowMs)) this.#evict(suspect);
  }

  #evict(suspect: Suspect): void {
    const { broker, incarnation } = suspect;
    this.#leaderTerm.evict({ broker, unresponsive: incarnation, force: false }).then(
      () => this.#options.log.warn({ broker, incarnation }, 'evicted an unresponsive broker'),
      (error: unknown) => {
        suspect.spared = messageOf(error);
        if (this.#leaderTerm.isOver) return;
        this.#options.log.warn({ broker, error: String(error) }, 'did not evict an unresponsive broker');
      },
    );
  }

  /**
   * Abandons the shards that no broker ever served and that have no copy on a running broker. Such a shard
   * has no records, so it can be placed like a new shard.
   */
  #placeAgain(shards: readonly string[]): void {
    const { node, log } = this.#options;
    const { assignments, brokers } = node.state;
    const isUp = (id: string): boolean => ['live', 'draining'].includes(brokers.get(id)?.lifecycle ?? 'left');
    const rows = shards
      .flatMap((shard) => assignments.get(shard) ?? [])
      .filter(({ shard, inSync }) => !this.#abandoning.has(shard) && !inSync.some(isUp));
    const [first] = rows;
    if (first === undefined) return;
    const fields = {
      shard: first.shard,
      leader: first.leader,
      ...(rows.length > 1 && { others: rows.length - 1 }),
    };
    log.info(fields, 'placing a shard again that no broker ever served');
    for (const { shard, generation } of rows)
      this.#abandoning.propose({ type: 'abandonShard', shard, expectedGeneration: generation }, { shard });
  }
}
