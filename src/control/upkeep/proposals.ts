import type { Command } from '../../command/index.ts';
import type { ControlLog } from '../options.ts';

/** The part of a `LeaderTerm` that is needed to propose commands. */
export interface Proposer {
  readonly isOver: boolean;
  propose(command: Command): Promise<unknown>;
}

/**
 * Tracks the leader's own proposals of one kind while they are in flight. A failed proposal is not retried
 * here, because the next tick tries again. Only the first of a series of failures is logged.
 */
export class UpkeepProposals {
  readonly #keys = new Set<string>();
  readonly #leaderTerm: Proposer;
  readonly #log: ControlLog;
  readonly #failure: string;
  #isFailing = false;

  /** @param failure - the message to log if a proposal fails */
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

  /**
   * Proposes a command without waiting for it.
   *
   * @param subject - the broker or shard that the command is about. It is the key for `has`, and a field of
   * the log line
   */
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
