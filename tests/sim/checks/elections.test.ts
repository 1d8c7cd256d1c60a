import { describe, expect, it } from 'vitest';
import { ElectionChecks } from '../../../sim/checks/elections.ts';
import { RaftChecks } from '../../../sim/checks/raft.ts';
import { drawPlan } from '../../../sim/index.ts';

const ELECTION_TIMEOUT_MS = 1_000;
const LOOK_MS = 50;

/** Runs the checks for a while with a leader as `isLed` says. */
function lookThrough(
  checks: ElectionChecks,
  { fromMs, toMs }: { fromMs: number; toMs: number },
  isLed: (nowMs: number) => boolean,
  topology: string | null = 'n1>n2',
  isElectable = true,
): void {
  for (let nowMs = fromMs; nowMs <= toMs; nowMs += LOOK_MS) {
    checks.check({ nowMs, topology, isElectable, isLed: isLed(nowMs) });
  }
}

describe('ElectionChecks', () => {
  it('finds a connected quorum without a leader for eight election timeouts', () => {
    const checks = new ElectionChecks(ELECTION_TIMEOUT_MS);
    lookThrough(checks, { fromMs: 0, toMs: 8_000 }, () => false);
    expect(() => lookThrough(checks, { fromMs: 8_050, toMs: 8_100 }, () => false)).toThrow(
      'no leader for 8050 of the 8050 ms in which a connected quorum could elect one: n1>n2',
    );
  });

  it('finds leaders that are lost again and again, but allows a short loss', () => {
    const leaderless = (partMs: number) => (nowMs: number) => nowMs % 3_000 >= partMs;
    const stable = new ElectionChecks(ELECTION_TIMEOUT_MS);
    lookThrough(stable, { fromMs: 0, toMs: 60_000 }, leaderless(400));
    const flapping = new ElectionChecks(ELECTION_TIMEOUT_MS);
    expect(() => lookThrough(flapping, { fromMs: 0, toMs: 60_000 }, leaderless(1_300))).toThrow('no leader');
  });

  it('starts again if links change, something else fails or no member is electable', () => {
    const checks = new ElectionChecks(ELECTION_TIMEOUT_MS);
    lookThrough(checks, { fromMs: 0, toMs: 7_000 }, () => false, 'n1>n2');
    lookThrough(checks, { fromMs: 7_050, toMs: 14_000 }, () => false, 'n1>n3');
    lookThrough(checks, { fromMs: 14_050, toMs: 40_000 }, () => false, null);
    lookThrough(checks, { fromMs: 40_050, toMs: 60_000 }, () => false, 'n1>n3', false);
    lookThrough(checks, { fromMs: 60_050, toMs: 67_000 }, () => false, 'n1>n3');
  });
});

describe('electable members', () => {
  it('a voter refuses a candidate whose log is older than its own', () => {
    const checks = new RaftChecks(['n1', 'n2']);
    const entry = { kind: 'command' as const, term: 1, data: new Uint8Array() };
    const write = (index: number) => ({
      pinned: [],
      hardState: null,
      snapshot: null,
      entries: [{ ...entry, index }],
    });
    checks.issued('n1', write(1));
    expect(checks.mayVoteFor('n1', 'n2')).toBe(false);
    expect(checks.mayVoteFor('n2', 'n1')).toBe(true);
    checks.issued('n2', write(1));
    expect(checks.mayVoteFor('n1', 'n2')).toBe(true);
  });
});

describe('long cuts between members', () => {
  it('appear in some seeds, and no other fault begins meanwhile', () => {
    const plans = Array.from({ length: 60 }, (_, i) => drawPlan(i + 1, { brokers: false }));
    const lasting = plans.filter(({ actions }) =>
      actions.some(({ type }) => type === 'center' || type === 'flap'),
    );
    expect(lasting.length).toBeGreaterThan(3);
    for (const { actions } of lasting) {
      const found = actions.filter((action) => action.type === 'center' || action.type === 'flap');
      expect(found).toHaveLength(1);
      for (const { atMs, forMs } of found) {
        expect(actions.filter((action) => action.atMs >= atMs && action.atMs < atMs + forMs)).toHaveLength(1);
      }
    }
  });
});
