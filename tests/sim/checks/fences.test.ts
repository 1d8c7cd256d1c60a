import { describe, expect, it } from 'vitest';
import type { AssignmentRow } from '../../../src/state/index.ts';
import { assignmentRow, staged } from '../../support/rows.ts';
import { FenceChecks } from '../../../sim/checks/fences.ts';

const row = (step: 'staged' | 'fenced', inSync = ['b1']): AssignmentRow =>
  assignmentRow('stream:s/0', ['b1', 'b2'], {
    inSync,
    state: step === 'fenced' ? 'draining' : 'active',
    move: staged({ step, reason: 'drain', copied: true, startedAtMs: 0, progressAtMs: 0 }),
    stagedIncarnation: 1,
  });

const view = (nowMs: number, step: 'staged' | 'fenced', link = 'thin', well = ['b1', 'b2']) => ({
  nowMs,
  shards: [row(step)],
  isHealthy: (broker: string) => well.includes(broker),
  linkOf: () => link,
});

describe('FenceChecks', () => {
  it('finds a fence that lasts although nothing has changed', () => {
    const checks = new FenceChecks();
    checks.check(view(0, 'staged'));
    checks.check(view(5_000, 'fenced'));
    checks.check(view(13_000, 'fenced'));
    expect(() => checks.check(view(14_000, 'fenced'))).toThrow(
      'unserved: stream:s/0 has been fenced for 9000 ms, though b1 and b2 are healthy and their links have not changed',
    );
  });

  it('allows a fence whose destination was in sync from the start', () => {
    const checks = new FenceChecks();
    checks.check(view(0, 'staged'));
    checks.check({ ...view(5_000, 'fenced'), shards: [row('fenced', ['b1', 'b2'])] });
    checks.check(view(20_000, 'fenced'));
  });

  it('allows a fence delayed by a link or a broker, and counts each fence separately', () => {
    const checks = new FenceChecks();
    checks.check(view(0, 'staged'));
    checks.check(view(5_000, 'fenced'));
    checks.check(view(6_000, 'fenced', 'thinner'));
    checks.check(view(20_000, 'fenced', 'thinner'));
    checks.check(view(25_000, 'staged', 'thinner'));
    checks.check(view(26_000, 'fenced', 'thinner', ['b1']));
    checks.check(view(40_000, 'fenced', 'thinner', ['b1']));
  });
});
