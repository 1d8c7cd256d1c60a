import { describe, expect, it } from 'vitest';
import { ServiceChecks } from '../../../sim/checks/service.ts';

const SHARD = 'stream:s/0';
const view = (
  nowMs: number,
  well: readonly string[],
  inSync: readonly string[] | null,
  state: 'active' | 'assigning' = 'active',
) => ({
  nowMs,
  shards: inSync === null ? null : [{ shard: SHARD, leader: 'b1', replicas: ['b1', 'b2'], inSync, state }],
  isHealthy: (broker: string) => well.includes(broker),
  canCopy: () => true,
  incarnationOf: () => 1,
});

describe('ServiceChecks', () => {
  it('finds a shard without writes while a copy in sync is healthy', () => {
    const checks = new ServiceChecks();
    expect(checks.check(view(0, ['b1'], ['b1', 'b2']))).toEqual([]);
    expect(checks.check(view(20_000, ['b2'], ['b1', 'b2']))).toEqual([SHARD]);
    expect(() => checks.check(view(36_000, ['b2'], ['b1', 'b2']))).toThrow(
      'unserved: stream:s/0 has taken no write for 36000 ms, though b2 of in sync [b1, b2] is well',
    );
  });

  it('starts again after each write, and without a healthy copy in sync or leader', () => {
    const checks = new ServiceChecks();
    checks.check(view(0, ['b1'], ['b1']));
    checks.served(SHARD);
    checks.check(view(30_000, ['b1'], ['b1']));
    expect(checks.check(view(60_000, ['b1'], ['b1']))).toEqual([SHARD]);
    expect(checks.check(view(61_000, ['b2'], ['b1']))).toEqual([]);
    checks.check(view(62_000, ['b1'], ['b1']));
    expect(checks.check(view(90_000, ['b1'], null))).toEqual([]);
    checks.check(view(91_000, ['b1'], ['b1']));
    expect(checks.check(view(120_000, ['b1'], ['b1']))).toEqual([SHARD]);
  });

  it.each([
    ['one cut', [['b2'], ['b2'], ['b2']], 1, 35_000],
    ['two cuts at once', [[], ['b2', 'b3'], ['b2', 'b3']], 1, 35_000],
    ['a second cut', [['b2'], ['b2', 'b3'], ['b2', 'b3']], 1, 45_000],
    ['a cut that heals and returns', [['b2'], [], ['b2']], 1, 45_000],
    ['a cut and a restart of the leader', [['b2'], ['b2'], ['b2']], 2, 45_000],
    ['a restart without a cut', [[], [], []], 2, 35_000],
  ])('gives each cut in a row its own lag: %s', (_, cuts: string[][], lastIncarnation, boundMs) => {
    const checks = new ServiceChecks();
    const look = (nowMs: number, at: number) => () =>
      checks.check({
        ...view(nowMs, ['b1'], ['b1', 'b2', 'b3']),
        canCopy: (_from, to) => cuts[at]?.includes(to) !== true,
        incarnationOf: () => (at === 2 ? lastIncarnation : 1),
      });
    look(0, 0)();
    look(5_000, 1)();
    expect(look(boundMs, 2)).not.toThrow();
    expect(look(boundMs + 1, 2)).toThrow('unserved');
  });

  it.each([
    ['active', 56_000],
    ['assigning', 36_000],
  ] as const)('has a bound for a leader in a restart loop whose shard is %s', (state, failsAtMs) => {
    const checks = new ServiceChecks();
    const look = (nowMs: number) => () =>
      checks.check({
        ...view(nowMs, ['b2'], ['b1', 'b2'], state),
        canCopy: () => false,
        incarnationOf: () => nowMs,
      });
    for (let nowMs = 0; nowMs < failsAtMs; nowMs += 4_000) look(nowMs)();
    expect(look(failsAtMs)).toThrow('unserved');
  });

  it('finds cluster time that does not advance under a healthy leader', () => {
    const checks = new ServiceChecks();
    checks.checkTime(0, 5);
    checks.checkTime(9_000, 6);
    checks.checkTime(18_000, 6);
    checks.checkTime(19_000, null);
    checks.checkTime(20_000, 6);
    checks.checkTime(30_000, 6);
    expect(() => checks.checkTime(30_001, 6)).toThrow('unserved: cluster time stays at 6');
  });

  it('excuses a shard below minInSync only while too few copies could catch up', () => {
    const after36s =
      (well: string[], canCopy: boolean, inSync = ['b1']) =>
      () => {
        const checks = new ServiceChecks(2);
        for (const nowMs of [0, 36_000])
          checks.check({ ...view(nowMs, well, inSync), canCopy: () => canCopy });
      };
    expect(after36s(['b1', 'b2'], true)).toThrow('unserved');
    expect(after36s(['b1', 'b2'], false)).not.toThrow();
    expect(after36s(['b1', 'b2'], false, ['b1', 'b2'])).not.toThrow();
    expect(after36s(['b1'], true)).not.toThrow();
  });
});
