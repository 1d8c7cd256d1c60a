import type { Broker } from '../../../placement/model/index.ts';
import { keepsRecords } from '../../command/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { SessionParams, SessionRef } from '../../node/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { freeAtMs, LONG_LEASE_FACTOR, longestSilenceUntilFreeMs } from './long-leases.ts';
import { leaseWithMarginsMs, silenceUntilFreeMs, type BrokerTimings } from './timings.ts';

export function isOlderSession(a: SessionRef, b: SessionRef): boolean {
  return a.term < b.term || (a.term === b.term && a.n < b.n);
}

interface Contact {
  incarnation: number;
  /** `null`: this leader has heard no session of this incarnation yet. */
  session: SessionRef | null;
  /** The node that had its connection reported it closed. */
  disconnected: boolean;
  /** When that was, on the real monotonic clock. */
  closedAtMs: number;
  /** The error of its last message. */
  diedOf?: string;
  /** When it was last heard, on the clock that stops while this process is stalled. */
  heardAwakeMs: number;
  /** When it was last heard, on the real monotonic clock. */
  heardAtMs: number;
  /** Until when an earlier process may serve that relies on its lease being waited for, on that clock too. */
  readonly earlierLeaseEndsMs: number;
}

/** How long an imported broker may take to start and register before it counts as silent, ms. */
const IMPORTED_START_MS = 60_000;

/** A tick that is later than this many intervals means that our own event loop stalled. */
const STALL_TICKS = 2;

/**
 * Tracks when the leader last heard each broker. It lives in the leader's memory, so a new leader counts every
 * silence from zero. Silence is measured on a clock that stops while this process is stalled: otherwise our own stall
 * would look like silent brokers.
 */
export class Liveness {
  readonly tickMs: number;
  readonly #clock: Clock;
  readonly #timings: BrokerTimings;
  readonly #contacts = new Map<string, Contact>();
  /** By broker: how many proposed entries that end its incarnation are unresolved. */
  readonly #ending = new Map<string, number>();
  #awakeMs = 0;
  #patience = 1;
  #tickedAtMs: number;

  constructor(clock: Clock, timings: BrokerTimings) {
    this.#clock = clock;
    this.#timings = timings;
    this.tickMs = timings.heartbeatMs / 4;
    this.#tickedAtMs = clock.now();
  }

  /** How many times as long as usual the leader waits for a word from a broker. */
  get patience(): number {
    return this.#patience;
  }

  /** The longest time between two heartbeats of a sound broker. */
  get heartbeatMs(): number {
    return this.#patience * this.#timings.heartbeatMs;
  }

  /** How much later than usual the next heartbeat of a sound broker may come. */
  get heartbeatDelayMs(): number {
    return this.heartbeatMs - this.#timings.heartbeatMs;
  }

  /** Call this every `tickMs`. While the nodes are slow, a broker's messages may be in their own queues. */
  tick({ areNodesSlow = false } = {}): void {
    this.#awakeMs = this.#awakeNowMs();
    this.#patience = areNodesSlow ? LONG_LEASE_FACTOR : 1;
    this.#tickedAtMs = this.#clock.now();
  }

  /**
   * Records a sign of life.
   *
   * @returns `false`, with nothing recorded, if a newer incarnation or session of the broker has been heard
   */
  heard(broker: string, incarnation: number, session: SessionRef): boolean {
    const contact = this.#contact(broker, incarnation);
    if (contact.incarnation !== incarnation) return false;
    if (contact.session !== null && isOlderSession(session, contact.session)) return false;
    contact.session = session;
    contact.disconnected = false;
    contact.heardAwakeMs = this.#awakeNowMs();
    contact.heardAtMs = this.#clock.now();
    return true;
  }

  /**
   * Records that the connection of a session closed. The broker still counts as live until it has been silent for
   * long enough.
   */
  disconnected(broker: string, incarnation: number, session: SessionRef, diedOf?: string): void {
    const contact = this.#contact(broker, incarnation);
    if (contact.incarnation !== incarnation) return;
    if (contact.session !== null && isOlderSession(session, contact.session)) return;
    contact.session = session;
    contact.disconnected = true;
    contact.closedAtMs = this.#clock.now();
    if (diedOf !== undefined) contact.diedOf = diedOf;
  }

  /**
   * Whether a process of this registration may be running: its connection is not known to be closed, and it was heard
   * within a lease.
   */
  sessionLives(row: BrokerRow): boolean {
    return this.#livesAt(row, this.#awakeNowMs());
  }

  /** Like `sessionLives`, but only if this leader has heard it. */
  isConnected(row: BrokerRow): boolean {
    return this.sessionLives(row) && this.#contact(row.id, row.incarnation).session !== null;
  }

  #livesAt(row: BrokerRow, awakeMs: number): boolean {
    if (row.imported || row.lifecycle === 'down' || row.lifecycle === 'left') return false;
    const contact = this.#contact(row.id, row.incarnation);
    return !contact.disconnected && awakeMs - contact.heardAwakeMs < this.#timings.leaseMs;
  }

  /** Brokers that should serve, according to their rows, but have no live session (`sessionLives`). */
  unheard(brokers: Iterable<BrokerRow>): string[] {
    const ids: string[] = [];
    const awakeMs = this.#awakeNowMs();
    for (const row of brokers) {
      const serves = row.lifecycle === 'live' || row.lifecycle === 'draining';
      if (serves && !row.imported && !this.#livesAt(row, awakeMs)) ids.push(row.id);
    }
    return ids;
  }

  /**
   * Whether the broker has been silent for expiry and margin while this process was awake. An imported broker gets
   * time to start. An imported worker gets only the time to return after a restore: its shards can go to any other.
   */
  isSilent(row: Pick<BrokerRow, 'id' | 'incarnation' | 'imported'> & Pick<Broker, 'labels'>): boolean {
    const contact = this.#contact(row.id, row.incarnation);
    const enoughMs = silenceUntilFreeMs(this.#timings);
    const returnMs = longestSilenceUntilFreeMs(this.#timings) + enoughMs;
    const limitMs = !row.imported
      ? enoughMs
      : keepsRecords(row)
        ? Math.max(IMPORTED_START_MS, returnMs)
        : returnMs;
    return this.#awakeNowMs() - contact.heardAwakeMs >= limitMs;
  }

  /** Whether the broker's connection has closed, and its lease has run out, unless that was a long one. */
  hasRunOut({ id, incarnation }: BrokerRow): boolean {
    const contact = this.#contacts.get(id);
    if (contact?.incarnation !== incarnation || !contact.disconnected) return false;
    const awakeMs = this.#awakeNowMs();
    // An earlier leader may have had another `leaseMs`.
    if (awakeMs < silenceUntilFreeMs(this.#timings)) return false;
    return awakeMs - contact.heardAwakeMs >= leaseWithMarginsMs(this.#timings);
  }

  /** Returns the error of the broker's last message, once its connection has closed. */
  diedOf({ id, incarnation }: BrokerRow): string | undefined {
    const contact = this.#contacts.get(id);
    return contact?.incarnation === incarnation ? contact.diedOf : undefined;
  }

  /** Whether a broker is connected, and was heard after the connection of another had closed. */
  hasOutlived(row: BrokerRow, dead: BrokerRow): boolean {
    const { closedAtMs } = this.#contact(dead.id, dead.incarnation);
    return this.isConnected(row) && this.#contact(row.id, row.incarnation).heardAtMs > closedAtMs;
  }

  /** Returns the token of the registered process, if this leader has heard one. */
  processOf({ id, incarnation }: BrokerRow): string | undefined {
    return this.#contact(id, incarnation).session?.process;
  }

  /** On the real monotonic clock. */
  heardAtMs({ id, incarnation }: BrokerRow): number {
    return this.#contact(id, incarnation).heardAtMs;
  }

  /** Whether this leader has heard this very session within the last two heartbeats. */
  wasJustHeard({ broker, incarnation, session }: SessionParams): boolean {
    const contact = this.#contact(broker, incarnation);
    const isSame = contact.session?.term === session.term && contact.session.n === session.n;
    return isSame && this.#clock.now() - contact.heardAtMs <= 2 * this.heartbeatMs;
  }

  /** Whether every process of the broker that may still have a lease understands `exclusive: false`. */
  understandsNonExclusive(broker: string): boolean {
    const contact = this.#contacts.get(broker);
    return contact !== undefined && this.#reliedOnUntilMs(contact) <= this.#clock.now();
  }

  /** How long ago the broker was last heard, or this leader started to listen, in real ms. */
  silentForMs(broker: string, incarnation: number): number {
    return this.#clock.now() - this.#contact(broker, incarnation).heardAtMs;
  }

  /**
   * Stops granting leases to a broker, since an entry that ends its incarnation is about to be proposed.
   *
   * @returns a function to call once that entry is applied or lost
   */
  withholdLeases(broker: string): () => void {
    this.#ending.set(broker, (this.#ending.get(broker) ?? 0) + 1);
    return () => {
      const left = (this.#ending.get(broker) ?? 0) - 1;
      if (left > 0) this.#ending.set(broker, left);
      else this.#ending.delete(broker);
    };
  }

  mayLease(broker: string): boolean {
    return !this.#ending.has(broker);
  }

  forget(broker: string): void {
    this.#contacts.delete(broker);
  }

  #reliedOnUntilMs({ session, earlierLeaseEndsMs }: Contact): number {
    return session?.nonExclusive === true
      ? earlierLeaseEndsMs
      : this.#clock.now() + longestSilenceUntilFreeMs(this.#timings);
  }

  #awakeNowMs(): number {
    return (
      this.#awakeMs +
      Math.min(this.#clock.now() - this.#tickedAtMs, this.tickMs * STALL_TICKS) / this.#patience
    );
  }

  #contact(broker: string, incarnation: number): Contact {
    const known = this.#contacts.get(broker);
    if (known !== undefined && known.incarnation >= incarnation) return known;
    const contact: Contact = {
      incarnation,
      session: null,
      disconnected: false,
      closedAtMs: 0,
      heardAwakeMs: this.#awakeNowMs(),
      heardAtMs: this.#clock.now(),
      earlierLeaseEndsMs: known === undefined ? 0 : this.#reliedOnUntilMs(known),
    };
    this.#contacts.set(broker, contact);
    return contact;
  }
}

/**
 * Returns until when each broker may still serve on an old lease. For a broker that is down or left, `freeAtMs`
 * counts from its last sign of life; for one that registered again, from that of its earlier process. Replicated times
 * are enough, because the leader grants no lease once it has proposed `down`, `left` or a registration.
 *
 * @returns cluster time in ms by broker id, without brokers whose time has passed
 */
export function leasedUntil(
  state: Pick<StateView, 'brokers' | 'longLeasesUntilMs'>,
  nowMs: number,
  timings: BrokerTimings,
): Map<string, number> {
  const until = new Map<string, number>();
  for (const row of state.brokers.values()) {
    const untilMs = leaseEndMs(row, timings, state);
    if (!row.imported && untilMs > nowMs) until.set(row.id, untilMs);
  }
  return until;
}

/** The time of `leasedUntil` for one broker, even if it has passed. */
export function leaseEndMs(
  row: BrokerRow,
  timings: BrokerTimings,
  state: Pick<StateView, 'longLeasesUntilMs'>,
): number {
  const gone = row.lifecycle === 'down' || row.lifecycle === 'left';
  // A process ends only its own lease: the one that it replaced may still have one.
  if (gone && row.shutdown !== 'stopped' && row.leaseOver !== true)
    return freeAtMs(row.downSinceMs ?? row.registeredAtMs, timings, state);
  const { earlierHeardAtMs = row.registeredAtMs } = row;
  return earlierHeardAtMs === 0 ? 0 : freeAtMs(earlierHeardAtMs, timings, state);
}
