import type { Random } from '../clock.ts';
import { committedIndex } from './quorum.ts';
import type { Configuration, MemberId } from '../types.ts';

/** The requester: this member (by key) or a peer (by its token). */
export type ReadOrigin = { readonly key: number } | { readonly from: MemberId; readonly token: number };

interface WaitingRead {
  readonly origin: ReadOrigin;
  readonly index: number;
  readonly round: number;
}

/**
 * ReadIndex at the leader (thesis, section 6.4). A read waits for a heartbeat round that started after it
 * arrived. The round's number and the term of the reply identify the attempt, so an old reply never confirms
 * a new read (hazard 1). One round serves all reads that wait when it starts.
 */
export class LeaderReads {
  round = 0;
  #queued: ReadOrigin[] = [];
  #waiting: WaitingRead[] = [];

  get size(): number {
    return this.#queued.length + this.#waiting.length;
  }

  ask(origin: ReadOrigin): void {
    this.#queued.push(origin);
  }

  /**
   * Whether to start a round for the reads that arrived since the last one. A round under way finishes first.
   */
  wantsRound(): boolean {
    return this.#queued.length > 0 && this.#waiting.length === 0;
  }

  /**
   * Starts a round.
   * @param commit the index the waiting reads must see; null: they keep waiting
   * @returns the round's number
   */
  begin(commit: number | null): number {
    this.round += 1;
    if (commit !== null) {
      for (const origin of this.#queued) this.#waiting.push({ origin, index: commit, round: this.round });
      this.#queued = [];
    }
    return this.round;
  }

  /** Removes and returns the reads that a quorum has confirmed. */
  confirm(configuration: Configuration, ackedRound: (id: MemberId) => number): WaitingRead[] {
    if (this.#waiting.length === 0) return [];
    const confirmed = committedIndex(configuration, ackedRound);
    const ready = this.#waiting.filter((read) => read.round <= confirmed);
    if (ready.length > 0) this.#waiting = this.#waiting.filter((read) => read.round > confirmed);
    return ready;
  }

  /** Removes and returns all reads, because the term is over. */
  clear(): ReadOrigin[] {
    const origins = [...this.#waiting.map((read) => read.origin), ...this.#queued];
    this.#waiting = [];
    this.#queued = [];
    this.round = 0;
    return origins;
  }
}

/**
 * Reads that this member forwards to the leader. One token is under way at a time; it covers all reads that
 * waited when it was sent.
 */
export class ForwardedReads {
  #token: number;
  #queued: number[] = [];
  #out: readonly number[] = [];
  #elapsedMs = 0;

  /**
   * The first token is a random number, so that a reply to an earlier run of this process matches no token of
   * this run.
   */
  constructor(random: Random) {
    this.#token = random.nextUint32() * 2 ** 20;
  }

  get size(): number {
    return this.#queued.length + this.#out.length;
  }

  ask(key: number): void {
    this.#queued.push(key);
  }

  /** Returns the token to send now, or null. */
  begin(): number | null {
    if (this.#queued.length === 0 || this.#out.length > 0) return null;
    this.#out = this.#queued;
    this.#queued = [];
    this.#elapsedMs = 0;
    this.#token += 1;
    return this.#token;
  }

  /** Removes and returns the keys that a reply covers: none unless it carries the latest token. */
  complete(token: number): readonly number[] {
    return token === this.#token ? this.giveUp() : [];
  }

  /** Removes and returns the keys whose token got no reply in time. */
  expire(elapsedMs: number, limitMs: number): readonly number[] {
    if (this.#out.length === 0) return [];
    this.#elapsedMs += elapsedMs;
    return this.#elapsedMs >= limitMs ? this.giveUp() : [];
  }

  /** Removes and returns the keys under way. A late reply to them is ignored. */
  giveUp(): readonly number[] {
    const keys = this.#out;
    this.#out = [];
    return keys;
  }

  /** Removes and returns all keys, because this member is now the leader. */
  clear(): readonly number[] {
    const keys = [...this.#out, ...this.#queued];
    this.#out = [];
    this.#queued = [];
    return keys;
  }
}
