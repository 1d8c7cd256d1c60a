import { describe, expect, it } from 'vitest';
import { CatchUpChecks } from '../../../sim/checks/catch-up.ts';

const view = (nowMs: number, appliedIndex: number, path = 'n1 leads') => ({
  nowMs,
  behind: [{ id: 'n2', appliedIndex, path }],
});

describe('CatchUpChecks', () => {
  it('a member that applies nothing though its leader reaches it and is ahead', () => {
    const checks = new CatchUpChecks();
    checks.check(view(0, 7));
    checks.check(view(28_000, 7));
    expect(() => checks.check(view(29_000, 7))).toThrow(
      'unserved: n2 stays at 7 for 29000 ms, though its leader reaches it',
    );
  });

  it('counts again from whatever it applies, another leader, a changed link, or a time when it lacked nothing', () => {
    const checks = new CatchUpChecks();
    checks.check(view(0, 7));
    checks.check(view(20_000, 8));
    checks.check(view(40_000, 8, 'n3 leads'));
    checks.check({ nowMs: 60_000, behind: [] });
    checks.check(view(80_000, 8, 'n3 leads'));
    checks.check(view(100_000, 8, 'n3 leads'));
  });
});
