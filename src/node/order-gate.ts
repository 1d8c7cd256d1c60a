/**
 * Keeps the planner's steps from entering the log behind an order that they have not seen. An order is in the log before
 * it is in the state, so a step that is checked against the state meanwhile could still break it.
 */
export class OrderGate {
  #openOrders = 0;
  readonly #waitingSteps: (() => void)[] = [];
  /** New orders wait behind waiting steps, so that a stream of orders cannot starve the planner. */
  readonly #waitingOrders: (() => void)[] = [];

  /** Runs `propose`, which resolves once its order is applied. */
  async order<T>(propose: () => Promise<T>): Promise<T> {
    if (this.#waitingSteps.length === 0) this.#openOrders++;
    else await new Promise<void>((resolve) => this.#waitingOrders.push(resolve));
    try {
      return await propose();
    } finally {
      if (--this.#openOrders === 0) this.#open();
    }
  }

  /** Calls `work` at a moment at which every order in the log is applied. `work` must not throw. */
  betweenOrders(work: () => void): void {
    if (this.#openOrders === 0) work();
    else this.#waitingSteps.push(work);
  }

  #open(): void {
    for (const work of this.#waitingSteps.splice(0)) work();
    this.#openOrders += this.#waitingOrders.length;
    for (const admit of this.#waitingOrders.splice(0)) admit();
  }
}
