import { EvenkeelError } from '../../../errors.ts';
import type { Gate } from '../../../platform/semaphore.ts';

/**
 * Tracks the places that one call has in gates and their queues, so that all are given up when the call ends
 * or passes its deadline.
 */
export class Permit {
  #exits: (() => void)[] | null = [];

  /**
   * Resolves once the call has passed the gate, with a function to leave early. Rejects if the call ends
   * first.
   */
  enter(gate: Gate): Promise<() => void> {
    return new Promise((resolve, reject) => {
      let isInside = false;
      const task = (): void => {
        isInside = true;
        resolve(exit);
      };
      const exit = (): void => {
        gate.leave(task);
        if (!isInside) reject(new EvenkeelError('deadline_exceeded', 'the call has ended'));
      };
      if (this.#exits === null) return exit();
      this.#exits.push(exit);
      return gate.enter(task);
    });
  }

  /** Gives up all places of the call. */
  leave(): void {
    for (const exit of this.#exits ?? []) exit();
    this.#exits = null;
  }
}
