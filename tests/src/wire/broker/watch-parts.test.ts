import { describe, expect, it } from 'vitest';
import { Activity, type ControlNode } from '../../../../src/node/index.ts';
import { Semaphore } from '../../../../src/platform/semaphore.ts';
import type { BrokerPush } from '../../../../src/protocol/index.ts';
import { ClusterState, type AssignmentRow, type Change } from '../../../../src/state/index.ts';
import { ChangeRing, FanOut } from '../../../../src/watch/index.ts';
import { SharedPushes } from '../../../../src/wire/broker/shared-pushes.ts';
import { BrokerWatch } from '../../../../src/wire/broker/watch.ts';
import { assignmentRow, broker } from '../../../support/rows.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const FULL = 64 * 1024 + 1;
const row = (n: number, owner = 'b1'): AssignmentRow => assignmentRow(`stream:s/${n}`, [owner]);

function brief(push: BrokerPush): string {
  if (push.type === 'watch.resync') return 'resync';
  if (push.type === 'watch.extended') return 'extended';
  if (push.type === 'watch.progress') return `progress ${push.revision}`;
  if (push.type === 'watch.changes')
    return `${push.revision}: ${push.changes.length}${push.more ? ' more' : ''}`;
  return `snapshot ${push.revision}: ${push.brokers.length}+${push.assignments.length}${push.done ? '' : ' more'}`;
}

/** A watch of b1 on a node with these rows, which sends one snapshot at a time and keeps 100 revisions. */
function watched(rows: readonly AssignmentRow[] = [], brokers = 0) {
  const [clock, gate, activity] = [new VirtualClock({ thorough: true }), new Semaphore(1), new Activity()];
  const feed = new ChangeRing({ maxSets: 100, maxRows: 10_000 });
  const subscriptions = new Set<object>();
  const subscribe = feed.subscribe.bind(feed);
  feed.subscribe = (...values) => {
    const unsubscribe = subscribe(...values);
    subscriptions.add(unsubscribe);
    return () => {
      subscriptions.delete(unsubscribe);
      unsubscribe();
    };
  };
  const own = new Map(rows.filter(({ leader }) => leader === 'b1').map((each) => [each.shard, each]));
  const state = {
    history: new ClusterState().history,
    ...{ revision: 0, resources: new Map(), keysById: new Map() },
    assignments: { list: () => rows, get: (shard: string) => own.get(shard) },
    copies: new Map([['b1', rows.filter(({ leader }) => leader === 'b1').length]]),
    shardsOn: () => own.keys(),
    brokers: new Map(Array.from({ length: brokers }, (_, i) => [`b${i}`, broker(`b${i}`)])),
  };
  const link = { unread: 0, tooSlow: 0, sent: [] as string[] };
  const watch = new BrokerWatch(
    {
      ...{ clock, gate, node: { feed, state, activity } as unknown as ControlNode },
      ...{ fanOut: new FanOut(feed, clock), shared: new SharedPushes() },
      push: (push) => void link.sent.push(brief(push)),
      unreadBytes: () => link.unread,
      tooSlow: () => void link.tooSlow++,
    },
    1,
    { broker: 'b1' },
  );
  /** Applies a revision that changes this many rows of one broker. */
  const apply = (count = 1, owner = 'b1'): void => {
    const change: Change = { kind: 'assignment', assignment: row(0, owner), previous: null };
    feed.push({ revision: ++state.revision, changes: Array.from({ length: count }, () => ({ ...change })) });
  };
  const start = (from: number | null): Promise<void> => {
    watch.start(from);
    return clock.settle();
  };
  const isGateFree = (): boolean => {
    let isFree = false;
    const task = (): void => void (isFree = true);
    gate.enter(task);
    gate.leave(task);
    return isFree;
  };
  return { clock, gate, subscriptions, activity, feed, link, watch, apply, start, isGateFree };
}

describe('the snapshot of a watch', () => {
  it.each([
    [0, 250, ['0+250']],
    [249, 2, ['249+1 more', '0+1']],
    [251, 300, ['250+0 more', '1+249 more', '0+51']],
  ])(
    'with %d brokers and %d rows comes as %j, and then lets the next begin',
    async (brokers, count, chunks) => {
      const { link, start, isGateFree } = watched(
        Array.from({ length: count }, (_, i) => row(i)),
        brokers,
      );
      await start(null);
      expect([link.sent, isGateFree()]).toEqual([chunks.map((chunk) => `snapshot 0: ${chunk}`), true]);
    },
  );

  it('has each of its rows once among more than 20,000 of other brokers', async () => {
    const rows = new Array<AssignmentRow>(20_001).fill(row(0, 'b2'));
    for (const at of [0, 9_999, 10_000, 19_999, 20_000]) rows[at] = row(at);
    const { link, start } = watched(rows);
    await start(null);
    expect(link.sent).toEqual(['snapshot 0: 0+5']);
  });

  it('is of the moment when its turn comes, and is followed by what changed while it was sent', async () => {
    const { clock, gate, link, apply, start } = watched([], 251);
    const other = (): void => {};
    gate.enter(other);
    await start(null);
    apply();
    link.unread = FULL;
    gate.leave(other);
    apply();
    await clock.advance(10_000);
    expect(link.sent).toEqual(['snapshot 1: 250+0 more']);
    link.unread = 0;
    await clock.advance(20);
    expect(link.sent.slice(1)).toEqual(['snapshot 1: 1+0', '2: 1']);
  });

  it.each([
    [0, ['snapshot 2: 0+0']],
    [1, ['2: 1']],
  ])('is needed only below the floor of the ring: from %d with a floor of 1 comes %j', async (from, sent) => {
    const { feed, link, apply, start } = watched();
    apply();
    feed.reset(1);
    apply();
    await start(from);
    expect(link.sent).toEqual(sent);
  });

  it('is sent again each time the ring is lost, and waits for a full connection', async () => {
    const { clock, feed, link, apply, start } = watched();
    await start(0);
    for (const revision of [0, 1]) {
      link.unread = FULL;
      feed.reset(revision);
      await clock.advance(10_000);
      expect(link.sent.splice(0)).toEqual(['resync']);
      link.unread = 0;
      await clock.advance(20);
      apply();
      expect(link.sent.splice(0)).toEqual([`snapshot ${revision}: 0+0`, `${revision + 1}: 1`]);
    }
  });
});

describe('the changes of a watch', () => {
  it.each([
    [400, ['1: 400']],
    [801, ['1: 801']],
    [1_000, ['1: 1000']],
    [1_001, ['1: 1000 more', '1: 1']],
    [2_000, ['1: 1000 more', '1: 1000']],
  ])('of one revision with %d rows come as %j, before those of the next', async (count, parts) => {
    const { clock, link, apply, start } = watched();
    await start(0);
    apply(count);
    apply();
    await clock.settle();
    expect(link.sent).toEqual([...parts, '2: 1']);
  });

  it.each([1, 401])('are not sent if all %d are of other brokers, but count as sent', async (count) => {
    const { clock, link, watch, apply, start } = watched();
    await start(0);
    apply(count, 'b2');
    await clock.settle();
    expect([link.sent, watch.sentRevision]).toEqual([[], 1]);
  });

  it('come in order and once from a backlog with a long revision in it', async () => {
    const { link, apply, start } = watched();
    for (const count of [1, 500, 2]) apply(count);
    await start(0);
    apply(3);
    expect(link.sent).toEqual(['1: 1', '2: 500', '3: 2', '4: 3']);
  });

  it('come from a long backlog 64 in a turn', async () => {
    const { clock, link, watch, apply } = watched();
    for (let i = 0; i < 100; i++) apply();
    watch.start(0);
    let inFirstTurn = 0;
    clock.defer(() => (inFirstTurn = link.sent.length));
    await clock.settle();
    expect([inFirstTurn, link.sent.length]).toEqual([64, 100]);
  });

  it('wait while more than 64 KiB are unread, and each wait may last 30 s', async () => {
    const { clock, link, apply, start } = watched();
    await start(0);
    link.unread = FULL;
    apply();
    await clock.settle();
    clock.jump(29_999);
    await clock.advance(0);
    link.unread = FULL - 1;
    await clock.advance(20);
    expect([link.sent, link.tooSlow]).toEqual([['1: 1'], 0]);
    link.unread = FULL;
    apply();
    await clock.advance(20);
    expect(link.tooSlow).toBe(0);
    clock.jump(29_980);
    await clock.advance(100);
    expect([link.sent, link.tooSlow]).toEqual([['1: 1'], 1]);
  });

  it('of a long revision that waits for a full connection are not overtaken by progress', async () => {
    const { clock, link, apply, start } = watched();
    await start(0);
    apply(1_500);
    link.unread = FULL;
    await clock.settle();
    clock.jump(10_000);
    await clock.advance(0);
    expect(link.sent).toEqual([]);
    link.unread = 0;
    await clock.advance(20);
    apply();
    expect(link.sent).toEqual(['1: 1000 more', '1: 500', '2: 1']);
  });

  it('are followed by progress every 10 s', async () => {
    const { clock, link, apply, start } = watched();
    await start(0);
    apply(1, 'b2');
    await clock.advance(29_999);
    expect(link.sent).toEqual(['progress 1', 'progress 1']);
  });
});

describe('a watch that ends', () => {
  type Rig = ReturnType<typeof watched>;
  it.each([
    ['before its first turn', async ({ watch }: Rig) => void watch.start(null)],
    ['while it follows', ({ start }: Rig) => start(0)],
    ['during its snapshot', ({ link, start }: Rig) => ((link.unread = FULL), start(null))],
    ['just before a long revision', ({ start, apply }: Rig) => start(0).then(() => apply(1_500))],
  ])('%s sends nothing more, and leaves nothing behind', async (_, reach) => {
    const rig = watched([], 251);
    const { clock, activity, feed, link, watch, apply, isGateFree } = rig;
    await reach(rig);
    watch.end();
    expect([clock.timers, rig.subscriptions.size]).toEqual([0, 0]);
    Object.assign(link, { sent: [], unread: 0 });
    apply();
    feed.reset(9);
    await clock.settle();
    expect([link.sent, clock.timers, activity.watches.size, isGateFree()]).toEqual([[], 0, 0, true]);
  });

  it('between two turns of choosing the rows of its snapshot sends none', async () => {
    const { clock, link, watch } = watched(Array.from({ length: 10_001 }, (_, n) => row(n)));
    watch.start(null);
    clock.defer(() => watch.end());
    await clock.settle();
    expect(link.sent).toEqual([]);
  });

  it('was listed for the metrics until then', async () => {
    const { activity, watch, start } = watched();
    await start(0);
    expect(activity.watches.has(watch)).toBe(true);
  });
});
