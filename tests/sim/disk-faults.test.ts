import { expect, test } from 'vitest';
import { drawPlan, SERVER_KIT } from '../../sim/index.ts';
import { play } from './judge.ts';

async function survives(fault: string): Promise<void> {
  const plan = drawPlan(1, { brokers: true, only: [fault] });
  expect(plan.actions.length).toBeGreaterThan(1);
  expect((await play(plan, SERVER_KIT)).failure).toBeNull();
}

test('a leader whose disk hangs hands over', () => survives('leaderDiskHangs'));

test('the leader refuses what can wait exactly while no quorum has free space', () =>
  survives('disksNearlyFull'));

test('hazard 31: with every disk full for a while, nothing acknowledged is lost', () =>
  survives('disksFull'));

test('hazard 33: a member on an older copy of its disk ends, and is replaced', () =>
  survives('memberRestored'));
