// How long appends wait after each failure in docs/concepts/guarantees.md.
import { describe, expect, it } from 'vitest';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';

function throwIn(w: LoadedWorld, id: string): void {
  w.of(id).process.beginExit('a bug');
  w.of(id).process.kill();
}

const FAULTS = {
  'the leader throws': ({ w, leader }) => throwIn(w, leader),
  'a follower throws': ({ w, follower }) => throwIn(w, follower),
  'a follower is frozen': ({ w, follower }) => w.of(follower).process.stall(),
  'a follower answers, but gets no records': ({ w, leader, follower }) =>
    w.network.setCut(leader, follower, true),
  "the leader's disk hangs": ({ w, leader }) =>
    Object.assign(w.disk(leader).faults, { syncMinMs: 1e12, syncMaxMs: 1e12 }),
};

async function waitMs(fault: string, { exclusive = true }): Promise<number> {
  const w = await LoadedWorld.start(3, { replicationFactor: 3 });
  if (!exclusive)
    await w.write({ type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null, exclusive });
  expect(w.state.resources.get('stream:s')!.exclusive ?? true).toBe(exclusive);
  const { leader, replicas } = w.rows[0]!;
  w.startLoad(200);
  await w.advance(2_000);
  FAULTS[fault]({ w, leader, follower: replicas.find((id) => id !== leader) });
  await w.advance(500);
  await w.verify();
  return w.longestGapMs;
}

describe.each([true, false])('with exclusive: %s', (exclusive) => {
  it.each([
    ['the leader throws', 0, 1_600],
    ['a follower throws', 0, 1_600],
    ['a follower is frozen', 1_000, 1_600],
    ['a follower answers, but gets no records', 10_000, 12_000],
    ["the leader's disk hangs", exclusive ? 17_000 : 12_000, exclusive ? 23_000 : 16_000],
  ])('if %s, appends wait between %i and %i ms', async (fault, leastMs, mostMs) => {
    const ms = await waitMs(fault, { exclusive });
    expect(ms).toBeGreaterThan(leastMs);
    expect(ms).toBeLessThan(mostMs);
  });
});
