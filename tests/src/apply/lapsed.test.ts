import { beforeEach, describe, expect, it } from 'vitest';
import { NEWEST_CLUSTER_VERSION } from '../../../placement/model/index.ts';
import { decided } from '../../support/rows.ts';
import { Harness } from './harness.ts';

const ALL = ['b1', 'b2', 'b3'];
let h: Harness;

function form(version) {
  h = new Harness();
  h.ok({ type: 'raiseVersion', to: version });
  for (const id of ALL) h.register(id);
  h.create('s', { replicationFactor: 3, minInSync: 2 });
  h.place({ next: decided(ALL) });
  h.confirm('b1');
}

beforeEach(() => form(NEWEST_CLUSTER_VERSION));

const lists = () => ({ lapsed: h.assignment().lapsed, eligible: h.assignment().eligible });
const report = (inSync, lapsed = ALL.filter((id) => !inSync.includes(id))) =>
  h.report('b1', [{ inSync, lapsed }]);
const down = (broker) =>
  h.ok({ type: 'setLifecycle', broker, incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
const mark = (broker, said) => {
  const shards = [{ shard: 'stream:s/0', generation: h.assignment().generation, ...said }];
  h.ok({ type: 'markCopies', broker, incarnation: 1, shards });
};
const setMinimum = (minInSync) =>
  h.ok({ type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null, minInSync });
const promote = (leader) =>
  h.place({
    step: 'promote',
    opensEpoch: true,
    requires: [{ broker: leader, incarnation: h.broker(leader).incarnation, allowDraining: false }],
    next: decided(ALL, { leader, inSync: ['b1', leader], state: 'assigning' }),
  }).result;

describe('a copy that leaves the in-sync set', () => {
  it('is eligible only if the set has been below minInSync since', () => {
    down('b3');
    expect(lists()).toEqual({ lapsed: ['b3'], eligible: undefined });
    down('b2');
    expect(lists()).toEqual({ lapsed: ['b2', 'b3'], eligible: ['b2'] });
    h.register('b3');
    report(['b1', 'b3']);
    expect(lists()).toEqual({ lapsed: ['b2'], eligible: undefined });
  });

  it('may be promoted while it is eligible, and not otherwise', () => {
    report(['b1', 'b2']);
    report(['b1']);
    expect([promote('b3'), promote('b2')]).toEqual(['refused', 'accepted']);
  });

  it('is forgotten if its broker returns with another disk', () => {
    report(['b1']);
    h.register('b2');
    h.register('b3', { storeId: 'new' });
    expect(lists()).toEqual({ lapsed: ['b2'], eligible: ['b2'] });
  });

  it('is forgotten if it fails, unless its broker says that it keeps its log', () => {
    report(['b1']);
    const shards = [{ shard: 'stream:s/0', generation: h.assignment().generation, error: 'no files' }];
    h.ok({ type: 'markCopies', broker: 'b3', incarnation: 1, shards });
    expect(lists()).toEqual({ lapsed: ['b2'], eligible: ['b2'] });
  });

  it('stays eligible if it fails with its log, but leads only once it works again', () => {
    report(['b1']);
    mark('b2', { error: 'died', keepsLog: true });
    expect(lists()).toEqual({ lapsed: ['b2', 'b3'], eligible: ['b2', 'b3'] });
    expect([...report(['b2']), promote('b2')]).toEqual(['stale', 'refused']);
    mark('b2', { error: null });
    expect(promote('b2')).toBe('accepted');
  });

  it('is forgotten for good if a failed copy turns out to have lost its log', () => {
    report(['b1']);
    mark('b2', { error: 'died', keepsLog: true });
    mark('b2', { error: 'died' });
    expect(lists()).toEqual({ lapsed: ['b3'], eligible: ['b3'] });
    mark('b2', { error: 'died', keepsLog: true });
    mark('b2', { error: null });
    expect(lists()).toEqual({ lapsed: ['b3'], eligible: ['b3'] });
  });

  it('does not let the last copy in sync leave while it has failed itself', () => {
    report(['b1', 'b2']);
    mark('b2', { error: 'died', keepsLog: true });
    mark('b1', { error: 'died', keepsLog: true });
    expect(h.assignment()).toMatchObject({ inSync: ['b1'], eligible: ['b2'] });
  });

  it('is remembered only while its leader vouches for it', () => {
    h.report('b1', [{ inSync: ['b1', 'b2'] }]);
    expect(lists()).toEqual({ lapsed: undefined, eligible: undefined });
    report(['b1']);
    expect(lists()).toEqual({ lapsed: ['b2'], eligible: ['b2'] });
    report(['b1'], []);
    expect(lists()).toEqual({ lapsed: undefined, eligible: undefined });
  });

  it('takes the shard over from a leader that resigns, if it is eligible', () => {
    report(['b1', 'b2']);
    report(['b1']);
    expect([...report(['b3']), ...report(['b2'])]).toEqual(['stale', 'accepted']);
    expect(lists()).toEqual({ lapsed: ['b1', 'b3'], eligible: ['b1'] });
  });
});

describe('a copy in sync that works again without its whole log', () => {
  const loseLog = (broker) => {
    mark(broker, { error: 'died', keepsLog: true });
    mark(broker, { error: 'died' });
    mark(broker, { error: null });
  };

  it('leaves the set for an eligible copy that is down', () => {
    down('b3');
    down('b2');
    loseLog('b1');
    expect({ inSync: h.assignment().inSync, ...lists() }).toEqual({
      inSync: [],
      lapsed: ['b2', 'b3'],
      eligible: ['b2'],
    });
  });

  it('leaves the set for a copy in sync that is down', () => {
    mark('b3', { error: 'died' });
    report(['b1', 'b2']);
    h.ok({ type: 'setLifecycle', broker: 'b1', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
    loseLog('b2');
    expect([h.assignment().inSync.includes('b2'), lists().lapsed?.includes('b2')]).not.toContain(true);
  });

  it('leads on if no other copy is complete', () => {
    report(['b1'], []);
    loseLog('b1');
    expect(h.assignment()).toMatchObject({ inSync: ['b1'], state: 'assigning' });
  });

  it('leads on in a stored entry of cluster version 10', () => {
    form(10);
    down('b3');
    down('b2');
    loseLog('b1');
    expect(h.assignment().inSync).toEqual(['b1']);
  });
});

describe('a change of minInSync', () => {
  it('refuses the report of a leader that has not seen it', () => {
    const { generation } = h.assignment();
    setMinimum(3);
    expect(h.report('b1', [{ generation, inSync: ['b1', 'b2'], lapsed: ['b3'] }])).toEqual(['stale']);
  });

  it('forgets the eligible copies only if the leader may then acknowledge', () => {
    report(['b1']);
    setMinimum(3);
    expect(lists().eligible).toEqual(['b2', 'b3']);
    setMinimum(2);
    expect(lists().eligible).toEqual(['b2', 'b3']);
    setMinimum(1);
    expect(lists()).toEqual({ lapsed: ['b2', 'b3'], eligible: undefined });
  });
});
