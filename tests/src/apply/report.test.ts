import { beforeEach, describe, expect, it } from 'vitest';
import { Harness } from './harness.ts';
import { decided, staged } from '../../support/rows.ts';

let h: Harness;

beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2', 'b3']) h.register(id);
  h.create('s', { replicationFactor: 3 });
  h.place({ next: decided(['b1', 'b2', 'b3']) });
  h.confirm('b1');
});

describe('a report', () => {
  it('starts a new generation but no epoch if the in-sync set changes, and neither if it does not', () => {
    const { generation, epoch } = h.assignment();
    expect(h.report('b1', [{ inSync: ['b3', 'b1'] }])).toEqual(['accepted']);
    expect(h.assignment()).toMatchObject({ inSync: ['b1', 'b3'], generation: generation + 1, epoch });
    const { revision } = h.state;
    expect(h.report('b1', [{ inSync: ['b1', 'b3'] }])).toEqual(['accepted']);
    expect(h.assignment().generation).toBe(generation + 1);
    expect(h.state.revision).toBe(revision);
  });

  it('is an event unless the copy is the destination of a move', () => {
    for (const inSync of [
      ['b1', 'b3'],
      ['b1', 'b2', 'b3'],
      ['b1', 'b3'],
    ]) {
      h.report('b1', [{ inSync }]);
      expect(h.state.events.at(-1)).toMatchObject({
        serial: h.state.appliedIndex,
        cause: { event: 'in_sync_changed' },
      });
    }
    const { events } = h.state;
    h.place({ step: 'stage', next: decided(['b1', 'b2', 'b3'], { inSync: ['b1', 'b3'], move: staged() }) });
    h.report('b1', [{ inSync: ['b1', 'b2', 'b3'] }]);
    expect(h.assignment()).toMatchObject({ inSync: ['b1', 'b2', 'b3'], move: { to: 'b2' } });
    expect(h.state.events).toEqual(events);
  });

  it.each(['active', 'assigning'])(
    'can take the leader itself out of sync while the shard is %s',
    (state) => {
      if (state === 'assigning') h.register('b1');
      const { epoch } = h.assignment();
      expect(h.report('b1', [{ inSync: ['b2', 'b3'] }])).toEqual(['accepted']);
      expect(h.assignment()).toMatchObject({ leader: 'b1', inSync: ['b2', 'b3'], state, epoch });
      // It stays the named leader until another copy is promoted.
      expect(h.report('b1', [{ inSync: ['b1', 'b2', 'b3'] }])).toEqual(['not_leader']);
      expect(h.confirm('b1')).toBe('not_leader');
    },
  );

  it('cannot take the leader out if no other copy was in sync', () => {
    expect(h.report('b1', [{ inSync: [] }])).toEqual(['stale']);
    h.report('b1', [{ inSync: ['b1', 'b2'] }]);
    expect(h.report('b1', [{ inSync: ['b3'] }])).toEqual(['stale']);
    expect(h.report('b1', [{ inSync: ['b2', 'b3'] }])).toEqual(['stale']);
    expect(h.assignment().inSync).toEqual(['b1', 'b2']);
  });

  it('returns a result for each shard, in order', () => {
    h.create('t', { shards: 2 });
    h.place({ shard: 'stream:t/0', next: decided(['b2', 'b1']) });
    const results = h.report('b1', [
      { shard: 'stream:t/1', generation: 1 },
      { shard: 'stream:t/0', inSync: ['b1'] },
      { inSync: ['b1'] },
      { generation: 2, inSync: ['b1', 'b2'] },
    ]);
    expect(results).toEqual(['unknown_shard', 'not_leader', 'accepted', 'stale']);
    expect(h.assignment().inSync).toEqual(['b1']);
  });

  it('is stale for a later generation too, not only for an earlier one', () => {
    expect(h.report('b1', [{ generation: h.assignment().generation + 1, inSync: ['b1'] }])).toEqual([
      'stale',
    ]);
  });

  it('is stale if it names a broker without a copy', () => {
    h.register('b4');
    expect(h.report('b1', [{ inSync: ['b1', 'b4'] }])).toEqual(['stale']);
  });

  it('is refused from an old incarnation and from a broker that is down', () => {
    const say = (incarnation: number) => ({ type: 'report', broker: 'b1', incarnation, shards: [] }) as const;
    expect(h.refused(say(2))).toMatchObject({ code: 'stale_incarnation' });
    h.ok({ type: 'setLifecycle', broker: 'b1', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
    expect(h.refused(say(1))).toMatchObject({ code: 'must_register' });
    expect(h.refused({ ...say(1), broker: 'b9' })).toMatchObject({ code: 'must_register' });
  });

  it('is refused from a leader with a new store', () => {
    h.register('b1', { storeId: 'fresh' });
    expect(h.report('b1', [{ inSync: ['b1'] }])).toEqual(['not_leader']);
    expect(h.confirm('b1')).toBe('not_leader');
    expect(h.assignment().inSync).toEqual(['b2', 'b3']);
  });
});

describe('a `drained` report', () => {
  const move = {
    role: 'leader',
    from: 'b1',
    to: 'b2',
    reason: 'balance',
    copied: false,
    drops: null,
    startedAtMs: 0,
    progressAtMs: 0,
  } as const;
  const all = ['b1', 'b2', 'b3'];
  const stage = () => {
    const { inSync } = h.assignment();
    const next = decided(all, { inSync, state: 'active', move: { ...move, step: 'staged' } });
    expect(h.place({ step: 'stage', next }).result).toBe('accepted');
  };
  const fence = () => {
    const { inSync } = h.assignment();
    const next = decided(all, { inSync, state: 'draining', move: { ...move, step: 'fenced' } });
    return h.place({ step: 'fence', opensEpoch: true, next });
  };

  it('is refused without a fence', () => {
    stage();
    expect(h.report('b1', [{ drained: true }])).toEqual(['stale']);
    expect(h.assignment().drained).toBe(false);
  });

  it('is refused at an old generation', () => {
    stage();
    const { generation } = h.assignment();
    fence();
    expect(h.report('b1', [{ generation, drained: true }])).toEqual(['stale']);
    expect(h.assignment().drained).toBe(false);
  });

  it('is refused unless the destination is in sync, by the same report or before', () => {
    h.report('b1', [{ inSync: ['b1', 'b3'] }]);
    stage();
    fence();
    expect(h.report('b1', [{ drained: true }])).toEqual(['stale']);
    expect(h.report('b1', [{ drained: true, inSync: ['b1', 'b2'] }])).toEqual(['accepted']);
    expect(h.assignment()).toMatchObject({ drained: true, inSync: ['b1', 'b2'] });
  });

  it('stays valid until the destination falls out of sync', () => {
    stage();
    fence();
    h.report('b1', [{ drained: true }]);
    h.ok({ type: 'setLifecycle', broker: 'b3', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
    expect(h.assignment()).toMatchObject({ drained: true, inSync: ['b1', 'b2'] });
    h.report('b1', [{ inSync: ['b1'] }]);
    expect(h.assignment().drained).toBe(false);
  });

  it('becomes invalid when the fence ends', () => {
    stage();
    fence();
    h.report('b1', [{ drained: true }]);
    const undo = h.place({ step: 'abandon', opensEpoch: true, next: decided(all, { failedMoves: 1 }) });
    expect(undo.result).toBe('accepted');
    expect(h.assignment()).toMatchObject({ drained: false, stagedIncarnation: null, state: 'assigning' });
  });

  it('stores when the destination came into sync', () => {
    h.report('b1', [{ inSync: ['b1'] }]);
    stage();
    h.timeMs = 4_321;
    h.report('b1', [{ inSync: ['b1', 'b3'] }]);
    expect(h.assignment().move?.progressAtMs).toBe(0);
    h.report('b1', [{ inSync: all }]);
    expect(h.assignment().move?.progressAtMs).toBe(4_321);
  });
});

describe('a confirm', () => {
  it('makes an assigning shard active, once', () => {
    h.register('b1');
    const { generation, epoch } = h.assignment();
    expect(h.confirm('b1')).toBe('accepted');
    expect(h.assignment()).toMatchObject({ state: 'active', generation: generation + 1, epoch });
    expect(h.confirm('b1', 'stream:s/0', generation)).toBe('stale');
    expect(h.confirm('b1')).toBe('accepted');
    expect(h.assignment().generation).toBe(generation + 1);
  });

  it('is refused from a follower', () => {
    expect(h.confirm('b2')).toBe('not_leader');
    expect(h.confirm('b1', 'stream:s/7', 1)).toBe('unknown_shard');
  });
});

describe('the `served` field of a shard', () => {
  const served = () => h.assignment().served;

  it('is `never` until a leader confirms', () => {
    const g = new Harness();
    for (const id of ['b1', 'b2']) g.register(id);
    g.create('s', { replicationFactor: 2 });
    g.place({ next: decided(['b1', 'b2']) });
    g.register('b1');
    g.place({ step: 'promote', opensEpoch: true, next: decided(['b2', 'b1']) });
    expect(g.assignment().served).toBe('never');
    g.confirm('b2');
    expect(g.assignment().served).toBe('leader');
  });

  it('is `before` once another process is named leader', () => {
    h.confirm('b1');
    expect(served()).toBe('leader');
    h.register('b1');
    expect(served()).toBe('before');
    h.confirm('b1');
    h.place({ step: 'promote', opensEpoch: true, next: decided(['b2', 'b1']) });
    expect(served()).toBe('before');
  });

  it('is part of the snapshot', () => {
    const g = new Harness();
    g.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
    expect(g.assignment().served).toBe(served());
  });
});

it('a confirm does not end a fence, and a later report does not take back that the leader has drained', () => {
  const next = decided(['b1', 'b2', 'b3'], { state: 'draining', move: staged({ step: 'fenced' }) });
  h.place({ step: 'fence', opensEpoch: true, next });
  h.report('b1', [{ drained: true }]);
  const { revision } = h.state;
  expect([h.confirm('b1'), ...h.report('b1', [{}, { drained: true }])]).toEqual([
    'accepted',
    'accepted',
    'accepted',
  ]);
  expect(h.state.revision).toBe(revision);
  h.report('b1', [{ inSync: ['b1', 'b2'] }]);
  expect(h.assignment()).toMatchObject({ state: 'draining', drained: true });
});
