import type { RaftCore } from '../core/core.ts';
import type { Transport } from '../transport.ts';
import type { Configuration } from '../types.ts';
import { sameState, type RaftState } from '../status.ts';

/**
 * Tells the transport who the members are, in the turn in which that changes: replies from a replaced directory must
 * no longer count towards a quorum (hazard 30).
 */
export class TransportMembers {
  readonly #transport: Transport;
  #told: { readonly configuration: Configuration; readonly isCommitted: boolean } | null = null;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  update({ configuration, configurationIndex: index, commitIndex }: RaftCore['log']): void {
    const isCommitted = index <= commitIndex;
    if (configuration === this.#told?.configuration && isCommitted === this.#told.isCommitted) return;
    this.#told = { configuration, isCommitted };
    this.#transport.configure(configuration, { index, isCommitted });
  }
}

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
