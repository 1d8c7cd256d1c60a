import { expect, it } from 'vitest';
import { DAMPING_REASONS } from '../../../placement/model/index.ts';
import { isHaltedAmong } from '../../../src/views/deploys.ts';
import { broker } from '../../placement/support/rows.ts';

const worker = (release: string, registeredAtMs: number, more = {}) =>
  broker(release, { labels: { 'evenkeel/release': release }, registeredAtMs, ...more });

it('a deploy is halted while the shards stay with an older release, but not once a fix has arrived', () => {
  const damping = { untilMs: 9e12, reason: DAMPING_REASONS.halt };
  // The worker of the halted release may restart after the fix has arrived.
  for (const startMs of [2, 4]) {
    const workers = [worker('v1', 1), worker('v2', startMs, { damping }), worker('v3', 3)];
    expect(['v1', 'v2', 'v3'].filter((release) => isHaltedAmong(workers, release))).toEqual(['v1', 'v2']);
  }
});
