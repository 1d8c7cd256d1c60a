import type { MemberId, Message } from '../../../raft/index.ts';

/**
 * Buffers the leader's first append to a new member until that member can reply. The leader sends the append
 * as soon as its own sockets are open, and would repeat it only one or two heartbeats later.
 */
export class FirstProbe {
  readonly #canReply: (peer: MemberId) => boolean;
  /** Whether no message has reached Raft yet. */
  #isNew: boolean;
  #kept: Message | null = null;

  /** @param canReply whether Raft runs, and this member's sockets to the peer are open */
  constructor(isNew: boolean, canReply: (peer: MemberId) => boolean) {
    this.#isNew = isNew;
    this.#canReply = canReply;
  }

  /**
   * Buffers the messages of a frame if they are the first probe and cannot be answered yet. Returns whether
   * it did.
   */
  keeps(messages: readonly Message[]): boolean {
    const [first] = messages;
    if (!this.#isNew || first === undefined) return false;
    if (this.#canReply(first.from)) {
      this.#isNew = false;
      this.#kept = null;
    } else if (messages.length === 1 && first.type === 'append' && this.#kept === null) this.#kept = first;
    return this.#kept === first;
  }

  /** Returns the probe, once, if there is one and it can be replied to now. */
  take(): Message | null {
    const probe = this.#kept;
    if (probe === null || !this.#canReply(probe.from)) return null;
    this.#kept = null;
    this.#isNew = false;
    return probe;
  }
}
