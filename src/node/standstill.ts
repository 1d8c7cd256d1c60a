// Notices that this follower is left behind: it knows of committed entries that it lacks, and gets none. That happens if its link
// to the leader drops large packets. Any new entry or chunk of a snapshot ends the verdict.
import type { RaftNode } from '../../raft/index.ts';
import { EvenkeelError } from '../errors.ts';
import { Bag } from '../platform/bag.ts';
import type { Clock } from '../platform/clock.ts';
import { ResettableTimer } from '../platform/resettable-timer.ts';

/** Ticks are counted, and no clock is read, so that a pause of this process is no standstill. */
const TICK_MS = 250;
const STILL_TICKS = 8;
/** For how many ticks after a watch has asked the node goes on asking the leader how far the log is. */
const INTEREST_TICKS = 60;

interface Waiter {
  readonly sinceTick: number;
  readonly refuse: (error: Error) => void;
}

export class Standstill {
  readonly #raft: Pick<RaftNode, 'status' | 'readBarrier'>;
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  readonly #waiters = new Bag<Waiter>();
  #tick = 0;
  #interestUntilTick = 0;
  #position = '';
  #stillTicks = 0;

  constructor(raft: Pick<RaftNode, 'status' | 'readBarrier'>, clock: Clock) {
    this.#raft = raft;
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
  }

  /** Whether this node is left behind. A watch makes no reads from which the node could tell, so it must ask again and again. */
  checkLeftBehind(): boolean {
    this.#interestUntilTick = this.#tick + INTEREST_TICKS;
    this.#run();
    return this.#stillTicks >= STILL_TICKS;
  }

  /**
   * Settles like a read barrier, or rejects with `unavailable` if this node is left behind. Each read first waits for the whole
   * time of a verdict, so that clients without another node do not retry at full speed.
   */
  unlessLeftBehind<T>(barrier: Promise<T>): Promise<T> {
    this.#run();
    return new Promise((resolve, refuse) => {
      const forget = this.#waiters.add({ sinceTick: this.#tick, refuse });
      barrier.then(
        (value) => (forget(), resolve(value)),
        (error: Error) => (forget(), refuse(error)),
      );
    });
  }

  stop(): void {
    this.#timer.clear();
  }

  #run(): void {
    if (!this.#timer.isSet) this.#timer.set(() => this.#look(), TICK_MS);
  }

  #look(): void {
    const { id, leaderId, leaderCommit, commitIndex, lastIndex, fetchedBytes } = this.#raft.status();
    const follows = leaderId !== null && leaderId !== id;
    const position = `${commitIndex} ${lastIndex} ${fetchedBytes}`;
    const hasMoved = position !== this.#position;
    this.#position = position;
    this.#stillTicks = follows && leaderCommit > commitIndex && !hasMoved ? this.#stillTicks + 1 : 0;
    const isWatched = ++this.#tick < this.#interestUntilTick;
    // The leader's answer raises `leaderCommit`. Its heartbeats name only entries that this member has.
    if (isWatched && follows && !hasMoved && this.#tick % STILL_TICKS === 0)
      this.#raft.readBarrier(this.#clock.now() + STILL_TICKS * TICK_MS, false).catch(() => {});
    if (this.#stillTicks >= STILL_TICKS)
      for (const { sinceTick, refuse } of this.#waiters)
        if (this.#tick - sinceTick >= STILL_TICKS) refuse(leftBehind(id));
    if (isWatched || this.#waiters.size > 0) this.#run();
    else this.#stillTicks = 0;
  }
}

function leftBehind(id: string): EvenkeelError {
  const message = `${id} lacks the latest entries of the log, and gets none from the Raft leader: ask another node`;
  return new EvenkeelError('unavailable', message);
}
