import { describe, expect, it } from 'vitest';
import {
  ClusterState,
  decodeSnapshot,
  encodeSnapshot,
  MAX_SESSION_BYTES,
  MAX_SESSIONS,
} from '../../../../src/state/index.ts';
import { SessionShares, SPARED_UNUSED_SESSIONS } from '../../../../src/state/tables/session-shares.ts';

/** Opens sessions, and uses each for an answer if one is given. */
function open(state: ClusterState, owner: string | undefined, count: number, value?: string): number[] {
  const next = (): number => {
    state.begin(state.appliedIndex + 1, 0);
    return state.appliedIndex;
  };
  return Array.from({ length: count }, () => {
    const session = next();
    state.sessions.open(session, owner);
    if (value === undefined) return session;
    state.sessions.touch(session, next());
    state.sessions.keep(session, 1, { ok: true, revision: 0, value });
    return session;
  });
}

const lost = (state: ClusterState, sessions: number[]): number =>
  sessions.filter((session) => !state.sessions.rows.has(session)).length;

it('10,050 unused sessions push out none in use, even without access control', () => {
  const state = new ClusterState();
  const used = open(state, undefined, 2_000, '');
  open(state, undefined, 10_050);
  expect([lost(state, used), state.sessions.rows.size]).toEqual([0, MAX_SESSIONS]);
});

it('new sessions do not push each other out of a table full of old ones', () => {
  const state = new ClusterState();
  open(state, undefined, MAX_SESSIONS, '');
  expect(lost(state, open(state, undefined, SPARED_UNUSED_SESSIONS))).toBe(0);
});

it.each([
  ['sessions', 10_050, ''],
  ['bytes', 40, 'x'.repeat(MAX_SESSION_BYTES / 32)],
])(
  "a principal that fills the table with %s pushes out no other's, before and after a snapshot alike",
  (_, count, value) => {
    const state = new ClusterState();
    const others = [...open(state, 'ann', 5, ''), ...open(state, 'ann', 5)];
    expect(lost(state, open(state, 'eve', count, value))).toBeGreaterThan(0);
    const copy = decodeSnapshot(encodeSnapshot(state));
    for (const each of [state, copy]) expect(lost(each, [...others, ...open(each, 'bob', 2, value)])).toBe(0);
    expect(copy.stateHash).toBe(state.stateHash);
  },
);

it('of two principals with equal shares, the same one loses a session after a snapshot', () => {
  const state = new ClusterState();
  open(state, 'zoe', 1);
  open(state, 'ann', MAX_SESSIONS / 2);
  open(state, 'zoe', MAX_SESSIONS / 2);
  const copy = decodeSnapshot(encodeSnapshot(state));
  for (const each of [state, copy]) open(each, 'bob', 1);
  expect(copy.stateHash).toBe(state.stateHash);
});

describe('the session that leaves a full table', () => {
  /** Session n belongs to the owner that the n-th letter names, and was used. */
  function sharesOf(owners: string): SessionShares {
    const shares = new SessionShares();
    for (const [session, owner] of owners.split('').entries()) shares.place(owner, session, true);
    return shares;
  }

  it.each([
    ["the actor's own once it has exactly its fair share", 'bbbbaaa', 4],
    ['one of the largest share otherwise', 'aabbbcccc', 5],
    ['one of the first owner by name, in any order of arrival', 'bbbccc', 0],
    ['one of a larger share before that of a first name', 'ccccbbb', 0],
    ['one of the first owner by name among equals', 'cccbbb', 3],
    ['none while all are below their fair share', 'aabb', undefined],
  ])('is %s', (_, owners, victim) => {
    expect(sharesOf(owners).victim('a', 'sessions', 3)).toBe(victim);
  });

  it('is the least recently used of its owner that is still there', () => {
    const shares = sharesOf('aaaa');
    shares.place('a', 0, true);
    shares.remove('a', 1);
    expect(shares.victim('a', 'sessions', 3)).toBe(2);
  });

  it("is never an owner's only one, and bytes that were deleted no longer count", () => {
    const shares = sharesOf('abb');
    for (const owner of ['a', 'b']) shares.grow(owner, 10);
    expect(shares.victim('a', 'bytes', 10)).toBe(1);
    shares.grow('b', -1);
    expect(shares.victim('a', 'bytes', 10)).toBeUndefined();
  });

  it('is an unused one only while its owner has more than are spared', () => {
    const shares = sharesOf('a');
    for (let session = 1; session <= SPARED_UNUSED_SESSIONS + 1; session++) shares.place('a', session, false);
    expect(shares.victim('a', 'sessions', 3)).toBe(1);
    shares.remove('a', 1);
    expect(shares.victim('a', 'sessions', 3)).toBe(0);
    shares.place('a', 1, false);
    shares.place('a', 2, true);
    expect(shares.victim('a', 'sessions', 3)).toBe(0);
  });
});
