// Keeps a hand-over and a call from waiting for each other.
//
// A hand-over waits for the work of its shard. That work may await a call to the same shard, or to another one that is leaving too.
// So a call that such work makes carries a ticket, and a leaving shard still takes the tickets that were drawn before it began to
// leave. The work of a leaving shard draws no later ticket than that, and a handler none later than that of its own call.
// A hand-over can therefore wait only for one that began earlier, and only a call with a key's turn can prolong it (`takes`).
import type { Clock } from '../../platform/clock.ts';
import { present, withPresent } from './present.ts';
import type { Job } from './running-work.ts';
import { isInTurn } from './turns.ts';

/** A leaving shard whose own call has been open for this long may be waiting for a key's turn, ms. */
const BLOCKED_MS = 250;

/** What a call carries if the work of a shard has made it. */
export interface Ticket {
  readonly number: number;
  /** How many routes and handlers have led to this call, each called by the one before. */
  readonly depth: number;
  /** Whether any of the work that has led to this call has a key's turn. */
  readonly hasTurn: boolean;
  /** Whether the caller's worker is stopping. A shard that has no next owner takes such a call whatever its number. */
  readonly isStopping?: boolean;
  /** Whether no move waits for the work that has made the call. A shard that looks for an idle moment holds such a call back. */
  readonly isBackground?: boolean;
}

/** A request, a call or a handler that a hand-over waits for. */
interface Work {
  readonly shard: ShardTickets;
  /** The ticket of the call that it answers. */
  readonly ticket: Ticket | undefined;
  /** It is absent for background work, which only a hand-over waits for, and no move before that. */
  readonly job: Job | undefined;
  /** The work that has started it with `run`. */
  outer: Work | undefined;
  /** Timers and sockets that the work has made keep its context after its end, but no hand-over waits for their calls. */
  isOver: boolean;
}

/** A logical clock (Lamport 1978). Workers tell each other its value with every message, so no wall clock is involved. */
let lastNumber = 0;

export function lastTicketNumber(): number {
  return lastNumber;
}

/** Makes all later tickets higher than those that another worker has drawn so far. */
export function noteTicketNumber(number: number): void {
  lastNumber = Math.max(lastNumber, number);
}

/** Another copy of the library has its own logical clock, so its work does not count. */
function presentWork(): Work | undefined {
  const { work } = present();
  return work?.shard instanceof ShardTickets ? (work as Work) : undefined;
}

/** Whether a move is waiting for the present work, while its shard admits no other. */
export function isPresentWorkAwaited(): boolean {
  for (let work = presentWork(); work?.isOver === false; work = work.outer)
    if (work.job?.isRunning === true && work.shard.lastTaken !== Infinity) return true;
  return false;
}

/** Makes a call with the ticket of the present work, or with none outside the work of any shard. */
export function withTicket<T>(call: (ticket: Ticket | undefined) => Promise<T>): Promise<T> {
  let work = presentWork();
  if (work === undefined || work.isOver) return call(undefined);
  const ticket = { number: ++lastNumber, depth: 0, hasTurn: isInTurn() };
  const ends: (() => void)[] = [];
  let isBackground = true;
  for (; work?.isOver === false; work = work.outer) {
    const { number = Infinity, depth = 0, hasTurn = false } = work.ticket ?? {};
    ticket.number = Math.min(ticket.number, number, work.shard.lastTaken);
    isBackground &&= work.job?.isRunning !== true;
    ticket.depth = Math.max(ticket.depth, depth + 1);
    ticket.hasTurn ||= hasTurn;
    ends.push(work.shard.beginCall());
  }
  return call(isBackground ? { ...ticket, isBackground } : ticket).finally(() =>
    ends.forEach((end) => end()),
  );
}

/** Says which calls one ownership takes while it leaves, and gives the calls of its work their tickets. */
export class ShardTickets {
  /** The highest number that the shard takes. It is finite only while the shard admits no new work. */
  lastTaken = Infinity;
  readonly #clock: Clock;
  /** Until when a call with a turn may pass, ms. */
  #turnsPassUntilMs = 0;
  #running = 0;
  /** The calls that the shard's work has open, the oldest first. */
  readonly #open = new Set<{ readonly sinceMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether no work of the shard runs. */
  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** Whether the present code is part of this shard's background work, such as `onShard`. */
  get isInBackground(): boolean {
    const work = presentWork();
    return work?.shard === this && !work.isOver && work.job?.isRunning !== true;
  }

  /** If the shard has been holding work back, it keeps its number, so that it does not take that work at the fence. */
  beginLeaving(handOverMs: number): void {
    this.lastTaken = Math.min(this.lastTaken, lastNumber);
    this.#turnsPassUntilMs = this.#clock.now() + handOverMs / 2;
  }

  endLeaving(): void {
    this.lastTaken = Infinity;
  }

  /**
   * A later ticket is taken too if its work has a turn for which the shard's own work may be waiting. Work that is only slow looks
   * the same, and each such call may bring more of it. So this ends halfway through the hand-over, and the rest is left to finish.
   */
  takes({ number, hasTurn }: Ticket): boolean {
    if (number <= this.lastTaken) return true;
    const [oldest] = this.#open;
    const nowMs = this.#clock.now();
    return (
      hasTurn &&
      oldest !== undefined &&
      nowMs - oldest.sinceMs >= BLOCKED_MS &&
      nowMs < this.#turnsPassUntilMs
    );
  }

  /** Runs work of this shard. */
  async run<T>(ticket: Ticket | undefined, work: () => T | Promise<T>, job?: Job): Promise<T> {
    const own: Work = { shard: this, ticket, job, outer: presentWork(), isOver: false };
    this.#running++;
    try {
      return await withPresent('work', own, work);
    } finally {
      this.#running--;
      own.isOver = true;
      own.outer = undefined;
    }
  }

  /** Notes a call that the shard's work makes. Returns a function that notes its end. */
  beginCall(): () => void {
    const call = { sinceMs: this.#clock.now() };
    this.#open.add(call);
    return () => void this.#open.delete(call);
  }
}
