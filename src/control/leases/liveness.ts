import type { Broker } from '../../../placement/model/index.ts';
import { keepsRecords, LONG_LEASE_FACTOR, oldLeaseEndMs, replacedLeaseEndMs } from '../../command/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { SessionParams, SessionRef } from '../../node/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { leaseLengths, longestSilenceUntilFreeMs, usualWaitMs, type LeaseRecord } from './long-leases.ts';
import { leaseWithMarginsMs, type BrokerTimings } from './timings.ts';

export function isOlderSession(a: SessionRef, b: SessionRef): boolean {
  return a.term < b.term || (a.term === b.term && a.n < b.n);
}

interface Contact {
  incarnation: number;
  /** The broker's newest session, or `null` if this leader has heard no session of this incarnation yet. */
  session: SessionRef | null;
  /** Whether the node that had the broker's connection has reported that the connection closed. */
  disconnected: boolean;
  /** When the connection closed, on the real monotonic clock. */
  closedAtMs: number;
  /** The error that the broker named in its last message, if it announced its own death. */
  diedOf?: string;
  /** When the broker was last heard, on the clock that stops while this process is stalled. */
  heardAwakeMs: number;
  /** Since when the broker has been heard on one connection and without a gap, on the same clock. */
  steadyAwakeMs: number;
  /** When the broker was last heard, on the real monotonic clock. */
  heardAtMs: number;
  /**
   * Until when an earlier process of this broker may still serve, on the real monotonic clock. Only processes
   * that do not understand `exclusive: false` count, because they rely on their leases being waited for.
   */
  readonly earlierLeaseEndsMs: number;
}

/** How long an imported broker may take to start and register before it counts as silent, ms. */
const IMPORTED_START_MS = 60_000;

/** A tick that comes later than this many intervals means that this process's own event loop has stalled. */
const STALL_TICKS = 2;

/** A longer silence is a gap, in heartbeats. A node may hold a heartbeat back for a quarter of one. */
const GAP_BEATS = 1.5;

/**
 * Tracks when the Raft leader last heard each broker. The times are only in the leader's memory, so a new
 * leader counts every silence from zero. Silence is measured on a clock that stops while this process is
 * stalled, because the leader's own stall would otherwise look like silent brokers.
 */
export class Liveness {
  readonly tickMs: number;
  readonly #clock: Clock;
  readonly #timings: BrokerTimings;
  readonly #record: Partial<LeaseRecord>;
  readonly #contacts = new Map<string, Contact>();
  /** For each broker, the number of unresolved proposals that would end its incarnation. */
  readonly #ending = new Map<string, number>();
  #awakeMs = 0;
  #patience = 1;
  #tickedAtMs: number;

  constructor(clock: Clock, timings: BrokerTimings, record: Partial<LeaseRecord> = {}) {
    this.#record = record;
    this.#clock = clock;
    this.#timings = timings;
    this.tickMs = timings.heartbeatMs / 4;
    this.#tickedAtMs = clock.now();
  }

  /**
   * The factor by which the leader currently stretches its waits for brokers. It is above 1 while the nodes
   * are slow.
   */
  get patience(): number {
    return this.#patience;
  }

  /** The longest time between two heartbeats of a healthy broker, at the current patience. */
  get heartbeatMs(): number {
    return this.#patience * this.#timings.heartbeatMs;
  }

  /** How much later than usual the next heartbeat of a healthy broker may come. */
  get heartbeatDelayMs(): number {
    return this.heartbeatMs - this.#timings.heartbeatMs;
  }

  /**
   * Advances the clock that measures silence. Call it every `tickMs`. While the nodes are slow that clock
   * runs slower, because a broker's messages may be waiting in the nodes' own queues.
   */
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
    const isNew = contact.session === null || isOlderSession(contact.session, session);
    if (isNew || this.#isInterrupted(contact)) contact.steadyAwakeMs = this.#awakeNowMs();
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
   * Whether a process of this registration may be running: its connection is not known to be closed, and it
   * was heard within the length of a lease.
   */
  sessionLives(row: BrokerRow): boolean {
    return this.#livesAt(row, this.#awakeNowMs());
  }

  /** Like `sessionLives`, but true only if this leader has actually heard the broker. */
  isConnected(row: BrokerRow): boolean {
    return this.sessionLives(row) && this.hasHeard(row);
  }

  /** Whether this leader has had any session of the broker's incarnation. */
  hasHeard({ id, incarnation }: BrokerRow): boolean {
    return this.#contact(id, incarnation).session !== null;
  }

  #livesAt(row: BrokerRow, awakeMs: number): boolean {
    if (row.imported || row.lifecycle === 'down' || row.lifecycle === 'left') return false;
    const contact = this.#contact(row.id, row.incarnation);
    return !contact.disconnected && awakeMs - contact.heardAwakeMs < this.#timings.leaseMs;
  }

  /**
   * Returns the brokers that should be serving according to their rows, but have no live session
   * (`sessionLives`).
   */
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
   * Whether the broker has been silent for `expiryMs` + `marginMs` while this process was awake. An imported
   * broker gets longer, so that it can start. An imported worker gets only the time to return after a
   * restore, because its shards can go to any other worker.
   */
  isSilent(row: Pick<BrokerRow, 'id' | 'incarnation' | 'imported'> & Pick<Broker, 'labels'>): boolean {
    const contact = this.#contact(row.id, row.incarnation);
    const enoughMs = usualWaitMs(this.#timings, this.#record);
    const returnMs = longestSilenceUntilFreeMs(this.#timings, this.#record) + enoughMs;
    const limitMs = !row.imported
      ? enoughMs
      : keepsRecords(row)
        ? Math.max(IMPORTED_START_MS, returnMs)
        : returnMs;
    return this.#awakeNowMs() - contact.heardAwakeMs >= limitMs;
  }

  /**
   * Whether the broker's connection has closed, and a lease of the usual length has run out since. The caller
   * must check for long leases.
   */
  hasRunOut({ id, incarnation }: BrokerRow): boolean {
    const contact = this.#contacts.get(id);
    if (contact?.incarnation !== incarnation || !contact.disconnected) return false;
    const awakeMs = this.#awakeNowMs();
    // An earlier leader may have granted a longer `leaseMs`, so a new leader first waits for the full time.
    if (awakeMs < usualWaitMs(this.#timings, this.#record)) return false;
    return awakeMs - contact.heardAwakeMs >= leaseWithMarginsMs(this.#timings);
  }

  /** Returns the error with which the broker announced its death before its connection closed, if it did. */
  diedOf({ id, incarnation }: BrokerRow): string | undefined {
    const contact = this.#contacts.get(id);
    return contact?.incarnation === incarnation ? contact.diedOf : undefined;
  }

  /**
   * Whether the broker `row` is connected, and was heard after the connection of the broker `dead` had
   * closed.
   */
  hasOutlived(row: BrokerRow, dead: BrokerRow): boolean {
    const { closedAtMs } = this.#contact(dead.id, dead.incarnation);
    return this.isConnected(row) && this.#contact(row.id, row.incarnation).heardAtMs > closedAtMs;
  }

  /** Returns the token that identifies the broker's process, if this leader has heard one. */
  processOf({ id, incarnation }: BrokerRow): string | undefined {
    return this.#contact(id, incarnation).session?.process;
  }

  /** Returns when the broker was last heard, on the real monotonic clock. */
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

  /** Whether the broker's present process has said that it confirms its epoch before it answers a read. */
  confirmsReads({ id, incarnation }: BrokerRow): boolean {
    const contact = this.#contacts.get(id);
    return contact?.incarnation === incarnation && contact.session?.confirmsReads === true;
  }

  /** Returns how long the broker has been silent while this process was awake, ms. */
  awakeSilenceMs({ id, incarnation }: BrokerRow): number {
    return this.#awakeNowMs() - this.#contact(id, incarnation).heardAwakeMs;
  }

  /** Returns for how long the broker has been heard on its present connection without a gap, ms. */
  steadyForMs({ id, incarnation }: BrokerRow): number {
    const contact = this.#contact(id, incarnation);
    return this.#isInterrupted(contact) ? 0 : contact.heardAwakeMs - contact.steadyAwakeMs;
  }

  /** Returns how long ago the broker's connection closed, ms, or `null` if it is not known to be closed. */
  closedForMs({ id, incarnation }: BrokerRow): number | null {
    const { disconnected, closedAtMs } = this.#contact(id, incarnation);
    return disconnected ? this.#clock.now() - closedAtMs : null;
  }

  /**
   * Returns how long ago the broker was last heard, in real ms. If it was never heard, the time counts from
   * when this leader began to listen.
   */
  silentForMs(broker: string, incarnation: number): number {
    return this.#clock.now() - this.#contact(broker, incarnation).heardAtMs;
  }

  /**
   * Stops granting leases to a broker, because an entry that ends its incarnation is about to be proposed.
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

  #isInterrupted({ disconnected, heardAwakeMs }: Contact): boolean {
    return disconnected || this.#awakeNowMs() - heardAwakeMs > GAP_BEATS * this.heartbeatMs;
  }

  #reliedOnUntilMs({ session, earlierLeaseEndsMs }: Contact): number {
    return session?.nonExclusive === true
      ? earlierLeaseEndsMs
      : this.#clock.now() + longestSilenceUntilFreeMs(this.#timings, this.#record);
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
      steadyAwakeMs: this.#awakeNowMs(),
      heardAtMs: this.#clock.now(),
      earlierLeaseEndsMs: known === undefined ? 0 : this.#reliedOnUntilMs(known),
    };
    this.#contacts.set(broker, contact);
    return contact;
  }
}

/**
 * Returns until when each broker may still serve on an old lease. For a broker that is down or has left, that
 * time counts from its last sign of life. For a broker that has registered again, it counts from the last
 * sign of its earlier process. The replicated times are enough, because the leader grants no lease once it
 * has proposed `down`, `left` or a registration.
 *
 * @returns cluster time in ms by broker id, without the brokers whose time has passed
 */
export function leasedUntil(
  state: Pick<StateView, 'brokers'> & LeaseRecord,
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

/**
 * Returns until when one broker may serve on an old lease, as `leasedUntil` does, even if that time has
 * passed.
 */
export function leaseEndMs(row: BrokerRow, timings: BrokerTimings, state: LeaseRecord): number {
  return oldLeaseEndMs(row, leaseLengths(timings, state));
}

/** Returns until when a process that the broker's present one has replaced may serve on its lease. */
export function earlierLeaseEndMs(row: BrokerRow, timings: BrokerTimings, state: LeaseRecord): number {
  return replacedLeaseEndMs(row, leaseLengths(timings, state));
}
