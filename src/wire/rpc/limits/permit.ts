import { EvenkeelError } from '../../../errors.ts';
import type { Gate } from '../../../platform/semaphore.ts';

/** The places of one call in gates and their queues. A call that is past its deadline keeps none. */
export class Permit {
  #exits: (() => void)[] | null = [];

  /** Resolves once the call is inside, with a function to leave early. Rejects if the call ends before. */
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

  /** Ends the call. */
  leave(): void {
    for (const exit of this.#exits ?? []) exit();
    this.#exits = null;
  }
}
