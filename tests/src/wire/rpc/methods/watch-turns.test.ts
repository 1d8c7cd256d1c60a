import { describe, expect, it } from 'vitest';
import type { Timer } from '../../../../../raft/index.ts';
import { Activity, type ControlNode } from '../../../../../src/node/index.ts';
import { ClusterState, ShardMap, type Change } from '../../../../../src/state/index.ts';
import { ChangeRing, FanOut } from '../../../../../src/watch/index.ts';
import { CHANGES_PER_TURN } from '../../../../../src/watch/fan-out.ts';
import { SharedPushes } from '../../../../../src/wire/broker/shared-pushes.ts';
import { REPLAY_PER_TURN } from '../../../../../src/watch/replay.ts';
import { noQuota } from '../../../../../src/access/quota.ts';
import { Semaphore } from '../../../../../src/platform/semaphore.ts';
import { BrokerWatch } from '../../../../../src/wire/broker/watch.ts';
import { ROWS_PER_NOTIFICATION, WATCH_METHODS } from '../../../../../src/wire/rpc/methods/watch.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';
import { assignmentRow } from '../../../../support/rows.ts';

interface Pushed {
  readonly type?: string;
  readonly revision?: number;
  readonly more?: true;
  readonly changes?: readonly object[];
}

/** Counts how often rows of b1 are read, by any watch: that is the cost of a filter. */
class Looked {
  rows = 0;

  changes(count: number): Change[] {
    return Array.from({ length: count }, (_, n) => {
      const row = assignmentRow(`stream:s/${n}`, ['b1']);
      const looked = (): void => void (this.rows += 1);
      const assignment = {
        ...row,
        get replicas() {
          looked();
          return row.replicas;
        },
      };
      return { kind: 'assignment', assignment, previous: null };
    });
  }
}

/** A clock whose timers fire when the test says so. */
class TimedClock extends VirtualClock {
  #timers: { readonly callback: () => void; readonly delayMs: number }[] = [];

  override setTimeout(callback: () => void, delayMs: number): Timer {
    const timer = { callback, delayMs };
    this.#timers.push(timer);
    return timer;
  }

  override clearTimeout(timer: Timer): void {
    this.#timers = this.#timers.filter((each) => each !== timer);
  }

  get pending(): number {
    return this.#timers.length;
  }

  /** Runs all timers up to this delay. */
  fire(delayMs: number): void {
    const due = this.#timers.filter((timer) => timer.delayMs <= delayMs);
    this.#timers = this.#timers.filter((timer) => timer.delayMs > delayMs);
    for (const { callback } of due) callback();
  }
}

function nodeOf(ring: ChangeRing): ControlNode {
  const state = {
    revision: 0,
    resources: new Map(),
    brokers: new Map(),
    assignments: new ShardMap(),
    keysById: new Map(),
    stops: [],
    history: new ClusterState().history,
  };
  return { feed: ring, state, activity: new Activity() } as unknown as ControlNode;
}

describe('a revision with many changes', () => {
  it('is filtered in parts, one each turn, once for all broker watches, and arrives whole and in order', async () => {
    const clock = new VirtualClock();
    const ring = new ChangeRing();
    const pushed: Pushed[] = [];
    const host = {
      ...{ gate: new Semaphore(1), node: nodeOf(ring), clock },
      ...{ fanOut: new FanOut(ring, clock), shared: new SharedPushes() },
      push: (message: object) => void pushed.push(message),
      unreadBytes: () => 0,
      tooSlow: () => undefined,
    };
    const watches = ['b1', 'b2'].map((broker, id) => new BrokerWatch(host, id, { broker }));
    for (const watch of watches) watch.start(0);
    await clock.run();
    const looked = new Looked();
    const count = 2 * ROWS_PER_NOTIFICATION + 500;
    ring.push({ revision: 1, changes: looked.changes(count) });
    ring.push({ revision: 2, changes: looked.changes(3) });
    const perRow = 3;
    expect(looked.rows).toBeLessThanOrEqual(perRow * CHANGES_PER_TURN);
    while (!clock.isIdle) {
      const before = looked.rows;
      await clock.turn();
      expect(looked.rows - before).toBeLessThanOrEqual(perRow * CHANGES_PER_TURN);
    }
    expect(pushed.map(({ revision, more, changes }) => [revision, more, changes?.length])).toEqual([
      [1, true, 1_000],
      [1, true, 1_000],
      [1, undefined, 500],
      [2, undefined, 3],
    ]);
    for (const watch of watches) watch.end();
  });

  it('reaches an admin watch in parts of 1,000, one each turn, all but the last with `more`', async () => {
    const clock = new VirtualClock();
    const ring = new ChangeRing();
    const notified: Pushed[] = [];
    const subscriber = {
      watches: new Map<number, () => void>(),
      notify: (_method: string, params: string) => void notified.push(JSON.parse(params)),
      bufferedBytes: () => 0,
      nextWatchId: () => 1,
    };
    const watch = WATCH_METHODS.find(({ name }) => name === 'watch');
    const context = { node: nodeOf(ring), clock, subscriber, authorization: { quota: noQuota() } } as never;
    await watch?.handle(context, watch.parse({ consistency: 'local' }));
    await clock.run();
    ring.push({ revision: 1, changes: new Looked().changes(2 * ROWS_PER_NOTIFICATION + 1) });
    ring.push({ revision: 2, changes: new Looked().changes(1) });
    let turns = 0;
    for (; !clock.isIdle; turns++) await clock.turn();
    expect(notified.map(({ revision, more, changes }) => [revision, more, changes?.length])).toEqual([
      [1, true, 1_000],
      [1, true, 1_000],
      [1, undefined, 1],
      [2, undefined, 1],
    ]);
    expect(turns).toBe(3);
    for (const end of subscriber.watches.values()) end();
  });

  it('that an admin watch reads from the ring arrives before later changes', async () => {
    const clock = new VirtualClock();
    const ring = new ChangeRing();
    const notified: Pushed[] = [];
    const subscriber = {
      watches: new Map<number, () => void>(),
      notify: (_method: string, params: string) => void notified.push(JSON.parse(params)),
      bufferedBytes: () => 0,
      nextWatchId: () => 1,
    };
    ring.push({ revision: 1, changes: new Looked().changes(ROWS_PER_NOTIFICATION + 1) });
    ring.push({ revision: 2, changes: new Looked().changes(1) });
    const watch = WATCH_METHODS.find(({ name }) => name === 'watch');
    const context = { node: nodeOf(ring), clock, subscriber, authorization: { quota: noQuota() } } as never;
    await watch?.handle(context, watch.parse({ consistency: 'local', fromRevision: 0 }));
    await clock.turn();
    ring.push({ revision: 3, changes: new Looked().changes(1) });
    await clock.run();
    ring.push({ revision: 4, changes: new Looked().changes(1) });
    expect(notified.map(({ revision, more, changes }) => [revision, more, changes?.length])).toEqual([
      [1, true, 1_000],
      [1, undefined, 1],
      [2, undefined, 1],
      [3, undefined, 1],
      [4, undefined, 1],
    ]);
    for (const end of subscriber.watches.values()) end();
  });

  it('that is too large for an admin watch makes it start over once, even with more changes in the ring', async () => {
    const clock = new TimedClock();
    const ring = new ChangeRing();
    const notified: string[] = [];
    let unread = 0;
    const subscriber = {
      watches: new Map<number, () => void>(),
      notify: (method: string) => {
        notified.push(method);
        unread += 2 * 1024 * 1024;
      },
      bufferedBytes: () => unread,
      nextWatchId: () => 1,
    };
    for (let revision = 1; revision <= 20; revision++) {
      ring.push({ revision, changes: new Looked().changes(1) });
    }
    const node = nodeOf(ring);
    Object.assign(node.state, { revision: 20, policy: {} });
    const watch = WATCH_METHODS.find(({ name }) => name === 'watch');
    const context = { node, clock, subscriber, authorization: { quota: noQuota() } } as never;
    await watch?.handle(context, watch.parse({ consistency: 'local', fromRevision: 0 }));
    await clock.run();
    expect(notified).toEqual(['watch.changes', 'watch.changes', 'watch.changes']);
    ring.push({ revision: 21, changes: new Looked().changes(1) });
    Object.assign(node.state, { revision: 21 });
    unread = 0;
    clock.fire(50);
    await clock.run();
    unread = 0;
    clock.fire(50);
    await clock.run();
    expect(notified.slice(3)).toEqual(['watch.resync', 'watch.snapshot']);
    unread = 0;
    ring.push({ revision: 22, changes: new Looked().changes(1) });
    expect(notified.slice(5)).toEqual(['watch.changes']);
    for (const end of subscriber.watches.values()) end();
  });
});

it('an admin watch that has ended leaves no timer behind', async () => {
  const clock = new TimedClock();
  const subscriber = {
    ...{ watches: new Map<number, () => void>(), notify: () => {} },
    ...{ bufferedBytes: () => 0, nextWatchId: () => 1 },
  };
  const watch = WATCH_METHODS.find(({ name }) => name === 'watch');
  const context = {
    node: nodeOf(new ChangeRing()),
    clock,
    subscriber,
    authorization: { quota: noQuota() },
  } as never;
  await watch?.handle(context, watch.parse({ consistency: 'local' }));
  await clock.run();
  expect(clock.pending).toBe(1);
  for (const end of subscriber.watches.values()) end();
  expect(clock.pending).toBe(0);
});

describe.each(['admin', 'broker'])('a backlog of short revisions at a %s watch', (surface) => {
  it.each([0, 3 * REPLAY_PER_TURN])(
    'is sent a part each turn, and ends though %i more come in each',
    async (news) => {
      const clock = new VirtualClock();
      const ring = new ChangeRing();
      const write = (count: number): void => {
        for (let n = 0; n < count; n++)
          ring.push({ revision: ring.revision + 1, changes: new Looked().changes(1) });
      };
      write(10 * REPLAY_PER_TURN);
      const sent: Pushed[] = [];
      const push = (message: object): void => void sent.push(message);
      const node = nodeOf(ring);
      if (surface === 'broker') {
        const host = { gate: new Semaphore(1), node, clock, push, unreadBytes: () => 0, tooSlow() {} };
        new BrokerWatch(
          { ...host, fanOut: new FanOut(ring, clock), shared: new SharedPushes() },
          1,
          {},
        ).start(0);
      } else {
        const notify = (_method: string, params: string): void => push(JSON.parse(params));
        const subscriber = { watches: new Map(), notify, bufferedBytes: () => 0, nextWatchId: () => 1 };
        const context = { node, clock, subscriber, authorization: { quota: noQuota() } } as never;
        await WATCH_METHODS[0]?.handle(
          context,
          WATCH_METHODS[0].parse({ consistency: 'local', fromRevision: 0 }),
        );
      }
      for (let turn = 0; turn < 12; turn++) {
        const before = sent.length;
        await clock.turn();
        expect(sent.length - before).toBeLessThanOrEqual(REPLAY_PER_TURN + news + 2);
        write(news);
      }
      expect(sent.map(({ revision }) => revision)).toEqual(
        Array.from({ length: ring.revision }, (_, n) => n + 1),
      );
    },
  );
});
