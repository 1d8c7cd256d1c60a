import { sameState, type RaftState } from '../status.ts';

/** Tells listeners about each change of this member's role, term and leader. */
export class StateListeners {
  readonly #listeners = new Set<(state: RaftState) => void>();
  #last: RaftState;

  constructor(initial: RaftState) {
    this.#last = initial;
  }

  /** Calls the listener at once with the current state, then on each change. Returns the unsubscriber. */
  add(listener: (state: RaftState) => void): () => void {
    this.#listeners.add(listener);
    listener(this.#last);
    return () => this.#listeners.delete(listener);
  }

  observe(state: RaftState): void {
    if (sameState(state, this.#last)) return;
    this.#last = state;
    for (const listener of this.#listeners) listener(state);
  }
}
