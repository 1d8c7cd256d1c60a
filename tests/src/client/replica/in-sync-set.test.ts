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
