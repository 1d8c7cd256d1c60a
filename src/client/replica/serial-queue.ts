/** Runs tasks one after the other. A failed task does not stop the later ones. */
export class SerialQueue {
  #last: Promise<void> = Promise.resolve();

  /** Resolves once the tasks so far have ended. */
  idle(): Promise<void> {
    return this.#last;
  }

  run<T>(task: () => Promise<T>): Promise<T> {
    const turn = this.#last.then(task);
    this.#last = turn.then(
      () => {},
      () => {},
    );
    return turn;
  }
}
