import { EvenkeelError } from '../../errors.ts';
import { ascending, nameOf, without } from '../model.ts';
import type { Move } from '../steps.ts';
import { brokersText, listed } from '../words.ts';
import { partitionIn, type Cluster } from './polls/cluster.ts';

/**
 * Knows which moves a cordon rules out. Every Kafka refuses a new replica on a cordoned broker. Releases after 4.3.1 also
 * refuse a target in which such a broker only keeps its replica (KAFKA-20832), and only that refusal shows which kind it is.
 */
export class Cordons {
  /** The brokers for which Kafka has refused a target. */
  readonly #refused = new Set<number>();
  /** Whether Kafka has refused a target in which the cordoned broker only kept its replica. */
  #refusesKeeping = false;
  /** The moves that the run has left out, each with its cordoned brokers. */
  readonly #leftOut = new Map<Move, readonly number[]>();

  get hasLeftOut(): boolean {
    return this.#leftOut.size > 0;
  }

  /** @param refusals The cordoned broker for each partition that Kafka has refused among these moves. */
  noteRefusals(moves: readonly Move[], refusals: ReadonlyMap<string, number>): void {
    for (const id of refusals.values()) this.#refused.add(id);
    this.#refusesKeeping ||= moves.some((move) => move.from.includes(refusals.get(nameOf(move)) ?? NaN));
  }

  /**
   * Returns the cordoned brokers of the target, if Kafka's earlier refusals show that it would refuse this move too. A refusal
   * names only the first such broker, so the poll adds the others.
   */
  refusedIn({ from, to }: Move, { cordoned }: Cluster): number[] {
    const named = this.#refusesKeeping ? to : without(to, from);
    const isRefused = named.some((id) => this.#refused.has(id));
    return isRefused ? ascending(named.filter((id) => this.#refused.has(id) || cordoned.includes(id))) : [];
  }

  /** Leaves the move out, if a cordon rules it out. Returns a line for the operator then, and otherwise `null`. */
  leaveOut(move: Move, cluster: Cluster, { isRepair }: { readonly isRepair: boolean }): string | null {
    // Other moves wait for a cordon that the polls show, but a repair must not hold up the repairs after it.
    const refused = this.refusedIn(move, cluster);
    const brokers = refused.length === 0 && isRepair ? cordonedReceivers(move, cluster) : refused;
    if (brokers.length === 0) return null;
    this.#leftOut.set(move, brokers);
    return `Kafka refuses the moves that name the cordoned ${brokersText(brokers)}, so the run leaves them out`;
  }

  /** @throws EvenkeelError `conflict` if the run has left moves out */
  check(): void {
    if (!this.hasLeftOut) return;
    const brokers = ascending(new Set([...this.#leftOut.values()].flat()));
    const partitions = [...this.#leftOut.keys()].map(nameOf);
    throw new EvenkeelError(
      'conflict',
      `Kafka refuses to move ${listed(partitions)}, whose targets name the cordoned ${brokersText(brokers)}. Make a new plan with --cordoned ${brokers.join()}, or ${uncordonText(brokers)} and run this plan again`,
      { partitions },
    );
  }
}

/** Returns the brokers that are to get a new replica, and that the poll shows as cordoned. */
export function cordonedReceivers(move: Move, cluster: Cluster): number[] {
  const receivers = without(move.to, partitionIn(cluster, move)!.replicas);
  return ascending(receivers.filter((id) => cluster.cordoned.includes(id)));
}

export function uncordonText(brokers: readonly number[]): string {
  const name = brokers.length === 1 ? String(brokers[0]) : 'ID';
  return `uncordon ${brokersText(brokers)} (kafka-configs --bootstrap-server HOST:PORT --alter --entity-type brokers --entity-name ${name} --delete-config cordoned.log.dirs, or in its properties)`;
}
