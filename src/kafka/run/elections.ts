import { EvenkeelError } from '../../errors.ts';
import { counted } from '../../platform/text/counted.ts';
import { nameOf } from '../model.ts';
import type { Move, Steps } from '../steps.ts';
import { listed } from '../words.ts';
import type { Admin } from './admin.ts';
import { isDown, partitionIn, type Cluster } from './polls/cluster.ts';
import { CallFailure } from './call-failure.ts';
import { assessProgress } from './partition-progress.ts';

/** How often a partition's election is tried in a row, before it is left for the end of the run. */
const MOST_ELECTIONS = 3;

/**
 * Elects the preferred leaders of partitions that have reached their targets. Only a later poll shows whether
 * an election has worked.
 */
export class Elections {
  /** What Kafka has said to the last election. */
  #lastAnswer = '';
  #actedOn: Cluster | null = null;
  readonly #admin: Admin;
  readonly #plan: Steps;
  readonly #note: (text: string) => void;
  /** How many elections each move has had that no poll has confirmed yet. */
  #unconfirmed = new Map<Move, number>();

  constructor(admin: Admin, plan: Steps, note: (text: string) => void) {
    this.#admin = admin;
    this.#plan = plan;
    this.#note = note;
  }

  /** The moves whose election the next poll must confirm. */
  get unconfirmed(): Move[] {
    return [...this.#unconfirmed.keys()];
  }

  /** Whether a partition at its target needs an election: its preferred leader could lead, but does not. */
  #isDue(move: Move, cluster: Cluster): boolean {
    if (assessProgress(move, cluster, this.#plan) !== 'done') return false;
    const { leader, isr } = partitionIn(cluster, move)!.state!;
    const preferred = move.to[0]!;
    return leader !== preferred && isr.includes(preferred) && !isDown(cluster, preferred);
  }

  /**
   * Checks that the elections have worked.
   * @throws EvenkeelError `unavailable` if some of these moves still have the wrong leader
   */
  check(moves: readonly Move[], cluster: Cluster): void {
    const failed = moves.filter((move) => this.#isDue(move, cluster)).map(nameOf);
    if (failed.length === 0 || this.#actedOn === null) return;
    const message = `the replicas are in place, but ${this.#admin.names.elect} has had no effect on ${listed(failed)}: ${this.#lastAnswer}`;
    throw new EvenkeelError('unavailable', message, { partitions: failed });
  }

  /**
   * Holds elections for these moves, and repeats those that have had no effect. Returns whether it has held
   * one.
   */
  async electPreferred(moves: readonly Move[], cluster: Cluster): Promise<boolean> {
    // A poll that was taken before the last election cannot show its effect, so that election is not
    // repeated.
    const earlier = cluster === this.#actedOn ? this.#unconfirmed : new Map<Move, number>();
    const tries = new Map([...moves.map((move) => [move, 0] as const), ...this.#unconfirmed]);
    const due = [...tries].filter(
      ([move, count]) => !earlier.has(move) && count < MOST_ELECTIONS && this.#isDue(move, cluster),
    );
    const failed = due.filter(([, count]) => count > 0).length;
    this.#unconfirmed = new Map([...earlier, ...due.map(([move, count]) => [move, count + 1] as const)]);
    if (due.length === 0) return false;
    this.#actedOn = cluster;
    if (failed > 0)
      this.#note(`the election has had no effect on ${counted(failed, 'partition')}: ${this.#lastAnswer}`);
    this.#note(`electing ${counted(due.length, 'preferred leader')}`);
    try {
      this.#lastAnswer = await this.#admin.elect(due.map(([move]) => move));
    } catch (error) {
      if (!(error instanceof CallFailure)) throw error;
      this.#lastAnswer = error.message;
    }
    return true;
  }
}
