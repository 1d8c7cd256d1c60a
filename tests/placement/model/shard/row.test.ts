import { describe, expect, it } from 'vitest';
import {
  changeAfterConfirmation,
  changeAfterReopening,
  changeAfterSilence,
  changeAfterSync,
  rowAfterChange,
  withoutCopy,
  type Assignment,
  type Move,
} from '../../../../placement/model/index.ts';
import { assignment, staged } from '../../../support/rows.ts';
import { joining } from '../../support/scene.ts';

const row = (over: Partial<Assignment> = {}): Assignment =>
  assignment('stream:s/0', ['b1', 'b2', 'b3'], { inSync: ['b1', 'b2'], generation: 7, epoch: 4, ...over });

const move = (over: Partial<Move> = {}): Move =>
  staged({ to: 'b3', copied: true, startedAtMs: 10, progressAtMs: 10, ...over });

const allBut =
  (...silent: string[]) =>
  (id: string): boolean =>
    !silent.includes(id);

describe("an assignment's row", () => {
  it('gains one generation with each change, and a new epoch only on request', () => {
    const carrying = { ...row(), note: 'kept' };
    expect(rowAfterChange(carrying, { inSync: ['b1'] }, { opensEpoch: false })).toEqual({
      ...carrying,
      inSync: ['b1'],
      generation: 8,
    });
    expect(rowAfterChange(row(), {}, { opensEpoch: true })).toMatchObject({ generation: 8, epoch: 8 });
  });

  it('becomes active once its leader confirms, without the copies on brokers that are down', () => {
    expect(changeAfterConfirmation(row({ state: 'assigning' }), allBut('b2'))).toEqual({
      state: 'active',
      inSync: ['b1'],
    });
  });

  it('takes the in-sync set from its leader, in the order of its replicas', () => {
    expect(changeAfterSync(row(), new Set(['b3', 'b1']), 50)).toEqual({ inSync: ['b1', 'b3'], move: null });
    expect(changeAfterSync(row(), new Set(['b2', 'b1']), 50)).toBeNull();
  });

  it('records progress of a move when its destination comes into sync, but not for another copy', () => {
    const moving = row({ move: move() });
    expect(changeAfterSync(moving, new Set(['b1', 'b2', 'b3']), 50)?.move?.progressAtMs).toBe(50);
    expect(changeAfterSync(moving, new Set(['b1']), 50)?.move?.progressAtMs).toBe(10);
  });

  it('drops the copy of a silent broker from the in-sync set only if another copy acknowledges without it', () => {
    const leader = (id: string): boolean => id === 'b1';
    expect(changeAfterSilence(row(), 'b2', leader)).toEqual({ inSync: ['b1'] });
    expect(changeAfterSilence(row(), 'b3', leader)).toBeNull();
    expect(changeAfterSilence(row(), 'b1', leader)).toBeNull();
    expect(changeAfterSilence(row(), 'b2', () => false)).toBeNull();
    expect(changeAfterSilence(row({ inSync: ['b2'] }), 'b2', () => true)).toBeNull();
  });

  it('drops a copy whose store is new from the in-sync set, even the last one', () => {
    expect(withoutCopy(row({ inSync: ['b1'] }), 'b1')).toEqual({ inSync: [] });
  });

  it('is assigning again, and no longer fenced, once its leader has registered again', () => {
    expect(changeAfterReopening(row())).toEqual({ state: 'assigning', move: null });
    const fenced = row({ state: 'draining', move: move({ step: 'fenced' }) });
    expect(changeAfterReopening(fenced)).toEqual({ state: 'assigning', move: move() });
  });
});

it('a report that swaps one copy in sync for another is a change', () => {
  expect(changeAfterSync(row(), new Set(['b1', 'b3']), 50)?.inSync).toEqual(['b1', 'b3']);
});

it('a move makes no progress by a report about another copy once its destination is in sync', () => {
  const arrived = row({ inSync: ['b1', 'b2', 'b3'], move: move() });
  expect(changeAfterSync(arrived, new Set(['b1', 'b3']), 50)?.move?.progressAtMs).toBe(10);
});

it('a copy goes on joining when the leader registers again', () => {
  expect(changeAfterReopening(row({ move: joining() })).move).toEqual(joining());
});
