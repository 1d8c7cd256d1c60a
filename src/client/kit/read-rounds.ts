import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';

/** If the copies have not answered within this time, the nodes are asked too, ms. */
const ASK_NODES_AFTER_MS = 100;
/** A round fails once it has asked the nodes this often. That takes 2 s. */
const MOST_TRIES = 20;

/** What the rounds need from the leadership of their shard. */
export interface RoundHost {
  readonly clock: Clock;
  /** The name of the shard, for errors. */
  readonly name: string;
  /** Returns the other copies that the cluster may count as in sync. */
  others(): readonly string[];
  /** Asks a copy whether it still follows this epoch. Returns `false` if the copy cannot be asked. */
  probe(copy: string, round: number): boolean;
  /** Calls back once a heartbeat that is sent after this call has been answered. It may never call back. */
  askNodes(onAnswer: () => void): void;
}

interface Round {
  readonly done: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: EvenkeelError) => void;
  /** The copies that have not answered yet. */
  readonly awaited: Set<string>;
}

/**
 * Confirms a leader's epoch before it answers a read, as Raft's ReadIndex does. A failover to a copy in sync does not wait
 * for the lease, but that copy stops following before it leads. So if every copy in sync still follows after a read has
 * arrived, no successor has acknowledged anything that the read would have to show (docs/internals/failover.md).
 *
 * One round runs at a time, and the reads that arrive meanwhile share the next. An answered heartbeat proves as much as
 * the copies do, so a copy that is gone does not stop the reads.
 */
export class ReadRounds {
  readonly #host: RoundHost;
  readonly #timer: ResettableTimer;
  #number = 0;
  #running: Round | null = null;
  #next: Round | null = null;

  constructor(host: RoundHost) {
    this.#host = host;
    this.#timer = new ResettableTimer(host.clock);
  }

  /**
   * Resolves once the epoch has been confirmed at some moment after this call.
   *
   * @throws `unavailable` if neither the copies nor the nodes answer, or the leadership ends.
   */
  join(): Promise<void> {
    const { done } = (this.#next ??= newRound());
    if (this.#running === null) this.#begin();
    return done;
  }

  /** Takes a copy's answer. */
  answered(copy: string, number: number): void {
    const awaited = number === this.#number ? this.#running?.awaited : undefined;
    if (awaited?.delete(copy) === true && awaited.size === 0) this.#end(number);
  }

  close(): void {
    this.#timer.clear();
    for (const round of [this.#running, this.#next])
      round?.reject(unavailable(`the leader of ${this.#host.name} changed during the read; retry`));
    this.#running = this.#next = null;
  }

  #begin(): void {
    const round = (this.#running = this.#next);
    this.#next = null;
    if (round === null) return;
    const number = ++this.#number;
    const others = this.#host.others();
    for (const copy of others) round.awaited.add(copy);
    if (others.length === 0) this.#end(number);
    else if (others.every((copy) => this.#host.probe(copy, number)))
      this.#timer.set(() => this.#askNodes(number, MOST_TRIES), ASK_NODES_AFTER_MS);
    else this.#askNodes(number, MOST_TRIES);
  }

  #askNodes(number: number, triesLeft: number): void {
    if (triesLeft === 0) {
      const why = `the leader of ${this.#host.name} reaches neither its copies nor the nodes, so it may have been replaced`;
      return this.#end(number, unavailable(`${why}; resolve the leader and retry`));
    }
    this.#timer.set(() => this.#askNodes(number, triesLeft - 1), ASK_NODES_AFTER_MS);
    this.#host.askNodes(() => this.#end(number));
  }

  #end(number: number, error?: EvenkeelError): void {
    if (number !== this.#number || this.#running === null) return;
    this.#timer.clear();
    if (error === undefined) this.#running.resolve();
    else this.#running.reject(error);
    this.#begin();
  }
}

function newRound(): Round {
  const { promise: done, resolve, reject } = Promise.withResolvers<void>();
  return { resolve, reject, done, awaited: new Set() };
}

function unavailable(message: string): EvenkeelError {
  return new EvenkeelError('unavailable', message);
}
