import type { RaftCore } from '../core/core.ts';
import type { Transport } from '../transport.ts';
import type { Configuration } from '../types.ts';

/**
 * Tells the transport who the members are, in the turn in which that changes: replies from a replaced directory must
 * no longer count towards a quorum (hazard 30).
 */
export class MemberNews {
  readonly #transport: Transport;
  #told: { readonly configuration: Configuration; readonly isCommitted: boolean } | null = null;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  tell({ configuration, configurationIndex: index, commitIndex }: RaftCore['log']): void {
    const isCommitted = index <= commitIndex;
    if (configuration === this.#told?.configuration && isCommitted === this.#told.isCommitted) return;
    this.#told = { configuration, isCommitted };
    this.#transport.configure(configuration, { index, isCommitted });
  }
}
