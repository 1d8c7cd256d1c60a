import { decodeConfiguration, isJoint } from '../core/configuration.ts';
import { RaftError } from '../errors.ts';
import type { Configuration, Entry, MemberId } from '../types.ts';

interface Request<T> {
  readonly deadlineMs: number;
  readonly resolve: (value: T) => void;
  readonly reject: (error: RaftError) => void;
}

/** What this member knows of the group's leadership at the end of a turn. */
export interface Leadership {
  readonly leaderId: MemberId | null;
  readonly leads: boolean;
  readonly transferringTo: MemberId | null;
}

/**
 * The requests that only a leader can carry out: transfer the leadership, change the members. At most one of
 * each waits.
 */
export class LeaderRequests {
  #transfer: (Request<void> & { readonly to: MemberId }) | null = null;
  #change: (Request<Configuration> & { readonly index: number; readonly term: number }) | null = null;

  get nextDeadlineMs(): number {
    return Math.min(this.#transfer?.deadlineMs ?? Infinity, this.#change?.deadlineMs ?? Infinity);
  }

  addTransfer(to: MemberId, deadlineMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#transfer?.reject(
        new RaftError('outcomeUnknown', 'another leadership transfer replaced this one'),
      );
      this.#transfer = { to, deadlineMs, resolve, reject };
    });
  }

  addChange(place: { index: number; term: number }, deadlineMs: number): Promise<Configuration> {
    return new Promise((resolve, reject) => {
      this.#change?.reject(new RaftError('outcomeUnknown', 'another membership change replaced this one'));
      this.#change = { ...place, deadlineMs, resolve, reject };
    });
  }

  /** Ends a waiting transfer once another member is the leader or the core has given the transfer up. */
  observe(leadership: Leadership): void {
    const transfer = this.#transfer;
    if (transfer === null) return;
    if (leadership.leads && leadership.transferringTo === null) {
      this.#transfer = null;
      transfer.reject(
        new RaftError(
          'refused',
          `${transfer.to} did not take over within an election timeout: the leader has not changed`,
        ),
      );
    } else if (!leadership.leads && leadership.leaderId !== null) {
      this.#transfer = null;
      transfer.resolve();
    }
  }

  /** Ends a waiting change once a configuration that is not joint is applied. */
  applied(entry: Entry): void {
    const change = this.#change;
    if (change === null || entry.index < change.index) return;
    if (entry.index === change.index && entry.term !== change.term) {
      this.#change = null;
      change.reject(
        new RaftError('notCommitted', `an entry of term ${entry.term} replaced the change in the log`),
      );
      return;
    }
    if (entry.kind !== 'config') return;
    const configuration = decodeConfiguration(entry.data);
    if (isJoint(configuration)) return;
    this.#change = null;
    change.resolve(configuration);
  }

  /**
   * Rejects requests past their deadline.
   * @returns whether a transfer expired: the core must abort it
   */
  expire(nowMs: number): boolean {
    if (this.#change !== null && this.#change.deadlineMs <= nowMs) {
      this.#change.reject(
        new RaftError(
          'deadlineExceeded',
          'the deadline passed before the change was committed; its outcome is unknown',
        ),
      );
      this.#change = null;
    }
    if (this.#transfer === null || this.#transfer.deadlineMs > nowMs) return false;
    this.#transfer.reject(
      new RaftError('deadlineExceeded', `the deadline passed before ${this.#transfer.to} took over`),
    );
    this.#transfer = null;
    return true;
  }

  failAll(): void {
    this.#transfer?.reject(new RaftError('stopped', 'the node has stopped'));
    this.#change?.reject(new RaftError('outcomeUnknown', 'the node stopped before the change was applied'));
    this.#transfer = null;
    this.#change = null;
  }
}
