import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { leasedUntil, Liveness } from '../../../../src/control/leases/liveness.ts';
import type { BrokerRow } from '../../../../src/state/index.ts';
import { checkTimings, DEFAULT_BROKER_TIMINGS } from '../../../../src/control/index.ts';
import { importedBroker } from '../../../support/rows.ts';
import { brokerRow } from '../../../support/fakes/hand-state.ts';

const stateOf = (rows: BrokerRow[], longLeasesUntilMs = 0) => ({
  brokers: new Map(rows.map((row) => [row.id, row])),
  longLeasesUntilMs,
});

describe('checkTimings', () => {
  it('accepts the defaults', () => expect(() => checkTimings(DEFAULT_BROKER_TIMINGS)).not.toThrow());

  it('refuses a lease that clock drift could stretch past the expiry', () => {
    const timings = { ...DEFAULT_BROKER_TIMINGS, leaseMs: 5_936 };
    expect(() => checkTimings(timings)).toThrow(
      /leaseMs 5936 \+ marginMs 500, plus 1 % for clock drift, must be below expiryMs 6000/,
    );
    expect(() => checkTimings({ ...timings, leaseMs: 5_935 })).not.toThrow();
  });

  it('accepts a heartbeat of exactly half a lease', () => {
    expect(() => checkTimings({ ...DEFAULT_BROKER_TIMINGS, heartbeatMs: 2_000 })).not.toThrow();
  });

  it.each(Object.keys(DEFAULT_BROKER_TIMINGS))('refuses a %s that is negative or infinite', (name) => {
    for (const value of [-1, Infinity])
      expect(() => checkTimings({ ...DEFAULT_BROKER_TIMINGS, [name]: value })).toThrow(
        `${name} must be above 0`,
      );
  });

  it('refuses a heartbeat above half a lease, and values that are not above 0', () => {
    expect(() => checkTimings({ ...DEFAULT_BROKER_TIMINGS, heartbeatMs: 2_001 })).toThrow(
      /must be at most half of leaseMs/,
    );
    expect(() => checkTimings({ ...DEFAULT_BROKER_TIMINGS, marginMs: 0 })).toThrow(
      /marginMs must be above 0/,
    );
    expect(() => checkTimings({ ...DEFAULT_BROKER_TIMINGS, expiryMs: Number.NaN })).toThrow(/expiryMs/);
  });
});

describe('a silent broker', () => {
  async function silentAfterMs(imported: boolean): Promise<number> {
    const clock = new VirtualClock();
    const liveness = new Liveness(clock, DEFAULT_BROKER_TIMINGS);
    const row = { ...importedBroker('b1'), imported };
    const began = clock.now();
    while (!liveness.isSilent(row)) {
      await clock.advance(liveness.tickMs);
      liveness.tick();
    }
    return clock.now() - began;
  }

  it('counts as silent after expiry and margin', async () => {
    expect(await silentAfterMs(false)).toBe(6_500);
  });

  it('has a minute to start if it was imported', async () => {
    expect(await silentAfterMs(true)).toBe(60_000);
  });
});

function registered(): BrokerRow {
  const kept = { addresses: {}, labels: {}, storeId: null, starts: null, revision: 1 };
  return { ...importedBroker('b1'), ...kept, imported: false };
}

describe('the session of a broker', () => {
  it('is over when its connection closes, until the broker is heard on another', () => {
    const liveness = new Liveness(new VirtualClock(), DEFAULT_BROKER_TIMINGS);
    const row = registered();
    liveness.heard('b1', row.incarnation, { term: 1, n: 1 });
    expect(liveness.sessionLives(row)).toBe(true);
    liveness.disconnected('b1', row.incarnation, { term: 1, n: 1 });
    expect(liveness.sessionLives(row)).toBe(false);
    expect(liveness.unheard([row])).toEqual(['b1']);
    liveness.heard('b1', row.incarnation, { term: 1, n: 2 });
    expect(liveness.sessionLives(row)).toBe(true);
    expect(liveness.unheard([row])).toEqual([]);
    // The close of the old connection is reported late.
    liveness.disconnected('b1', row.incarnation, { term: 1, n: 1 });
    expect(liveness.sessionLives(row)).toBe(true);
  });
});

it('a stall of the leader does not make its brokers silent', async () => {
  const clock = new VirtualClock();
  const liveness = new Liveness(clock, DEFAULT_BROKER_TIMINGS);
  const row = registered();
  liveness.heard('b1', row.incarnation, { term: 1, n: 1 });
  await clock.advance(20_000);
  expect(liveness.isSilent(row)).toBe(false);
  liveness.tick();
  expect(liveness.isSilent(row)).toBe(false);
});

it('an old lease can last until expiry and margin after the last sign of life or registration', () => {
  const rows: BrokerRow[] = [
    { ...registered(), id: 'live', registeredAtMs: 9_000 },
    { ...registered(), id: 'down', lifecycle: 'down', downSinceMs: 8_000 },
    { ...registered(), id: 'long-live', registeredAtMs: 1_000 },
    { ...registered(), id: 'imported', registeredAtMs: 9_000, imported: true },
  ];
  expect(leasedUntil(stateOf(rows), 10_000, DEFAULT_BROKER_TIMINGS)).toEqual(
    new Map([
      ['live', 15_500],
      ['down', 14_500],
    ]),
  );
});

describe('what the leader has heard of a broker', () => {
  const SESSION = { term: 2, n: 5 };
  const row = brokerRow('b1', { incarnation: 2 });

  function heard() {
    const clock = new VirtualClock();
    const liveness = new Liveness(clock, DEFAULT_BROKER_TIMINGS);
    liveness.heard('b1', 2, SESSION);
    const pass = (ms: number): void => {
      for (let left = ms; left > 0; left -= liveness.tickMs) {
        clock.jump(Math.min(left, liveness.tickMs));
        liveness.tick();
      }
    };
    return { clock, liveness, pass };
  }

  it.each([
    ['the same session', 2, SESSION, true],
    ['an earlier session', 2, { term: 2, n: 4 }, false],
    ['a session of an earlier term', 2, { term: 1, n: 9 }, false],
    ['a session of a later term', 2, { term: 3, n: 1 }, true],
    ['an earlier incarnation', 1, { term: 3, n: 1 }, false],
  ])('changes with news of %s only if that is not outdated', (_, incarnation, session, counts) => {
    const { liveness, pass } = heard();
    pass(1_000);
    expect(liveness.heard('b1', incarnation, session)).toBe(counts);
    expect(liveness.silentForMs('b1', 2)).toBe(counts ? 0 : 1_000);
    liveness.disconnected('b1', incarnation, session);
    expect(liveness.sessionLives(row)).toBe(!counts);
  });

  it('keeps its session alive for just under a lease after each sign of life', () => {
    const { liveness, pass } = heard();
    for (let times = 0; times < 2; times++) {
      pass(3_999);
      expect(liveness.sessionLives(row)).toBe(true);
      pass(1);
      expect(liveness.sessionLives(row)).toBe(false);
      liveness.heard('b1', 2, SESSION);
    }
  });

  it('is not renewed by the close of a connection, nor by an older session after that', () => {
    const { liveness, pass } = heard();
    pass(6_499);
    liveness.disconnected('b1', 2, { term: 2, n: 6 });
    expect([liveness.heard('b1', 2, SESSION), liveness.isSilent(row)]).toEqual([false, false]);
    pass(1);
    expect(liveness.isSilent(row)).toBe(true);
  });

  it('starts from zero with a new incarnation', () => {
    const { liveness, pass } = heard();
    liveness.disconnected('b1', 2, SESSION);
    pass(7_000);
    const next = { ...row, incarnation: 3 };
    expect([liveness.isSilent(next), liveness.sessionLives(next)]).toEqual([false, true]);
    expect(liveness.heard('b1', 3, { term: 1, n: 1 })).toBe(true);
  });

  it('ages by two ticks in a stall of the leader, but its lease is dated in real time', () => {
    const { clock, liveness, pass } = heard();
    clock.jump(20_000);
    liveness.tick();
    pass(5_999);
    expect([liveness.isSilent(row), liveness.silentForMs('b1', 2)]).toEqual([false, 25_999]);
    pass(1);
    expect(liveness.isSilent(row)).toBe(true);
  });

  it.each([{ imported: true }, { lifecycle: 'down' }, { lifecycle: 'left' }] as const)(
    'makes it neither connected nor unheard if its row says %j',
    (fields) => {
      const { liveness } = heard();
      expect(liveness.sessionLives({ ...row, ...fields })).toBe(false);
      expect(liveness.unheard([{ ...row, ...fields }])).toEqual([]);
    },
  );

  it('makes a draining broker unheard like a live one', () => {
    const { liveness, pass } = heard();
    pass(4_000);
    expect(liveness.unheard([{ ...row, lifecycle: 'draining' }])).toEqual(['b1']);
  });

  it('gives it no lease until the last of several entries that end it is resolved', () => {
    const { liveness } = heard();
    for (let times = 0; times < 2; times++) {
      const releases = [1, 2, 3].map(() => liveness.withholdLeases('b1'));
      expect(releases.map((release) => (release(), liveness.mayLease('b1')))).toEqual([false, false, true]);
    }
  });
});

it.each<[string, Partial<BrokerRow>, number | undefined]>([
  ['has left', { lifecycle: 'left', downSinceMs: 8_000 }, 14_500],
  ['has stopped cleanly', { lifecycle: 'down', downSinceMs: 8_000, shutdown: 'stopped' }, 11_500],
  ['is down without a time', { lifecycle: 'down' }, 11_500],
  ['registered just less than expiry and margin ago', { registeredAtMs: 3_501 }, 10_001],
  ['registered exactly expiry and margin ago', { registeredAtMs: 3_500 }, undefined],
])('an old lease of a broker that %s ends in time', (_, fields, untilMs) => {
  const row = brokerRow('b1', { registeredAtMs: 5_000, ...fields });
  expect(leasedUntil(stateOf([row]), 10_000, DEFAULT_BROKER_TIMINGS).get('b1')).toBe(untilMs);
});

it.each([
  [12_000, 14_500],
  [20_000, 20_000],
  [90_000, 27_500],
])('with long leases until %i ms, that of a broker last heard at 8 s ends at %i', (longUntilMs, untilMs) => {
  const state = stateOf([brokerRow('b1', { lifecycle: 'down', downSinceMs: 8_000 })], longUntilMs);
  expect(leasedUntil(state, 10_000, DEFAULT_BROKER_TIMINGS).get('b1')).toBe(untilMs);
});

it('an imported broker has as much time as another after the longest lease, if that is above a minute', () => {
  const clock = new VirtualClock();
  const liveness = new Liveness(clock, {
    heartbeatMs: 40_000,
    leaseMs: 80_000,
    expiryMs: 89_000,
    marginMs: 1_000,
  });
  const row = brokerRow('b1', { imported: true });
  let ticks = 0;
  for (; !liveness.isSilent(row); ticks++) {
    clock.jump(liveness.tickMs);
    liveness.tick();
  }
  expect(ticks).toBe((3 + 1) * 9);
});

it('waits for the longest lease of an earlier process that knows only exclusive shards', () => {
  const clock = new VirtualClock();
  const liveness = new Liveness(clock, DEFAULT_BROKER_TIMINGS);
  liveness.heard('b1', 1, { term: 1, n: 1 });
  liveness.heard('b1', 2, { term: 1, n: 2, nonExclusive: true });
  clock.jump(19_499);
  expect(liveness.understandsNonExclusive('b1')).toBe(false);
  clock.jump(1);
  expect(liveness.understandsNonExclusive('b1')).toBe(true);
});
