import { describe, expect, it } from 'vitest';
import { BrokerView } from '../../../../src/client/session/broker-view.ts';
import { Shutdown } from '../../../../src/client/session/shutdown.ts';
import type { WatchedAssignment, WatchedBroker } from '../../../../src/protocol/index.ts';
import { gapsOf, Latch, outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { shownBroker, shownRow } from '../../../support/fakes/scripted-node.ts';

function stopping() {
  const clock = new VirtualClock({ thorough: true });
  const view = new BrokerView('b1');
  const session = { view, incarnation: 1 as number | null, isReady: true, hasLease: () => lease.isValid };
  const lease = { isValid: true, giveUp: (): void => void (lease.isValid = false) };
  const sent: { atMs: number; withLease: boolean }[] = [];
  const answering = new Latch();
  const send = (): Promise<void> => {
    sent.push({ atMs: clock.now(), withLease: lease.isValid });
    return answering.pass();
  };
  const show = (assignments: WatchedAssignment[], self: Partial<WatchedBroker> = {}): void => {
    const brokers = [shownBroker('b1', { shutdown: 'stopping', ...self }), shownBroker('b2')];
    view.take({ type: 'watch.snapshot', watchId: 1, revision: 1, assignments, brokers, done: true });
  };
  return { clock, session, lease, sent, answering, send, show, shutdown: new Shutdown('b1', session, clock) };
}

const LED = shownRow('s/0', ['b1', 'b2']);
const FOLLOWED = shownRow('s/1', ['b2', 'b1']);

describe('the hand-over of a stopping broker', () => {
  it('is announced every 100 ms until the row of this incarnation shows it', async () => {
    const { clock, session, sent, send, show, shutdown } = stopping();
    session.incarnation = 2;
    show([]);
    const done = outcomeOf(shutdown.handOver(send, {}));
    await clock.advance(250);
    show([LED], { incarnation: 2 });
    await clock.advance(300);
    expect([gapsOf(sent), done.now]).toEqual([[100, 100], 'waiting']);
    show([FOLLOWED], { incarnation: 2 });
    await clock.advance(10);
    expect(done.now).toEqual([]);
  });

  it('has one announcement under way at a time, and ends at its limit although that hangs', async () => {
    const { clock, sent, answering, send, shutdown } = stopping();
    answering.block();
    const done = outcomeOf(shutdown.handOver(send, { timeoutMs: 500 }));
    await clock.advance(499);
    expect(done.now).toBe('waiting');
    await clock.advance(1);
    expect([done.now, sent.length]).toEqual([[], 1]);
  });

  it('takes 20 s at most by default, and returns the shards that the broker still leads', async () => {
    const { clock, send, show, shutdown } = stopping();
    show([LED, FOLLOWED]);
    const done = outcomeOf(shutdown.handOver(send, {}));
    clock.jump(19_990);
    await clock.advance(9);
    expect(done.now).toBe('waiting');
    await clock.advance(1);
    expect(done.now).toEqual(['s/0']);
  });

  it.each([
    [false, true, 'waiting'],
    [true, false, 'waiting'],
    [false, false, ['s/0']],
  ])('with connection %s and lease %s is %j', async (isReady, isValid, outcome) => {
    const { clock, session, lease, send, show, shutdown } = stopping();
    show([LED]);
    [session.isReady, lease.isValid] = [isReady, isValid];
    const done = outcomeOf(shutdown.handOver(send, { quiesce: () => false }));
    await clock.advance(20);
    expect(done.now).toEqual(outcome);
  });

  it('waits a second for non-exclusive appends without a lease, and does not fail for them', async () => {
    const { clock, session, lease, send, show, shutdown } = stopping();
    show([LED]);
    Object.assign(session, { isReady: false, mayServeWithoutLease: true });
    lease.isValid = false;
    const done = outcomeOf(shutdown.handOver(send, { quiesce: () => false }));
    await clock.advance(990);
    expect(done.now).toBe('waiting');
    await clock.advance(20);
    expect([done.now, shutdown.gaveUp]).toEqual([[LED.shard], []]);
  });

  it.each([false, true])(
    'announces the stop to nodes that return during that wait (lease: %s)',
    async (hasLease) => {
      const { clock, session, lease, send, sent, show, shutdown } = stopping();
      show([LED], { shutdown: undefined });
      Object.assign(session, { isReady: false, mayServeWithoutLease: true });
      lease.isValid = hasLease;
      void shutdown.handOver(send, {
        timeoutMs: hasLease ? 0 : undefined,
        quiesce: () => false,
        quiesceMs: 10_000,
      });
      await clock.advance(1_000);
      expect(sent).toHaveLength(0);
      session.isReady = true;
      await clock.advance(110);
      show([LED]);
      await clock.advance(10_000);
      expect(sent).toHaveLength(1);
    },
  );

  it('lets appends go on until no shard needs the broker, and then waits a second for the last ones', async () => {
    const { clock, send, show, shutdown } = stopping();
    let calls = 0;
    show([LED]);
    const done = outcomeOf(shutdown.handOver(send, { quiesce: () => ++calls < 0 }));
    await clock.advance(99);
    expect(calls).toBe(0);
    show([]);
    await clock.advance(1_000);
    expect(done.now).toBe('waiting');
    await clock.advance(1);
    expect(done.now).toEqual([]);
  });

  it.each([
    [-1, { code: 'invalid_argument' }],
    [Number.NaN, { code: 'invalid_argument' }],
    [300_001, { code: 'invalid_argument' }],
    [300_000, []],
    [0, []],
  ])('with a limit of %d ms gives %j', async (timeoutMs, outcome) => {
    const { clock, send, show, shutdown } = stopping();
    show([]);
    const done = outcomeOf(shutdown.handOver(send, { timeoutMs }));
    await clock.settle();
    expect(done.now).toMatchObject(outcome);
  });
});

describe('the end of the lease of a stopping broker', () => {
  it('comes before the cluster is told, and is told again after a failure', async () => {
    const { clock, lease, sent, answering, send, shutdown } = stopping();
    answering.failure = new Error('no leader');
    const done = outcomeOf(shutdown.endLease(lease, send));
    await clock.advance(50);
    answering.failure = null;
    await clock.advance(60);
    expect([done.now, sent.map(({ withLease }) => withLease)]).toEqual([true, [false, false]]);
  });

  it('is tried for 3 s by a broker that had a lease but no connection', async () => {
    const { clock, session, lease, answering, send, shutdown } = stopping();
    session.isReady = false;
    answering.failure = new Error('not connected');
    const done = outcomeOf(shutdown.endLease(lease, send));
    await clock.advance(2_999);
    expect(done.now).toBe('waiting');
    await clock.advance(1);
    expect(done.now).toBe(false);
  });

  it.each([
    ['is cut off', { isReady: false }],
    ['has no registration', { incarnation: null }],
  ])('is not told by a broker that %s', async (_, state) => {
    const { clock, session, lease, sent, send, shutdown } = stopping();
    Object.assign(session, state);
    lease.isValid = false;
    const done = outcomeOf(shutdown.endLease(lease, send));
    await clock.settle();
    expect([done.now, sent]).toEqual([false, []]);
  });
});
