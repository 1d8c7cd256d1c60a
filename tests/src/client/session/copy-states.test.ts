import { describe, expect, it } from 'vitest';
import { copyStateFields, type CopyStatus } from '../../../../src/client/session/copy-states.ts';

const VIEW = { assignments: new Map() };

describe('the states of copies in a heartbeat', () => {
  it('are cut to 1,000, with the failed ones first', () => {
    const copies = Array.from({ length: 1_001 }, (_, i): CopyStatus => ({
      shard: `stream:s/${i}`,
      generation: 1,
      state: i === 1_000 ? 'failed' : 'loading',
    }));
    const { copyStates = [], moreCopyStates } = copyStateFields(copies, VIEW);
    expect([copyStates.length, copyStates[0]?.state, moreCopyStates]).toEqual([1_000, 'failed', true]);
  });

  it('are incomplete until the view is current, so that a restart clears no mark', () => {
    expect(copyStateFields([], null)).toEqual({ moreCopyStates: true });
    expect(copyStateFields([], VIEW)).toEqual({});
  });

  it('have no `done` that a node would refuse', () => {
    const copies = [2.5, -1, NaN, Infinity].map((done): CopyStatus => ({
      shard: 'stream:s/0',
      generation: 1,
      state: 'copying',
      done,
    }));
    expect(copyStateFields(copies, VIEW).copyStates?.map(({ done }) => done)).toEqual([
      2,
      0,
      undefined,
      undefined,
    ]);
  });
});
