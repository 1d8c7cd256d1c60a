import { expect, it } from 'vitest';
import { InSyncSet } from '../../../../src/client/replica/in-sync-set.ts';

const ALL = ['b1', 'b2', 'b3'];
const ROW = {
  ...{ shard: 'stream:s/0', leader: 'b1', replicas: ALL, inSync: ['b1'], minInSync: 2, move: null },
  ...{ state: 'active', epoch: 5, generation: 5, lapsed: ['b2', 'b3'], eligible: ['b2'] },
};

it.each([
  [[], ['b2']],
  [[{ broker: 'b2', atMs: 0, error: 'no engine', keepsLog: true }], null],
])(
  'a leader that is cut off resigns to an eligible copy unless that has failed: %j',
  (failedCopies, report) => {
    const set = new InSyncSet({
      ...{ self: 'b1', row: { ...ROW, failedCopies }, end: 0, clock: { now: () => 0 }, before: undefined },
      standing: () => ({
        brokers: new Map(ALL.map((id) => [id, { id, lifecycle: 'live' }])),
        cutOff: new Set(['b2', 'b3']),
        isExiting: false,
      }),
    });
    expect(set.next({ mayJoin: () => false, canSpare: () => false })).toEqual(report);
  },
);

it('an append is timed for each connected follower in sync, without the time in which that waited for the leader', () => {
  const waits: [string, number][] = [];
  const row = { ...ROW, replicas: [...ALL, 'b4'], inSync: ALL };
  const set = new InSyncSet({
    ...{ self: 'b1', row, end: 5, clock: { now: () => 0 }, before: undefined, standing: undefined },
    onWaited: (follower, ms) => waits.push([follower, ms]),
  });
  for (const copy of ['b2', 'b3', 'b4']) set.take({ type: 'attached', copy, end: 5, nowMs: 900 });
  set.take({ type: 'appended', end: 8, nowMs: 1_000 });
  set.take({ type: 'acked', copy: 'b2', end: 8, nowMs: 1_019 });
  set.take({ type: 'acked', copy: 'b3', end: 7, nowMs: 1_100 });
  set.take({ type: 'waits', copy: 'b3', nowMs: 1_100 });
  set.take({ type: 'sent', copy: 'b3', nowMs: 1_200 });
  for (const copy of ['b3', 'b4']) set.take({ type: 'acked', copy, end: 8, nowMs: 1_813 });
  expect(waits).toEqual([
    ['b2', 19],
    ['b3', 713],
  ]);
});
