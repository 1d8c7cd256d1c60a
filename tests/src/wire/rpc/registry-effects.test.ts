import { expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../../placement/model/index.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { Callers } from './callers.ts';

const S0 = 'stream:s/0';
const DAY_MS = 86_400_000;
const COMMIT = { importId: '3', parts: 1, policy: DEFAULT_POLICY };

it.each<[string, object, object]>([
  ['placement.pause', {}, { type: 'setPolicy', patch: { paused: true } }],
  ['placement.resume', {}, { type: 'setPolicy', patch: { paused: false } }],
  [
    'placement.pause',
    { broker: 'b1' },
    { type: 'setPause', scope: 'broker', name: 'b1', forMs: DAY_MS, reason: '' },
  ],
  [
    'placement.pause',
    { resource: 's', forMs: 5, reason: 'x' },
    { scope: 'resource', name: 'stream:s', forMs: 5, reason: 'x' },
  ],
  ['placement.resume', { broker: 'b1' }, { type: 'setPause', forMs: null }],
  ['placement.discard', { layout: 4 }, { type: 'discardLayout', id: 4 }],
  [
    'placement.policy.set',
    { settleMs: 0, expectedRevision: 4 },
    { expectedRevision: 4, patch: { settleMs: 0 } },
  ],
  ['broker.cordon', { id: 'b1' }, { mode: 'cordon', forMs: 7 * DAY_MS }],
  ['broker.undamp', { id: 'b1' }, { mode: 'damping', forMs: null }],
  ['import.commit', COMMIT, { overwrite: false, keepsRecords: true, timeMs: null }],
  [
    'import.commit',
    { ...COMMIT, discardRecords: true, recovers: 9, stops: [] },
    { keepsRecords: false, recovers: 9, stops: [] },
  ],
])(
  '%s proposes what its parameters say, and returns the revision of that entry (%#)',
  async (method, params, command) => {
    const c = new Callers();
    c.node.harness.do = () => ({ ok: true, revision: 77, value: {} });
    expect(await c.call(method, params)).toMatchObject({ revision: 77 });
    expect(c.node.proposed).toMatchObject([{ command }]);
  },
);

it.each<[string, object]>([
  [
    'move.start',
    { shard: S0, role: 'follower', from: 'b1', to: 'b2', replace: true, dryRun: true, expectedGeneration: 6 },
  ],
  ['move.cancel', { shard: S0, expectedGeneration: 6 }],
  ['shard.adopt', { shard: S0, from: 'b2', expectedGeneration: 6, dryRun: true }],
  ['shard.abandon', { shard: S0, expectedGeneration: 6 }],
  ['move.cancelAll', {}],
  ['broker.evict', { force: true }],
])('%s passes its parameters, its request and its caller to the Raft leader', async (method, params) => {
  const c = new Callers();
  c.node.serve(method, async (asked) => ({ asked }));
  const given = { ...params, requestId: '4:5', ...(method === 'broker.evict' && { id: 'b1' }) };
  expect(await c.call(method, given)).toMatchObject({
    asked: { ...params, request: { session: 4, n: 5 }, by: 'ann' },
  });
});

it.each<[string, object]>([
  ['placement.pause', { broker: 'b1', resource: 's' }],
  ['placement.pause', { forMs: 5 }],
  ['placement.pause', { reason: 'x' }],
  ['placement.policy.set', { expectedRevision: 1 }],
  ['placement.policy.set', { settleMs: 1, price: true }],
  ['move.start', { shard: S0, role: 'follower', to: 'b2' }],
])('%s with %j is an invalid argument, and writes nothing', async (method, params) => {
  const c = new Callers();
  await expect(c.call(method, params)).rejects.toMatchObject({ code: 'invalid_argument' });
  expect(c.node.proposed).toEqual([]);
});

const DRY_RUNS: [string, object][] = [
  ['placement.policy.set', { settleMs: 1, dryRun: true }],
  ['broker.set', { id: 'b1', weight: 2, dryRun: true }],
  ['resource.create', { name: 's', shards: 1, dryRun: true }],
];
const LARGE_READS =
  'shard.list move.list broker.list history.list export placement.levels placement.shares placement.replication placement.plan';

it.each([...DRY_RUNS, ...LARGE_READS.split(' ').map((method): [string, object] => [method, {}])])(
  '%s with %j takes a place among the calls on the whole state, and so is refused in a full batch',
  async (method, params) => {
    const answer = new Callers(new HandState('b1')).call(method, params, { maxBytes: () => 0 });
    await expect(answer).rejects.toThrow('earlier results fill the batch');
  },
);

it.each(DRY_RUNS)('a dry run of %s waits for every acknowledged write', async (method, params) => {
  const c = new Callers(new HandState('b1'));
  c.node.onBarrier = () => Promise.reject(new EvenkeelError('no_leader', 'no barrier'));
  await expect(c.call(method, params)).rejects.toThrow('no barrier');
});
