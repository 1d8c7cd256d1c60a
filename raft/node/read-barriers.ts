import type { ReadResult } from '../core/state.ts';
import { Deadlines, type Timed } from './deadlines.ts';
import { RaftError, type RaftErrorCode } from '../errors.ts';
import type { RaftLimits } from '../limits.ts';
import type { MemberId } from '../types.ts';

interface Barrier extends Timed {
  readonly waitsForApply: boolean;
  readonly resolve: (index: number) => void;
  readonly reject: (error: RaftError) => void;
  /** The set that currently contains this barrier. */
  group: Set<Barrier>;
  /** The index that must be applied; 0 until it is known. */
  index: number;
}

/**
 * The read barriers of this member. Barriers that wait together share one attempt; a failed attempt is
 * repeated under a new key.
 */
export class ReadBarriers {
  readonly #limits: RaftLimits;
  #new = new Set<Barrier>();
  readonly #failed = new Set<Barrier>();
  /**
   * Open attempts by key. An attempt stays here until the core has ended it, even if all its barriers
   * expired: the core has as many keys.
   */
  readonly #asked = new Map<number, Set<Barrier>>();
  /** The confirmed barriers, by the index that they wait for. No set is empty. */
  readonly #confirmed = new Map<number, Set<Barrier>>();
  readonly #deadlines = new Deadlines<Barrier>();
  #lastKey = 0;
  #forApply = 0;
  #forIndex = 0;

  constructor(limits: RaftLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#forApply + this.#forIndex;
  }

  get nextDeadlineMs(): number {
    return this.#deadlines.nextMs;
  }

  /**
   * Returns the reason to refuse a barrier, or null. Each kind has its own limit, so that many reads cannot
   * block the confirmation of leases.
   */
  refusal(leaderId: MemberId | null, waitsForApply = true): RaftError | null {
    const waiting = waitsForApply ? this.#forApply : this.#forIndex;
    if (waiting < this.#limits.maxPendingReads) return null;
    return new RaftError('overloaded', `${waiting} reads are already waiting; try again later`, leaderId);
  }

  add(deadlineMs: number, waitsForApply = true): Promise<number> {
    return new Promise((resolve, reject) => {
      const barrier = {
        deadlineMs,
        sequence: 0,
        hasEnded: false,
        waitsForApply,
        resolve,
        reject,
        group: this.#new,
        index: 0,
      };
      this.#new.add(barrier);
      this.#deadlines.add(barrier);
      this.#count(barrier, 1);
    });
  }

  /**
   * Starts an attempt for the waiting barriers. Call it only if a leader is known.
   * @returns the attempt's key, or null if there is none to start
   */
  ask(): number | null {
    if (this.#new.size === 0 || this.#asked.size >= this.#limits.maxReadAttempts) return null;
    this.#lastKey += 1;
    this.#asked.set(this.#lastKey, this.#new);
    this.#new = new Set();
    return this.#lastKey;
  }

  attemptEnded({ key, index }: ReadResult): void {
    const group = this.#asked.get(key);
    if (group === undefined) return;
    this.#asked.delete(key);
    if (index === null) moveAll(group, this.#failed);
    else for (const barrier of group) this.#confirm(barrier, index);
  }

  /** Makes failed attempts due again. A timer calls it, so that a refusing leader is not asked in a tight loop. */
  retry(): boolean {
    if (this.#failed.size === 0) return false;
    moveAll(this.#failed, this.#new);
    return true;
  }

  applied(appliedIndex: number): void {
    for (const [index, group] of this.#confirmed) {
      if (index > appliedIndex) continue;
      this.#confirmed.delete(index);
      for (const barrier of group) this.#resolve(barrier, index);
    }
  }

  expire(nowMs: number): void {
    const why = 'the deadline passed before a quorum confirmed the read';
    this.#rejectDue(nowMs, 'deadlineExceeded', why);
  }

  failAll(): void {
    this.#rejectDue(Infinity, 'stopped', 'the node has stopped');
  }

  #confirm(barrier: Barrier, index: number): void {
    if (!barrier.waitsForApply) {
      this.#resolve(barrier, index);
      return;
    }
    barrier.index = index;
    barrier.group = this.#confirmed.getOrInsert(index, new Set()).add(barrier);
  }

  #resolve(barrier: Barrier, index: number): void {
    this.#deadlines.end(barrier);
    this.#count(barrier, -1);
    barrier.resolve(index);
  }

  #rejectDue(nowMs: number, code: RaftErrorCode, why: string): void {
    for (;;) {
      const barrier = this.#deadlines.takeDue(nowMs);
      if (barrier === null) return;
      barrier.group.delete(barrier);
      if (barrier.group.size === 0) this.#confirmed.delete(barrier.index);
      this.#count(barrier, -1);
      barrier.reject(new RaftError(code, why));
    }
  }

  #count({ waitsForApply }: Barrier, by: 1 | -1): void {
    if (waitsForApply) this.#forApply += by;
    else this.#forIndex += by;
  }
}

function moveAll(from: Set<Barrier>, to: Set<Barrier>): void {
  for (const barrier of from) {
    barrier.group = to;
    to.add(barrier);
  }
  from.clear();
}
