/** The times by which the leader judges brokers, all in ms. */
export interface BrokerTimings {
  /** How often a broker sends a heartbeat. */
  readonly heartbeatMs: number;
  /** How long a broker may serve, counted from when it sent a heartbeat that the leader answered. */
  readonly leaseMs: number;
  /** A broker is declared down after a silence of `expiryMs` + `marginMs`. */
  readonly expiryMs: number;
  /**
   * Added to `expiryMs`. A broker also ends its lease if its wall and monotonic clocks drift apart by more than this.
   */
  readonly marginMs: number;
  /** A change of a shard's load or size must last this long before it is written. A minute by default. */
  readonly loadWindowMs?: number;
}

export const DEFAULT_BROKER_TIMINGS: BrokerTimings = {
  heartbeatMs: 1_000,
  leaseMs: 4_000,
  expiryMs: 6_000,
  marginMs: 500,
};

export const DEFAULT_LOAD_WINDOW_MS = 60_000;
const MIN_LOAD_WINDOW_MS = 1_000;

/** How much faster or slower the clock of one machine may run than another's, as a fraction. */
export const MAX_CLOCK_DRIFT = 0.01;

/**
 * Checks at start that the leases are safe: a broker's lease must end, on any clock within the allowed drift,
 * before another broker may lead its shards. A broker whose machine has slept may notice the end of its lease
 * up to `marginMs` late.
 *
 * @throws Error that says which option to change
 */
export function checkTimings(timings: BrokerTimings): void {
  const { heartbeatMs, leaseMs, expiryMs, marginMs, loadWindowMs = DEFAULT_LOAD_WINDOW_MS } = timings;
  for (const [name, value] of Object.entries({ heartbeatMs, leaseMs, expiryMs, marginMs })) {
    if (!Number.isFinite(value) || value <= 0) throw new Error(`${name} must be above 0, not ${value}`);
  }
  if (leaseWithMarginsMs(timings) >= expiryMs + marginMs) {
    throw new Error(
      `leaseMs ${leaseMs} + marginMs ${marginMs}, plus 1 % for clock drift, must be below expiryMs ${expiryMs} + marginMs ${marginMs}: ` +
        'lower leaseMs or raise expiryMs',
    );
  }
  if (!Number.isFinite(loadWindowMs) || loadWindowMs < MIN_LOAD_WINDOW_MS)
    throw new Error(`loadWindowMs must be at least ${MIN_LOAD_WINDOW_MS}, not ${loadWindowMs}`);
  if (heartbeatMs * 2 > leaseMs) {
    throw new Error(
      `heartbeatMs ${heartbeatMs} must be at most half of leaseMs ${leaseMs}, or one lost heartbeat ends a lease`,
    );
  }
}

/** Returns how long after its last sign of life a broker may still serve shards, ms. */
export function silenceUntilFreeMs(timings: BrokerTimings): number {
  return timings.expiryMs + timings.marginMs;
}

/** Returns how long after a heartbeat its lease is over on any clock, ms. */
export function leaseWithMarginsMs({ leaseMs, marginMs }: BrokerTimings): number {
  return (leaseMs + marginMs) * (1 + MAX_CLOCK_DRIFT);
}
