import type { Command } from '../../command/index.ts';
import type { ControlLog } from '../options.ts';

/** A term of the Raft leader, as far as proposals need it. */
export interface Proposer {
  readonly isOver: boolean;
  propose(command: Command): Promise<unknown>;
}

/** The leader's own proposals of one kind that are in flight. After a failure the next tick tries again. Of a series of failures, the first is logged. */
export class UpkeepProposals {
  readonly #keys = new Set<string>();
  readonly #leaderTerm: Proposer;
  readonly #log: ControlLog;
  readonly #failure: string;
  #isFailing = false;

  /** @param failure the message to log if one fails */
  constructor(leaderTerm: Proposer, log: ControlLog, failure: string) {
    this.#leaderTerm = leaderTerm;
    this.#log = log;
    this.#failure = failure;
  }

  get isBusy(): boolean {
    return this.#keys.size > 0;
  }

  get inFlight(): number {
    return this.#keys.size;
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** @param subject the broker or shard that it is about. It is the key for `has`, and a field of the log line */
  propose(command: Command, subject: { readonly broker?: string; readonly shard?: string } = {}): void {
    const key = subject.broker ?? subject.shard ?? '';
    this.#keys.add(key);
    this.#leaderTerm
      .propose(command)
      .then(() => (this.#isFailing = false))
      .catch((error: unknown) => {
        if (!this.#leaderTerm.isOver && !this.#isFailing)
          this.#log.warn({ ...subject, error: String(error) }, this.#failure);
        this.#isFailing = true;
      })
      .finally(() => this.#keys.delete(key));
  }
}
