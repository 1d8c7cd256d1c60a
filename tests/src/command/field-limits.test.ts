import { describe, expect, it } from 'vitest';
import { MAX_COUNTER, type FieldTable } from '../../../placement/model/index.ts';
import { fieldLimitProblem } from '../../../src/command/field-limits.ts';

const move = { startedAtMs: { type: 'counter' } } as const satisfies FieldTable;
const table = {
  weight: { type: 'integer', min: 1, max: 1_000 },
  maxShards: { type: 'integer', min: 0, max: 500, nullable: true },
  generation: { type: 'counter' },
  move: { type: 'record', of: move, nullable: true },
  moves: { type: 'list', of: { type: 'record', of: move } },
  name: { type: 'text' },
} as const satisfies FieldTable;

const messageOf = (row: object): string | undefined => fieldLimitProblem('broker b1:', table, row)?.message;

describe('fieldLimitProblem', () => {
  it('accepts numbers at their limits, null and missing fields', () => {
    for (const row of [
      {},
      { weight: 1, maxShards: null, generation: MAX_COUNTER, move: null, moves: [], name: 'x' },
      { weight: 1_000, maxShards: 500, move: { startedAtMs: MAX_COUNTER } },
    ]) {
      expect(messageOf(row)).toBeUndefined();
    }
  });

  it('names the field and the limit that a number exceeds', () => {
    const above = MAX_COUNTER + 1;
    expect(messageOf({ weight: 0 })).toBe('broker b1: weight 0 must be 1 to 1000');
    expect(messageOf({ maxShards: 501 })).toBe('broker b1: maxShards 501 must be 0 to 500');
    expect(messageOf({ generation: above })).toContain(`broker b1: generation ${above}`);
  });

  it('looks into records and lists of records', () => {
    const late = { startedAtMs: MAX_COUNTER + 1 };
    expect(messageOf({ move: late })).toContain('broker b1: move startedAtMs');
    expect(messageOf({ moves: [{ startedAtMs: 0 }, late] })).toContain('broker b1: moves startedAtMs');
  });
});
