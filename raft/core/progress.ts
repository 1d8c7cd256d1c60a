import type { RaftLimits } from '../limits.ts';
import type { ProgressState, ProgressStatus } from '../status.ts';
import type { Snapshot } from '../types.ts';

/** A log counts as standing still after this many election timeouts without progress. */
export const STILL_TIMEOUTS = 10;
/** Entries that had to be sent this often are being lost on the way. A slow link or disk needs them only once or twice. */
const SENDS_IN_VAIN = 3;

/** Append messages that wait for a reply, oldest first. */
class Inflight {
  #lastIndexes: number[] = [];
  #bytes: number[] = [];
  #head = 0;
  totalBytes = 0;

  get count(): number {
    return this.#lastIndexes.length - this.#head;
  }

  add(lastIndex: number, bytes: number): void {
    this.#lastIndexes.push(lastIndex);
    this.#bytes.push(bytes);
    this.totalBytes += bytes;
  }

  freeUpTo(index: number): void {
    while (this.#head < this.#lastIndexes.length && (this.#lastIndexes[this.#head] ?? 0) <= index) {
      this.totalBytes -= this.#bytes[this.#head] ?? 0;
      this.#head += 1;
    }
    if (this.#head === this.#lastIndexes.length || this.#head > 1024) {
      this.#lastIndexes = this.#lastIndexes.slice(this.#head);
      this.#bytes = this.#bytes.slice(this.#head);
      this.#head = 0;
    }
  }

  reset(): void {
    this.#lastIndexes = [];
    this.#bytes = [];
    this.#head = 0;
    this.totalBytes = 0;
  }
}

/**
 * What a leader knows of one peer. Invariant: 0 ≤ match < next.
 *
 * - `probe`: sends one append at a time until the logs are known to match.
 * - `replicate`: sends a window of appends.
 * - `snapshot`: sends nothing but offers of a snapshot until the peer has confirmed one.
 */
export class Progress {
  /** The id of the peer's data directory. A peer with a new directory gets a new `Progress`. */
  readonly directory: string;
  state: ProgressState = 'probe';
  match = 0;
  next: number;
  /** Whether the single append of a probe is under way. */
  probeSent = false;
  /** Time since the last append to this peer. */
  sinceAppendMs = 0;
  /**
   * Whether the probe was repeated without entries, so that its reply allows entries to be sent again. It
   * matters only for a peer that has lost entries.
   */
  #repeated = false;
  /** The snapshot last offered. Its data stay in the storage, and the log behind it, while the peer fetches it. */
  pinned: Snapshot | null = null;
  /** Time since the snapshot was offered or the peer asked for a chunk. */
  sinceOfferMs = 0;
  /** Time since the peer last asked for a chunk of the pinned snapshot. */
  idleMs = 0;
  /** Time since this peer last replied to this leader. */
  silentMs = Infinity;
  /** Whether this leader has seen the peer lose entries that it had acknowledged. */
  lost = false;
  /** The newest heartbeat round this peer replied to. At most `LeaderReads.round`. */
  ackedRound = 0;
  /** The commit index last sent to this peer. */
  sentCommit = 0;
  /** For how long the peer has lacked entries without getting any. */
  stillMs = 0;
  /** How often the entry after `match` has been sent, or a snapshot has been offered without progress. */
  sends = 0;
  /** The furthest offset in the pinned snapshot that the peer has asked for. */
  #furthestChunk = 0;
  readonly inflight = new Inflight();

  constructor(next: number, directory = '') {
    this.next = next;
    this.directory = directory;
  }

  becomeProbe(): void {
    // After a snapshot, the probe starts right behind it. `match` is not raised yet, because the follower has
    // the snapshot only once it says so.
    if (this.state === 'snapshot') this.next = Math.max(this.match, this.pinned?.meta.index ?? 0) + 1;
    // A probe that starts again keeps its `next`, because `match` says nothing until the logs are known to
    // match.
    else if (this.state === 'replicate') this.next = this.match + 1;
    this.#enter('probe');
  }

  becomeReplicate(): void {
    this.next = this.match + 1;
    this.#enter('replicate');
  }

  becomeSnapshot(snapshot: Snapshot): void {
    this.#enter('snapshot');
    this.sinceOfferMs = 0;
    if (this.pinned === snapshot) return;
    this.pinned = snapshot;
    this.#furthestChunk = 0;
    this.idleMs = 0;
  }

  /** Notes that the peer has asked for a chunk of a snapshot, and got it. */
  chunkSent(offset = 0): void {
    if (offset > this.#furthestChunk) this.stillMs = this.sends = 0;
    this.#furthestChunk = Math.max(this.#furthestChunk, offset);
    this.sinceOfferMs = 0;
    this.idleMs = 0;
  }

  /** Releases a snapshot that the peer has not asked for in `snapshotIdleMs`. */
  tickSnapshot(elapsedMs: number, { snapshotIdleMs }: RaftLimits): void {
    this.sinceOfferMs += elapsedMs;
    this.idleMs += elapsedMs;
    if (this.idleMs >= snapshotIdleMs) this.pinned = null;
  }

  /**
   * The peer has the log up to `index`.
   * @returns whether this is news
   */
  acknowledge(index: number): boolean {
    this.inflight.freeUpTo(index);
    this.next = Math.max(this.next, index + 1);
    if (this.pinned !== null && index >= this.pinned.meta.index) this.pinned = null;
    if (index <= this.match) return false;
    this.match = index;
    this.stillMs = 0;
    this.sends = 0;
    return true;
  }

  /**
   * The peer refused an append. Lowers `next` (hazard 17).
   * @param rejected the index before the refused entries
   * @param agreeing the last index at which the logs may match
   * @returns false if the refusal may be an old one
   */
  backOff(rejected: number, agreeing: number): boolean {
    if (this.state === 'snapshot') return false;
    if (this.state === 'replicate') {
      if (rejected <= this.match && !this.probeSent) return false;
      this.becomeProbe();
      return true;
    }
    if (this.next - 1 !== rejected || !this.probeSent) return false;
    // The peer refuses an index it once acknowledged: its disk lost the entries. If the refusal is just old,
    // this costs one more probe.
    if (rejected === this.match) this.match = 0;
    this.next = Math.max(this.match + 1, Math.min(rejected, agreeing + 1));
    this.probeSent = false;
    return true;
  }

  /**
   * The peer lost entries it had acknowledged, so earlier entries are in doubt too (hazard 18). A snapshot
   * that is under way continues, because it contains them.
   */
  startOver(agreeing: number): void {
    this.match = 0;
    this.lost = true;
    if (this.state === 'snapshot') return;
    this.#enter('probe');
    this.next = agreeing + 1;
  }

  /**
   * Continues after `index` for a peer that had lost entries and now has the log up to there. It gets the
   * next entries, although it counts towards no quorum.
   */
  resumeAfter(index: number): void {
    if (this.state === 'snapshot' && index < (this.pinned?.meta.index ?? 0)) return;
    const answersProbe = index >= this.next || (this.#repeated && index + 1 === this.next);
    if (this.state !== 'snapshot' && !answersProbe) return;
    this.#enter('probe');
    this.next = index + 1;
  }

  /** Notes that the probe was sent again without its entries. */
  markProbeRepeated(): void {
    this.#repeated = true;
  }

  isPaused(maxMessages: number, maxBytes: number): boolean {
    if (this.state === 'probe') return this.probeSent;
    if (this.state === 'snapshot') return true;
    return this.inflight.count >= maxMessages || this.inflight.totalBytes >= maxBytes;
  }

  /** Whether this peer replied within the last election timeout. */
  isActive({ electionTimeoutMs }: RaftLimits): boolean {
    return this.silentMs < electionTimeoutMs;
  }

  standsStill({ electionTimeoutMs }: RaftLimits): boolean {
    return this.stillMs >= STILL_TIMEOUTS * electionTimeoutMs;
  }

  /** Whether the peer's log stands still because the entries never arrive, and not because they are slow. */
  isStuck(limits: RaftLimits): boolean {
    return this.standsStill(limits) && this.sends >= SENDS_IN_VAIN;
  }

  status(active: boolean, standsStill = false): ProgressStatus {
    return {
      state: this.state,
      match: this.match,
      next: this.next,
      inflightMessages: this.inflight.count,
      inflightBytes: this.inflight.totalBytes,
      active,
      lost: this.lost,
      ...(standsStill && { stillMs: this.stillMs }),
    };
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.probeSent = false;
    this.#repeated = false;
    this.inflight.reset();
  }
}
