import { Deadlines, type Timed } from './deadlines.ts';
import { RaftError } from '../errors.ts';
import type { RaftLimits } from '../limits.ts';
import type { Entry } from '../types.ts';

/** A proposal's place in the log and the state machine's result for it. */
export interface Applied {
  readonly index: number;
  readonly term: number;
  readonly result: unknown;
}

interface Proposal extends Timed {
  readonly data: Uint8Array;
  readonly resolve: (applied: Applied) => void;
  readonly reject: (error: RaftError) => void;
  term: number;
  /** Its index in the log; 0 if it is not in the log yet. */
  index: number;
}

/** The proposals of this member, from the call until exactly their (index, term) is applied. */
export class PendingProposals {
  readonly #limits: RaftLimits;
  /** Proposals that are not in the log yet. */
  #inbox = new Set<Proposal>();
  readonly #placed = new Map<number, Proposal>();
  readonly #deadlines = new Deadlines<Proposal>();
  inboxBytes = 0;

  constructor(limits: RaftLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#inbox.size + this.#placed.size;
  }

  get nextDeadlineMs(): number {
    return this.#deadlines.nextMs;
  }

  /**
   * Returns the reason to refuse a proposal, or null.
   * @param uncommittedBytes entry data that is already in the log but not committed (hazard 35)
   */
  refusal(data: Uint8Array, uncommittedBytes: number): RaftError | null {
    const { maxEntryBytes, maxPendingProposals, maxUncommittedBytes } = this.#limits;
    if (data.length > maxEntryBytes) {
      return new RaftError(
        'tooLarge',
        `a proposal of ${data.length} bytes is over the limit of ${maxEntryBytes}`,
      );
    }
    if (this.size >= maxPendingProposals) {
      return new RaftError(
        'overloaded',
        `${maxPendingProposals} proposals are already waiting; try again later`,
      );
    }
    const waitingBytes = uncommittedBytes + this.inboxBytes;
    if (waitingBytes + data.length > maxUncommittedBytes) {
      return new RaftError(
        'overloaded',
        `${waitingBytes} bytes are waiting to be committed; try again later`,
      );
    }
    return null;
  }

  add(data: Uint8Array, deadlineMs: number): Promise<Applied> {
    return new Promise((resolve, reject) => {
      const proposal = { deadlineMs, sequence: 0, hasEnded: false, data, resolve, reject, term: 0, index: 0 };
      this.#inbox.add(proposal);
      this.#deadlines.add(proposal);
      this.inboxBytes += data.length;
    });
  }

  /**
   * Appends all waiting proposals.
   * @param append appends the data and returns the index of the first entry
   */
  place(term: number, append: (data: Uint8Array[]) => number): void {
    if (this.#inbox.size === 0) return;
    const batch = [...this.#inbox];
    this.#emptyInbox();
    let index = append(batch.map((proposal) => proposal.data));
    for (const proposal of batch) {
      proposal.term = term;
      proposal.index = index;
      this.#truncated(index);
      this.#placed.set(index, proposal);
      index += 1;
    }
  }

  applied(entry: Entry, result: unknown): void {
    const proposal = this.#takePlaced(entry.index);
    if (proposal === undefined) return;
    if (proposal.term !== entry.term) {
      const why = `an entry of term ${entry.term} replaced it in the log`;
      proposal.reject(
        new RaftError('notCommitted', `the proposal at ${entry.index} of term ${proposal.term}: ${why}`),
      );
      return;
    }
    proposal.resolve({ index: entry.index, term: entry.term, result });
  }

  /**
   * Rejects the proposals up to this index with `outcomeUnknown`. A snapshot has covered them, and whether it
   * contains them is unknown.
   */
  skippedTo(index: number): void {
    for (const at of this.#placed.keys()) {
      if (at > index) continue;
      const why = `a snapshot at ${index} covers the proposal at ${at}`;
      this.#takePlaced(at)?.reject(new RaftError('outcomeUnknown', why));
    }
  }

  /**
   * Rejects the proposals that are not in the log yet. This runs every turn on a member that is not the
   * leader, so the error and its stack are created only when needed.
   */
  refuseInbox(why: () => RaftError): void {
    if (this.#inbox.size === 0) return;
    const refused = this.#inbox;
    this.#emptyInbox();
    const error = why();
    for (const proposal of refused) {
      this.#deadlines.end(proposal);
      proposal.reject(error);
    }
  }

  expire(nowMs: number): void {
    for (;;) {
      const proposal = this.#deadlines.takeDue(nowMs);
      if (proposal === null) return;
      if (this.#inbox.delete(proposal)) this.inboxBytes -= proposal.data.length;
      else this.#placed.delete(proposal.index);
      const why = 'the deadline passed before the proposal was applied; its outcome is unknown';
      proposal.reject(new RaftError('deadlineExceeded', why));
    }
  }

  failAll(): void {
    this.refuseInbox(() => new RaftError('stopped', 'the node has stopped'));
    const why = 'the node stopped before the proposal was applied';
    for (const at of this.#placed.keys()) this.#takePlaced(at)?.reject(new RaftError('outcomeUnknown', why));
  }

  #emptyInbox(): void {
    this.#inbox = new Set();
    this.inboxBytes = 0;
  }

  #takePlaced(index: number): Proposal | undefined {
    const proposal = this.#placed.get(index);
    if (proposal === undefined) return undefined;
    this.#placed.delete(index);
    this.#deadlines.end(proposal);
    return proposal;
  }

  /**
   * The proposal at this index left this member's log, and this member is the leader again. The outcome is
   * unknown: another member may still have the entry and commit it. Only a different entry applied at this
   * index would prove that it failed.
   */
  #truncated(index: number): void {
    const proposal = this.#takePlaced(index);
    if (proposal === undefined) return;
    const what = `the proposal at ${index} of term ${proposal.term} left this member's log`;
    proposal.reject(new RaftError('outcomeUnknown', `${what}; another member may still commit it`));
  }
}
