import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Lease } from '../../../../src/client/session/lease.ts';
import { checkTimings, type BrokerTimings } from '../../../../src/control/index.ts';
import { MAX_CLOCK_DRIFT, silenceUntilFreeMs } from '../../../../src/control/leases/timings.ts';

/** The clocks of a machine after some real time, during a part of which it slept. */
class Machine {
  monotonicMs = 5_000;
  wallMs = 1_700_000_000_000;
  readonly clock = {
    now: () => this.monotonicMs,
    wallNow: () => this.wallMs,
    setTimeout: () => ({}),
    clearTimeout: () => {},
    defer: () => {},
  };

  /** Rates are clock ms for each real ms. The monotonic clock stops during sleep. */
  pass(realMs: number, { sleptMs = 0, monotonicRate = 1, wallRate = 1 } = {}): void {
    this.monotonicMs += (realMs - sleptMs) * monotonicRate;
    this.wallMs += realMs * wallRate;
  }
}

const accepts = (timings: BrokerTimings): boolean => {
  try {
    checkTimings(timings);
    return true;
  } catch {
    return false;
  }
};

/** Returns the shortest accepted expiry for these timings. */
function leastExpiryMs(rest: Omit<BrokerTimings, 'expiryMs'>): number {
  let [refused, accepted] = [0, 1_000_000];
  while (accepted - refused > 1) {
    const expiryMs = Math.floor((refused + accepted) / 2);
    if (accepts({ ...rest, expiryMs })) accepted = expiryMs;
    else refused = expiryMs;
  }
  return accepted;
}

describe('a lease', () => {
  it('runs from when the heartbeat was sent, even if the response is late', () => {
    const machine = new Machine();
    const lease = new Lease(machine.clock);
    const sentAt = lease.moment();
    machine.pass(3_000);
    lease.renew(sentAt, { leaseMs: 4_000, marginMs: 500 });
    machine.pass(999);
    expect(lease.isValid()).toBe(true);
    machine.pass(1);
    expect(lease.isValid()).toBe(false);
  });

  it('is not shortened by a late response to an earlier heartbeat', () => {
    const machine = new Machine();
    const lease = new Lease(machine.clock);
    const first = lease.moment();
    machine.pass(1_000);
    lease.renew(lease.moment(), { leaseMs: 4_000, marginMs: 500 });
    lease.renew(first, { leaseMs: 4_000, marginMs: 500 });
    machine.pass(3_999);
    expect(lease.isValid()).toBe(true);
    machine.pass(1);
    expect(lease.isValid()).toBe(false);
  });

  it('ends if the machine sleeps for longer than the margin', () => {
    const machine = new Machine();
    const lease = new Lease(machine.clock);
    lease.renew(lease.moment(), { leaseMs: 4_000, marginMs: 200 });
    machine.pass(200, { sleptMs: 200 });
    expect(lease.isValid()).toBe(true);
    machine.pass(1, { sleptMs: 1 });
    expect(lease.isValid()).toBe(false);
  });

  it('follows a long one that a sleep has ended, even if it is shorter', () => {
    const machine = new Machine();
    const lease = new Lease(machine.clock);
    lease.renew(lease.moment(), { leaseMs: 12_000, marginMs: 200 });
    machine.pass(60_000, { sleptMs: 60_000 });
    lease.renew(lease.moment(), { leaseMs: 4_000, marginMs: 200 });
    expect(lease.leftMs()).toBe(4_000);
  });

  it('has ended before another broker may lead, for all accepted timings, clock drifts and sleeps', async () => {
    const rate = fc.double({ min: 1 / (1 + MAX_CLOCK_DRIFT), max: 1 + MAX_CLOCK_DRIFT, noNaN: true });
    const given = fc.record({
      leaseMs: fc.integer({ min: 2, max: 60_000 }),
      marginMs: fc.integer({ min: 1, max: 10_000 }),
      sleptPart: fc.double({ min: 0, max: 1, noNaN: true }),
      monotonicRate: rate,
      wallRate: rate,
    });
    const worst = { sleptPart: 0.077, monotonicRate: 1, wallRate: 1 };
    await fc.assert(
      fc.property(given, ({ leaseMs, marginMs, sleptPart, monotonicRate, wallRate }) => {
        const expiryMs = leastExpiryMs({ heartbeatMs: 1, leaseMs, marginMs });
        const freeMs = silenceUntilFreeMs({ heartbeatMs: 1, leaseMs, marginMs, expiryMs });
        // The sleep that the client is least likely to notice: the time that is left after the lease.
        for (const sleptMs of [sleptPart * freeMs, Math.max(0, freeMs - (leaseMs - 0.5) / monotonicRate)]) {
          const machine = new Machine();
          const lease = new Lease(machine.clock);
          lease.renew(lease.moment(), { leaseMs, marginMs });
          machine.pass(freeMs, { sleptMs, monotonicRate, wallRate });
          expect(lease.isValid()).toBe(false);
        }
      }),
      { numRuns: 500, examples: [[{ leaseMs: 6_400, marginMs: 500, ...worst }]] },
    );
  });
});

it.each([
  [-500, true],
  [-501, false],
])('a lease with a margin of 500 ms whose wall clock is set by %d ms is valid: %s', (stepMs, isValid) => {
  const machine = new Machine();
  const lease = new Lease(machine.clock);
  lease.renew(lease.moment(), { leaseMs: 4_000, marginMs: 500 });
  machine.wallMs += stepMs;
  expect(lease.isValid()).toBe(isValid);
});

it('a lease that has ended can be renewed, but not one that was given up', () => {
  const lease = new Lease(new Machine().clock);
  const renew = (leaseMs: number) => lease.renew(lease.moment(), { leaseMs, marginMs: 500 });
  renew(4_000);
  lease.end();
  expect(lease.isValid()).toBe(false);
  renew(1_000);
  expect([lease.isValid(), lease.isGivenUp]).toEqual([true, false]);
  lease.giveUp();
  renew(4_000);
  expect([lease.isValid(), lease.isGivenUp]).toEqual([false, true]);
});

it('a lease is not shortened by a later heartbeat that grants less', () => {
  const machine = new Machine();
  const lease = new Lease(machine.clock);
  lease.renew(lease.moment(), { leaseMs: 4_000, marginMs: 500 });
  machine.pass(1_000);
  lease.renew(lease.moment(), { leaseMs: 1_000, marginMs: 500 });
  machine.pass(2_999);
  expect(lease.isValid()).toBe(true);
});
