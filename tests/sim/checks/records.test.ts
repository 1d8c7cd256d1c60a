import { describe, expect, it } from 'vitest';
import { RecordChecks } from '../../../sim/checks/records.ts';

describe('RecordChecks', () => {
  it('accepts records at their offsets, and reads of them', () => {
    const checks = new RecordChecks();
    checks.acknowledged('s', 0, 'a', 'b1');
    checks.acknowledged('s', 1, 'b', 'b1');
    checks.read(
      's',
      {
        records: [
          { offset: 0, value: 'a' },
          { offset: 1, value: 'b' },
        ],
        end: 2,
      },
      2,
      'b2',
    );
    expect(checks.count).toBe(2);
  });

  it('expects no earlier records of a lost shard', () => {
    const checks = new RecordChecks();
    for (const shard of ['s', 't']) checks.acknowledged(shard, 0, 'a', 'b1');
    checks.lose('s');
    expect([checks.acknowledgedEnd('s'), checks.acknowledgedEnd('t')]).toEqual([0, 1]);
    checks.read('s', { records: [], end: 0 }, 1, 'b2');
    checks.acknowledged('s', 0, 'b', 'b2');
    checks.copy('s', [], 'b2');
    expect(() => checks.copy('t', [], 'b2')).toThrow('unsafe');
  });

  it('finds two records at one offset of a shard', () => {
    const checks = new RecordChecks();
    checks.acknowledged('s', 0, 'a', 'b1');
    checks.acknowledged('t', 0, 'b', 'b1');
    expect(() => checks.acknowledged('s', 0, 'b', 'b2')).toThrow('s has b at 0 on b2, and had a');
  });

  it('finds a read that lacks an acknowledged record or returns another', () => {
    const checks = new RecordChecks();
    checks.acknowledged('s', 0, 'a', 'b1');
    const leastEnd = checks.acknowledgedEnd('s');
    expect(() => checks.read('s', { records: [], end: 0 }, leastEnd, 'b2')).toThrow(
      'up to 0, 1 was acknowledged',
    );
    const other = { records: [{ offset: 0, value: 'z' }], end: 1 };
    expect(() => checks.read('s', other, leastEnd, 'b2')).toThrow('s has z at 0 on b2, and had a');
  });

  it('finds a copy that lacks an acknowledged record or has another', () => {
    const checks = new RecordChecks();
    checks.acknowledged('s', 0, 'a', 'b1');
    checks.acknowledged('s', 1, 'b', 'b1');
    checks.copy('s', ['a', 'b', 'not acknowledged'], 'b2');
    checks.copy('t', [], 'b2');
    expect(() => checks.copy('s', ['a'], 'b2')).toThrow('b2 keeps 1 records of s, 2 were acknowledged');
    expect(() => checks.copy('s', ['a', 'a', 'b'], 'b2')).toThrow('s has a at 1 on b2, and had b');
  });

  it('expects every record that a read returned in every copy in sync', () => {
    const checks = new RecordChecks();
    checks.read('s', { records: [{ offset: 0, value: 'a' }], end: 1 }, 0, 'b1');
    expect(checks.acknowledgedEnd('s')).toBe(1);
    expect(() => checks.copy('s', [], 'b2')).toThrow('b2 keeps 0 records of s, 1 were acknowledged');
  });

  it('expects every record that a read returned in later reads', () => {
    const checks = new RecordChecks();
    checks.read('s', { records: [{ offset: 0, value: 'a' }], end: 1 }, 0, 'b1');
    expect(() => checks.acknowledged('s', 0, 'b', 'b2')).toThrow('had a');
  });
});
