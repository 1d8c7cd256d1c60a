import { expect, test } from 'vitest';
import { drawPlan, runPlan, SERVER_TARGET } from '../../../sim/index.ts';

async function survives(fault: string): Promise<void> {
  const plan = drawPlan(1, { brokers: true, only: [fault] });
  expect(plan.actions.length).toBeGreaterThan(1);
  expect((await runPlan(plan, SERVER_TARGET)).failure).toBeNull();
}

test('a leader whose disk hangs hands over', () => survives('leaderDiskHangs'));

test('the leader refuses what can wait exactly while no quorum has free space', () =>
  survives('disksNearlyFull'));

test('hazard 31: with every disk full for a while, nothing acknowledged is lost', () =>
  survives('disksFull'));

test('hazard 33: a member on an older copy of its disk ends, and is replaced', () =>
  survives('memberRestored'));
