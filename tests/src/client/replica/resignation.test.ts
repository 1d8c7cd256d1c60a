import { describe, expect, it } from 'vitest';
import { listHeirs } from '../../../../src/client/replica/resignation.ts';

describe('a leader', () => {
  function heirs(shard = {}, { b1 = {}, b2 = {}, ...standing } = {}) {
    const rows = Object.entries({ b1, b2, b3: {} }).map(([id, row]) => [
      id,
      { id, lifecycle: 'live', ...row },
    ]);
    return listHeirs(
      {
        leader: 'b1',
        replicas: ['b1', 'b2', 'b3'],
        inSync: ['b1', 'b2', 'b3'],
        minInSync: 2,
        isComplete: () => true,
        keepsUp: () => false,
        ...shard,
      },
      { brokers: new Map(rows), cutOff: new Set(['b2', 'b3']), isExiting: false, ...standing },
    );
  }
  const alone = { replicas: ['b1', 'b2'], inSync: ['b1'] };

  it('resigns if no follower reaches it, but not while one keeps up over an open connection', () => {
    expect(heirs()).toEqual(['b2', 'b3']);
    expect(heirs({ keepsUp: (id) => id === 'b3' })).toEqual([]);
  });

  it('with minInSync 1 resigns only for a stop, a drain or maintenance', () => {
    const own = [{}, { unreachable: true }, { shutdown: 'stopping' }, { drain: true }, { maintenance: {} }];
    expect(own.map((b1) => heirs({ minInSync: 1 }, { b1 }).length)).toEqual([0, 0, 2, 2, 2]);
  });

  it('that exits leaves its shard to a copy that is cut off, but not to one that has merely stopped copying', () => {
    expect(heirs(alone, { isExiting: true })).toEqual(['b2']);
    expect(heirs(alone, { isExiting: true, cutOff: new Set() })).toEqual([]);
  });

  it('that is drained does not leave its shard to a copy that is unreachable too', () => {
    expect(heirs(alone, { b1: { drain: true } })).toEqual(['b2']);
    expect(heirs(alone, { b1: { drain: true }, b2: { unreachable: true } })).toEqual([]);
  });
});
