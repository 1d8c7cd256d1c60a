import { describe, expect, it } from 'vitest';
import { CompleteCopies } from '../../../../src/client/kit/complete-copies.ts';
import { openInSync } from '../../../../src/client/replica/in-sync.ts';
import { listHeirs } from '../../../../src/client/kit/resignation.ts';
import { assignment } from '../../../support/rows.ts';

describe('the copies that have every acknowledged record', () => {
  function setUp() {
    const incarnations = { b2: 1 };
    const row = assignment('stream:orders/0', ['b1', 'b2'], { inSync: ['b1', 'b2'], generation: 5 });
    const complete = new CompleteCopies((id) => incarnations[id]);
    complete.noteRow(row);
    complete.noteAcknowledged(100);
    const isComplete = () => {
      complete.noteRow(row);
      complete.noteInSync(openInSync({ self: 'b1', row, end: 100, nowMs: 0 }));
      return complete.has('b2');
    };
    return { incarnations, complete, isComplete };
  }

  it('do not include a broker that has registered again, although an old row has it in sync', () => {
    const { incarnations, complete, isComplete } = setUp();
    expect(isComplete()).toBe(true);
    incarnations.b2 = 2;
    expect(isComplete()).toBe(false);
    complete.noteCompared({ broker: 'b2', incarnation: 2 }, 0, 100);
    expect(isComplete()).toBe(false);
  });

  it('include that broker once it has shown the records', () => {
    const { incarnations, complete, isComplete } = setUp();
    incarnations.b2 = 2;
    complete.noteCompared({ broker: 'b2', incarnation: 2 }, 100, 100);
    expect(isComplete()).toBe(true);
  });
});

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
