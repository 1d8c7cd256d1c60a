import { beforeEach, describe, expect, it } from 'vitest';
import { QUOTAS } from '../../../../../src/access/quota.ts';
import type { Subscriber } from '../../../../../src/wire/rpc/method.ts';
import { HandState, historyRow } from '../../../../support/fakes/hand-state.ts';
import { assignment, broker, layoutHeader, replicated } from '../../../../support/rows.ts';
import { Callers } from '../callers.ts';

const MOST_UNREAD = 4 * 1024 * 1024;
const PAUSE = { kind: 'paused', scope: 'broker', name: 'b1', untilMs: 5, reason: '' } as const;

interface Notified {
  readonly method: string;
  readonly revision?: number;
  readonly changes?: readonly { kind: string }[];
  readonly rows?: readonly { kind: string; assignment?: { shard: string } }[];
  readonly done?: boolean;
}

let state: HandState;
let c: Callers;
let got: Notified[];
let unread: number;
let onNotify: () => void;
let subscriber: Subscriber;

beforeEach(() => {
  state = new HandState('b1');
  [c, got, unread, onNotify] = [new Callers(state), [], 0, () => {}];
  let watches = 0;
  subscriber = {
    watches: new Map(),
    notify: (method, params) => (got.push({ method, ...JSON.parse(params) }), onNotify()),
    bufferedBytes: () => unread,
    nextWatchId: () => ++watches,
  };
});

const call = (method: string, params: object = {}) =>
  c.call(method, params, { client: { ...c.client, subscriber } });
/** The methods of the notifications since the last look, without `watch.`. */
const news = (): string[] => got.splice(0).map(({ method }) => method.slice('watch.'.length));
const snapshot = (): void => state.install(() => state.policy({}));

describe('an admin watch', () => {
  it('may begin at the revision of the node, but not one later', async () => {
    await call('watch', { fromRevision: 1 });
    await expect(call('watch', { fromRevision: 2 })).rejects.toMatchObject({
      code: 'wrong_cluster',
      data: { reason: 'went_back' },
    });
    expect([news(), subscriber.watches.size]).toEqual([[], 1]);
  });

  it('is one of at most 16 on its connection', async () => {
    for (let n = 0; n < 16; n++) await call('watch');
    await expect(call('watch')).rejects.toMatchObject({ code: 'limit_exceeded' });
  });

  it('charges its principal for the revisions that it replays', async () => {
    const charged: number[] = [];
    c.client.authorization.quota.throttle!.chargeReplay = (revisions) => void charged.push(revisions);
    for (const id of ['b2', 'b3']) state.broker(id);
    await call('watch', { fromRevision: 1 });
    await call('watch');
    expect([charged, news()]).toEqual([
      [2, 0],
      ['changes', 'changes'],
    ]);
  });

  it('that begins before the ring sends a snapshot, and no progress until its last part', async () => {
    state.install(() => state.shards(1_000, ['b1']));
    onNotify = () => void (unread = got.length > 1 ? MOST_UNREAD + 1 : 0);
    await call('watch', { fromRevision: 1 });
    await c.clock.advance(10_000);
    expect(news()).toEqual(['resync', 'snapshot']);
    unread = MOST_UNREAD;
    await c.clock.advance(50);
    expect(news()).toEqual(['snapshot']);
  });

  it('that has ended takes nothing from the ring any more', async () => {
    let subscribers = 0;
    const subscribe = state.ring.subscribe.bind(state.ring);
    state.ring.subscribe = (...args) => {
      const unsubscribe = subscribe(...args);
      subscribers++;
      return () => (subscribers--, unsubscribe());
    };
    await call('watch');
    state.shards(1_001, ['b1']);
    await c.clock.settle();
    state.broker('b2');
    expect([subscribers, news().length]).toEqual([1, 4]);
    await call('unwatch', { watchId: 1 });
    expect(subscribers).toBe(0);
  });

  it('counts against its principal until it is ended, which can be done once', async () => {
    c.client.authorization.quota.take('watches', QUOTAS.watches.limit - 1);
    await call('watch');
    await expect(call('watch')).rejects.toMatchObject({ code: 'limit_exceeded' });
    await call('unwatch', { watchId: 1 });
    await expect(call('unwatch', { watchId: 1 })).rejects.toMatchObject({ code: 'not_found' });
    state.broker('b2');
    expect([news(), c.node.activity.watches.size]).toEqual([[], 0]);
    await call('watch');
  });

  it('sends rows with the fields of the cluster file, and never the rows that they replace', async () => {
    await call('watch');
    state.broker('b1', { weight: 2, storeId: 'secret' });
    state.stream('s', 1);
    const row = state.shard('stream:s/0', ['b1']);
    state.write((rows) => rows.putAssignment({ ...row, shard: 'stream:t/0' }, row));
    state.write((rows) => rows.deleteAssignment('stream:t/0'));
    state.policy({ paused: true });
    state.write((rows) => rows.setStops([PAUSE]));
    expect(got.flatMap(({ changes }) => changes)).toEqual([
      { kind: 'broker', broker: broker('b1', { weight: 2 }) },
      { kind: 'resource', resource: replicated('s') },
      { kind: 'assignment', assignment: assignment('stream:s/0', ['b1']) },
      { kind: 'removed', shard: 'stream:s/0', renamedTo: 'stream:t/0' },
      { kind: 'assignment', assignment: assignment('stream:t/0', ['b1']) },
      { kind: 'removed', shard: 'stream:t/0' },
      { kind: 'policy', policy: state.view.policy },
      { kind: 'stops', stops: [PAUSE] },
    ]);
  });

  it.each([
    [true, 0, [[1, 1, undefined]]],
    [false, 0, []],
    [true, 1_000, [[1_001, 1, undefined]]],
    [
      true,
      1_001,
      [
        [1_000, 0, true],
        [2, 1, undefined],
      ],
    ],
  ])(
    'with history %s sends the events of %i changes only with their last part',
    async (history, count, parts) => {
      await call('watch', { history });
      const changes = Array.from({ length: count }, () => ({ kind: 'brokerRemoved' as const, id: 'b9' }));
      state.ring.push({ revision: 2, changes, history: [historyRow(1)] });
      await c.clock.settle();
      const events = ({ changes: all = [] }: Notified) => all.filter(({ kind }) => kind === 'history').length;
      expect(got.map((one) => [one.changes?.length, events(one), 'more' in one || undefined])).toEqual(parts);
    },
  );

  it('says every ten seconds how far it is, but not while it waits for its watcher', async () => {
    await call('watch');
    state.broker('b2');
    await c.clock.advance(19_999);
    expect(got.at(-1)).toEqual({ method: 'watch.progress', watchId: 1, revision: 2 });
    expect(news()).toEqual(['changes', 'progress']);
    unread = Infinity;
    state.broker('b3');
    await c.clock.advance(1);
    expect([news(), [...c.node.activity.watches][0]?.sentRevision]).toEqual([[], 2]);
    unread = 0;
    await c.clock.advance(10_000);
    expect(news()).toEqual(['resync', 'snapshot', 'progress']);
  });

  it('starts over each time that more than 4 MiB are unread, once half of that is left', async () => {
    await call('watch');
    for (let times = 0; times < 2; times++) {
      for (unread of [MOST_UNREAD, MOST_UNREAD + 1, MOST_UNREAD / 2 + 1]) state.broker('b2');
      await c.clock.advance(200);
      expect(news()).toEqual(['changes']);
      unread = MOST_UNREAD / 2;
      await c.clock.advance(50);
      expect(news()).toEqual(['resync', 'snapshot']);
    }
  });

  it('never sends a snapshot that is older than the changes it has sent', async () => {
    await call('watch');
    state.ring.push({ revision: 3, changes: [] });
    state.ring.reset(1);
    state.broker('b2');
    await c.clock.advance(100);
    expect(news()).toEqual([]);
    state.broker('b3');
    await c.clock.advance(50);
    expect(got).toMatchObject([{ method: 'watch.resync' }, { revision: 3, done: true }]);
  });

  it.each<[string, () => unknown, string[]]>([
    ['a long revision', () => state.shards(1_001, ['b1']), ['changes']],
    ['a snapshot', () => state.install(() => state.shards(1_001, ['b1'])), ['resync', 'snapshot']],
    ['a wait for its watcher', () => ((unread = Infinity), snapshot()), []],
  ])('that is ended in the middle of %s sends nothing more', async (_, begin, sent) => {
    await call('watch');
    begin();
    subscriber.watches.get(1)!();
    unread = 0;
    state.broker('b2');
    await c.clock.advance(50);
    expect([news(), c.clock.timers]).toEqual([sent, 0]);
  });
});

describe('the snapshot of an admin watch', () => {
  it('has the layout and the stops only if there are any, and the assignments last', async () => {
    await call('watch');
    snapshot();
    state.install(() => {
      state.shards(1, ['b1']);
      state.write((rows) => (rows.setLayout(layoutHeader()), rows.setStops([PAUSE])));
    });
    expect(got.flatMap(({ rows }) => rows?.map(({ kind }) => kind).join(' ') ?? [])).toEqual([
      'policy broker',
      'policy layout stops broker resource assignment',
    ]);
  });

  it.each([
    [997, [1_000]],
    [998, [1_000, 1]],
  ])('of three other rows and %i assignments has each row once, in parts of %j', async (count, sizes) => {
    const keys = state.shards(count, ['b1']);
    await call('watch');
    snapshot();
    await c.clock.settle();
    const parts = got.slice(1);
    expect(parts.map(({ rows, done }) => [rows?.length, done])).toEqual(
      sizes.map((size, n) => [size, n === sizes.length - 1]),
    );
    const shards = parts.flatMap(({ rows = [] }) => rows.flatMap((row) => row.assignment?.shard ?? []));
    expect(shards.sort()).toEqual(keys.sort());
  });

  it('waits for a slow watcher, stays at its revision, and is followed by the changes since', async () => {
    state.shards(1_000, ['b1']);
    await call('watch');
    onNotify = () => void (unread += MOST_UNREAD / 2 + 1);
    snapshot();
    const { revision } = state.view;
    state.broker('b2');
    await c.clock.advance(200);
    expect(news()).toEqual(['resync', 'snapshot']);
    unread = 0;
    await c.clock.advance(50);
    expect(got).toMatchObject([
      { method: 'watch.snapshot', revision, done: true },
      { method: 'watch.changes', revision: revision + 1 },
    ]);
  });
});
