import { describe, expect, it } from 'vitest';
import { ASK_TIME_EVERY_MS, ClusterTime } from '../../../src/node/cluster-time.ts';

function member(appliedMs: number) {
  const clock = {
    atMs: 12_345,
    now: () => clock.atMs,
    advance: (ms: number) => void (clock.atMs += ms),
  };
  const applied = { ms: appliedMs };
  return { clock, applied, time: new ClusterTime(clock, () => applied.ms) };
}

it('stands still at the last time applied while this member does not lead', () => {
  const { clock, applied, time } = member(700);
  clock.advance(5_000);
  expect(time.nowMs()).toBe(700);
  applied.ms = 900;
  expect(time.nowMs()).toBe(900);
});

it('runs with the clock from the last time applied while this member leads', () => {
  const { clock, time } = member(700);
  clock.advance(5_000);
  time.run();
  clock.advance(250);
  expect(time.nowMs()).toBe(950);
  time.stop();
  expect(time.nowMs()).toBe(700);
});

it('runs on at once from a time that is applied ahead of the clock', () => {
  const { clock, applied, time } = member(700);
  time.run();
  applied.ms = 30 * 86_400_000;
  expect(time.nowMs()).toBe(applied.ms);
  clock.advance(250);
  expect(time.nowMs()).toBe(applied.ms + 250);
});

describe('a new leader', () => {
  function follower() {
    const parts = member(700);
    parts.time.hear(46_000);
    return parts;
  }

  it('continues from the time that it heard, and the time since', () => {
    const { clock, time } = follower();
    clock.advance(300);
    expect(time.nowMs()).toBe(700);
    time.run();
    expect(time.nowMs()).toBe(46_300);
  });

  it('does not count a long time without a leader', () => {
    const { clock, time } = follower();
    clock.advance(3_600_000);
    time.run();
    expect(time.nowMs()).toBe(46_000 + ASK_TIME_EVERY_MS);
  });

  it.each([800, 46_100])('continues from an entry of %i ms that it applied afterwards', (appliedMs) => {
    const { clock, applied, time } = follower();
    clock.advance(300);
    applied.ms = appliedMs;
    time.run();
    expect(time.nowMs()).toBe(appliedMs);
  });

  it('continues from the last entry if it has heard nothing from the last leader', () => {
    const { time } = follower();
    time.forget();
    time.run();
    expect(time.nowMs()).toBe(700);
  });

  it('continues from its own time if it was the last leader', () => {
    const { clock, time } = member(700);
    time.run();
    clock.advance(46_000);
    time.stop();
    time.run();
    expect(time.nowMs()).toBe(46_700);
  });
});
