import { expect, it } from 'vitest';
import {
  ClusterState,
  decodeSnapshot,
  encodeSnapshot,
  MAX_SESSION_BYTES,
  MAX_SESSIONS,
} from '../../../src/state/index.ts';
import { SPARED_UNUSED_SESSIONS } from '../../../src/state/session-shares.ts';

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
