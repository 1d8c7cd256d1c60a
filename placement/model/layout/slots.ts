import type { Move } from '../shard/assignment.ts';
import type { Policy } from '../policy.ts';

/** The part of a move that decides which slots it takes. */
export type SlotUse = Pick<Move, 'copied' | 'from' | 'to'> & Partial<Pick<Move, 'reason'>>;

/** A stopping broker may start hand-overs until this many are in flight, even if the policy allows fewer. */
export const SHUTDOWN_HANDOVERS = 500;

/**
 * Counts moves in flight against the policy's limits. A move that copies data takes a copy slot and counts at
 * both of its brokers. A leadership move without copying takes a hand-over slot.
 */
export class MoveSlots {
  #copies = 0;
  #handovers = 0;
  readonly #perBroker = new Map<string, number>();

  get copies(): number {
    return this.#copies;
  }

  get handovers(): number {
    return this.#handovers;
  }

  /** Returns the number of copies in progress into or out of one broker. */
  at(broker: string): number {
    return this.#perBroker.get(broker) ?? 0;
  }

  /** Counts a move that starts. */
  add(move: SlotUse): void {
    this.#count(move, 1);
  }

  /** Stops counting a move that has ended. */
  remove(move: SlotUse): void {
    this.#count(move, -1);
  }

  /** Returns a copy of the slots in which the given move has ended. */
  without(move: SlotUse): MoveSlots {
    const slots = new MoveSlots();
    slots.#copies = this.#copies;
    slots.#handovers = this.#handovers;
    for (const [broker, count] of this.#perBroker) slots.#perBroker.set(broker, count);
    slots.remove(move);
    return slots;
  }

  /** Whether the policy allows another move like this now. */
  allows({ copied, from, to, reason }: SlotUse, policy: Policy): boolean {
    if (!copied && reason === 'shutdown' && this.#handovers < SHUTDOWN_HANDOVERS) return true;
    if (!copied) return this.#handovers < policy.maxConcurrentHandovers;
    const limit = policy.maxMovesPerBroker ?? Infinity;
    return this.#copies < policy.maxConcurrentMoves && this.at(to) < limit && this.at(from ?? to) < limit;
  }

  /** Why the policy does not allow another move like this now; `null` if it does. */
  refusal(move: SlotUse, policy: Policy): string | null {
    if (this.allows(move, policy)) return null;
    const {
      maxConcurrentHandovers: handovers,
      maxConcurrentMoves: copies,
      maxMovesPerBroker: limit,
    } = policy;
    if (!move.copied) return `all ${handovers} hand-over slots (maxConcurrentHandovers) are in use`;
    if (this.#copies >= copies) return `all ${copies} copy slots (maxConcurrentMoves) are in use`;
    const busy = endsOf(move).find((broker) => this.at(broker) >= (limit ?? Infinity));
    return `${busy} already takes part in ${limit} copies (maxMovesPerBroker)`;
  }

  #count(move: SlotUse, by: 1 | -1): void {
    if (!move.copied) {
      this.#handovers += by;
      return;
    }
    this.#copies += by;
    for (const broker of endsOf(move)) {
      const count = this.at(broker) + by;
      if (count === 0) this.#perBroker.delete(broker);
      else this.#perBroker.set(broker, count);
    }
  }
}

function endsOf(move: SlotUse): readonly string[] {
  return move.from === null ? [move.to] : [move.to, move.from];
}
