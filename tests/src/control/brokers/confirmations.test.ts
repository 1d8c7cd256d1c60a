import { beforeEach, describe, expect, it } from 'vitest';
import { Confirmations } from '../../../../src/control/brokers/confirmations.ts';
import { Harness } from '../../apply/harness.ts';
import { decided } from '../../../support/rows.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';

let h: Harness;
let awaited: Confirmations;

beforeEach(() => {
  h = new Harness();
  h.register('b1');
  h.create('s');
  h.place({ next: decided(['b1']) });
  awaited = new Confirmations();
});

const overdue = (nowMs: number) => [...awaited.overdue(h.state, nowMs, 10_000)];

describe('leaders that have not confirmed', () => {
  it('are overdue once the limit has passed, until they confirm', () => {
    awaited.note(h.assignment(), 1_000);
    expect(overdue(10_999)).toEqual([]);
    expect(overdue(11_000)).toEqual([['stream:s/0', 'never']]);
    h.confirm('b1');
    expect(overdue(11_000)).toEqual([]);
    awaited.note(h.assignment(), 12_000);
    expect(overdue(99_000)).toEqual([]);
  });

  it('start to wait again at a new epoch, but not at every write', () => {
    awaited.note(h.assignment(), 0);
    awaited.note({ ...h.assignment(), generation: 99 }, 9_000);
    expect(overdue(10_000)).toHaveLength(1);
    h.register('b1');
    awaited.note(h.assignment(), 9_500);
    expect(overdue(10_000)).toEqual([]);
  });

  it('are also found in rows from before the leader term', () => {
    awaited.begin(h.state);
    awaited.scanMore(h.state, 5_000);
    expect(overdue(15_000)).toHaveLength(1);
  });
});

describe('of many shards that wait for a confirmation', () => {
  const waiting = { state: 'assigning' } as const;

  it('one that starts to wait again does not hide those that wait longer', () => {
    const state = new HandState();
    const [first, second] = ['stream:s/0', 'stream:s/1'].map((shard) => state.shard(shard, ['b1'], waiting));
    awaited.note(first!, 0);
    awaited.note(second!, 1);
    awaited.note({ ...first!, epoch: 2 }, 5_000);
    expect([...awaited.overdue(state.view, 10_001, 10_000).keys()]).toEqual(['stream:s/1']);
  });

  it('one that was active in between waits from the start, even at the same epoch', () => {
    awaited.note(h.assignment(), 0);
    awaited.note({ ...h.assignment(), state: 'active' }, 1);
    awaited.note(h.assignment(), 5_000);
    expect([overdue(14_999).length, overdue(15_000).length]).toEqual([0, 1]);
  });

  it('at most 1,000 are overdue at once', () => {
    const state = new HandState();
    state.shards(1_001, ['b1'], waiting);
    awaited.begin(state.view);
    awaited.scanMore(state.view, 0);
    expect(awaited.overdue(state.view, 10_000, 10_000).size).toBe(1_000);
  });

  it('a new leader reads 10,000 rows in one turn, and goes on in the next', () => {
    const rows = [...Array.from({ length: 10_000 }, () => ({ state: 'active' })), h.assignment()];
    awaited.begin({ assignments: { list: () => rows } } as never);
    awaited.scanMore(h.state, 0);
    awaited.scanMore(h.state, 1);
    expect([overdue(10_000).length, overdue(10_001).length]).toEqual([0, 1]);
  });

  it('a new leader does not go back to a row that has changed since its election', () => {
    awaited.begin(h.state);
    h.register('b1');
    awaited.note(h.assignment(), 0);
    awaited.scanMore(h.state, 5_000);
    expect(overdue(10_000)).toHaveLength(1);
  });
});
