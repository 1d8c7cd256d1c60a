import { beforeEach, describe, expect, it } from 'vitest';
import { heartbeat, heartbeats } from '../../../../src/control/leases/heartbeats.ts';
import { register } from '../../../../src/control/registration/register.ts';
import { shutdown } from '../../../../src/control/registration/leave.ts';
import { DEFAULT_BROKER_TIMINGS as timings } from '../../../../src/control/index.ts';
import type { RegisterParams } from '../../../../src/node/index.ts';
import type { BrokerRow } from '../../../../src/state/index.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { registration } from '../../../support/rows.ts';
import { outcomeOf } from '../../../support/fakes/outcome.ts';
import { HandLeader, sessionOf, TERM, UNKNOWN_OUTCOME } from '../hand-leader.ts';

const STORE = { storeId: 's1', starts: 2 };
let l: HandLeader;

const put = (fields: Partial<BrokerRow>) => l.state.broker('b1', { ...STORE, incarnation: 2, ...fields });
const registers = (params: Partial<RegisterParams> = {}, store: object = {}) =>
  register(l.term, l.state.view, timings, {
    broker: registration('b1', { ...STORE, starts: 3, ...store }),
    incarnation: null,
    ...params,
  });
const beats = (params = sessionOf('b1', 2)) => heartbeat(l.term, l.state.view, timings, params);

beforeEach(() => {
  l = new HandLeader(new HandState());
  put({});
  l.onPropose = ({ type }) => (type === 'registerBroker' ? put({ incarnation: 3, starts: 3 }) : undefined);
});

describe.each<[string, Partial<BrokerRow> | null, string]>([
  ['was removed', null, 'must_register'],
  ['has an older incarnation in the log', { incarnation: 1 }, 'must_register'],
  ['is only known from an import', { imported: true, incarnation: 5 }, 'must_register'],
  ['is down', { lifecycle: 'down' }, 'must_register'],
  ['has left', { lifecycle: 'left' }, 'must_register'],
  ['has registered again', { incarnation: 3 }, 'stale_incarnation'],
])('a broker that %s', (_, fields, code) => {
  const change = (): void =>
    void (fields === null ? l.state.write((s) => s.deleteBroker('b1')) : put(fields));

  it(`cannot resume its session: ${code}`, async () => {
    change();
    await expect(registers({ incarnation: 2 })).rejects.toMatchObject({ code });
  });

  it('gets no lease, even if that happened during the quorum round', async () => {
    l.onRound = async () => change();
    await expect(beats()).rejects.toMatchObject({ code });
  });
});

describe('a heartbeat', () => {
  it('returns the lease, the term, and the lifecycle after its quorum round', async () => {
    l.onRound = async () => void put({ lifecycle: 'draining' });
    expect(await beats()).toEqual({
      lifecycle: 'draining',
      leaseMs: 4_000,
      loadReportMs: 10_000,
      term: TERM,
    });
  });

  it.each<[string, () => unknown, string]>([
    ['the term ends', () => l.leadership.term++, 'no_leader'],
    [
      'the end of its incarnation is proposed',
      () => l.term.leases.liveness.withholdLeases('b1'),
      'unavailable',
    ],
  ])('gets no lease if %s during its quorum round', async (_, event, code) => {
    l.onRound = async () => void event();
    await expect(beats()).rejects.toMatchObject({ code });
  });

  it('is a sign of life even if its quorum round fails', async () => {
    await beats();
    await l.advance(3_000);
    l.onRound = () => Promise.reject(new Error('no quorum'));
    await expect(beats()).rejects.toThrow('no quorum');
    expect(l.term.leases.liveness.silentForMs('b1', 2)).toBe(0);
  });

  it('of a session is refused as replaced as soon as the broker has opened another', async () => {
    const { session } = await registers({ incarnation: 2 });
    await registers({ incarnation: 2 });
    const refusal = { code: 'broker_connected', data: { replaced: true } };
    await expect(beats({ ...sessionOf('b1', 2), session })).rejects.toMatchObject(refusal);
  });
});

describe('gathered heartbeats', () => {
  it('share one quorum round, and a refusal before or during it costs only that broker its lease', async () => {
    for (const id of ['b2', 'b3']) l.state.broker(id, { incarnation: 2 });
    let rounds = 0;
    l.onRound = async () => {
      rounds++;
      l.term.leases.liveness.withholdLeases('b2');
    };
    const sessions = ['b1', 'b2', 'unknown', 'b3'].map((id) => sessionOf(id, 2));
    const lease = { lifecycle: 'live', leaseMs: 4_000, loadReportMs: 10_000, term: TERM };
    expect(await heartbeats(l.term, l.state.view, timings, sessions)).toEqual([lease, null, null, lease]);
    expect(rounds).toBe(1);
  });

  it('get no lease if the term ends during their round', async () => {
    l.onRound = async () => void l.leadership.term++;
    const answers = heartbeats(l.term, l.state.view, timings, [sessionOf('b1', 2)]);
    await expect(answers).rejects.toMatchObject({ code: 'no_leader' });
  });
});

describe('a registration', () => {
  it('returns the timings, the lineage and a session, and ends the wish of the last process to leave', async () => {
    l.state.write((state) => state.noteOrigin({ lineage: 77 }));
    l.term.registrations.leaving.set('b1', 2);
    expect(await registers()).toEqual({
      ...{ ...timings, incarnation: 3, lifecycle: 'live', lineage: 77 },
      ...{ revision: l.state.view.revision, session: { term: TERM, n: 1 } },
    });
    expect([l.term.registrations.leaving.size, l.commands('registerBroker')[0]?.lineage]).toEqual([
      0,
      undefined,
    ]);
  });

  it('that only resumes a session keeps the wish to leave', async () => {
    l.term.registrations.leaving.set('b1', 2);
    await registers({ incarnation: 2 });
    expect([l.term.registrations.leaving.size, l.proposed]).toEqual([1, []]);
  });

  it('proposes the wall time as the lineage of a cluster that has none', async () => {
    await l.advance(0.5);
    await registers();
    expect(l.commands('registerBroker')[0]?.lineage).toBe(Math.floor(l.clock.wallNow()));
  });

  it.each([
    [{ storeId: 's2' }, 'with another store'],
    [{ starts: 2 }, 'with a newer copy of this store'],
  ])(
    'with the store %j is refused until the connected process has been silent for a lease',
    async (store, text) => {
      await expect(registers({}, store)).rejects.toThrow(text);
      for (let ms = 0; ms < timings.leaseMs; ms += l.term.leases.liveness.tickMs) {
        l.clock.jump(l.term.leases.liveness.tickMs);
        l.term.leases.liveness.tick();
      }
      expect(await registers({}, store)).toMatchObject({ incarnation: 3 });
    },
  );

  it('of an evicted broker is refused without an entry', async () => {
    put({ lifecycle: 'left', evicted: 'operator' });
    await expect(registers()).rejects.toMatchObject({ code: 'evicted' });
    expect(l.proposed).toEqual([]);
  });

  it.each<[string, () => unknown, string]>([
    ['the term has ended', () => l.leadership.term++, 'no_leader'],
    ['the broker was removed', () => l.state.write((state) => state.deleteBroker('b1')), 'unavailable'],
  ])('opens no session if %s by the time that its entry is applied', async (_, event, code) => {
    l.onPropose = event;
    await expect(registers()).rejects.toMatchObject({ code });
  });

  it.each<[string, Partial<RegisterParams>, string | null, string | null, boolean]>([
    ['of this lineage', { lineage: 77 }, 's1', 's1', true],
    ['of another lineage', { lineage: 11 }, 's1', 's1', false],
    ['of the recovered lineage with the reported store', { lineage: 55 }, 's1', 's1', true],
    ['of the recovered lineage with another store', { lineage: 55 }, 's1', 's2', false],
    ['of the recovered lineage without a store', { lineage: 55 }, null, null, false],
    ['that resumes a session of the recovered lineage', { lineage: 55, incarnation: 2 }, 's1', 's1', false],
  ])(
    '%s is accepted only if the cluster knows its records',
    async (_, params, known, storeId, isAccepted) => {
      l.state.write((state) => state.noteOrigin({ lineage: 77, recovers: 55 }));
      put({ storeId: known, imported: true });
      const answer = registers(params, { storeId });
      if (isAccepted) expect(await answer).toMatchObject({ incarnation: 3 });
      else await expect(answer).rejects.toMatchObject({ code: 'wrong_cluster' });
    },
  );
});

describe('the retry of a registration with an unknown outcome', () => {
  beforeEach(async () => {
    l.isSlow = true;
    outcomeOf(registers());
    await l.advance();
    l.open[0]!.fail(UNKNOWN_OUTCOME);
    await l.advance();
  });

  /** Retries, and lets the first entry turn out to have written this row. */
  async function retry(written: Partial<BrokerRow>) {
    const outcome = outcomeOf(registers({}, { starts: 9 }));
    l.term.leases.liveness.disconnected('b1', written.incarnation ?? 3, { term: TERM, n: 0 });
    put({ incarnation: 3, starts: 3, ...written });
    l.open[1]!.apply();
    await l.advance();
    return outcome;
  }

  it('gives up after nine seconds, and the next retry can still adopt the entry', async () => {
    l.term.registrations.leaving.set('b1', 2);
    const first = outcomeOf(registers({}, { starts: 4 }));
    await l.advance(8_999);
    expect(first).toEqual({});
    await l.advance(1);
    expect(first.error).toMatchObject({ code: 'deadline_exceeded', data: { outcome: 'unknown' } });
    expect((await retry({})).value?.incarnation).toBe(3);
    expect([l.commands('registerBroker').length, l.term.registrations.leaving.size]).toEqual([1, 0]);
  });

  it.each<[string, Partial<BrokerRow>]>([
    ['has the old incarnation', { incarnation: 2 }],
    ['is of another store', { storeId: 's2' }],
    ['is of another start', { starts: 4 }],
    ['came with an import', { imported: true }],
    ['is down', { lifecycle: 'down' }],
    ['has left', { lifecycle: 'left' }],
  ])('writes an entry of its own if the row %s', async (_, written) => {
    expect([await retry(written), l.commands('registerBroker').length]).toEqual([{}, 2]);
  });

  it('adopts nothing after the end of the term', async () => {
    l.leadership.term++;
    expect((await retry({})).error).toMatchObject({ code: 'no_leader' });
  });
});

describe('a step of a shutdown', () => {
  const takes = (step: 'stopping' | 'stopped') =>
    shutdown(l.term, l.state.view, { ...sessionOf('b1', 2), step });

  it('is written once, however often the broker sends it', async () => {
    await takes('stopping');
    put({ shutdown: 'stopping' });
    await takes('stopping');
    await takes('stopped');
    put({ shutdown: 'stopped', lifecycle: 'down' });
    expect(await takes('stopped')).toEqual({ revision: l.state.view.revision });
    expect(l.commands()).toMatchObject([
      { type: 'setCondition', incarnation: 2, stopping: true },
      { type: 'setLifecycle', incarnation: 2, lifecycle: 'down', leaseEnded: true },
    ]);
  });

  it('of a replaced process is refused, though its successor is at the same step', async () => {
    put({ incarnation: 3, shutdown: 'stopping' });
    await expect(takes('stopping')).rejects.toMatchObject({ code: 'stale_incarnation' });
  });
});
