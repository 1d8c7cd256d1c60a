import { applyAll } from '../../support/apply-all.ts';
import { beforeEach, describe, expect, it } from 'vitest';
import type { Command, CommandResult } from '../../../src/command/index.ts';
import { decodeSnapshot, MAX_SESSIONS, SESSION_WINDOW } from '../../../src/state/index.ts';
import { Machine } from '../../../src/apply/index.ts';
import { ChangeRing } from '../../../src/watch/index.ts';
import { Harness } from './harness.ts';
import { replicated } from '../../support/rows.ts';

let h: Harness;
let session: number;

beforeEach(() => {
  h = new Harness();
  ({ session } = h.ok({ type: 'openSession' }) as { session: number });
});

const create = (name: string): Command => ({ type: 'createResource', resource: replicated(name) });
const code = (result: CommandResult) => (result.ok ? 'ok' : result.error.code);

describe('a request of a session', () => {
  it('has one effect, and its retry gets the first answer', () => {
    const first = h.do(create('a'), { session, n: 1 });
    h.ok(create('b'));
    const { revision } = h.state;
    expect(h.do(create('a'), { session, n: 1 })).toEqual(first);
    expect(h.do(create('other'), { session, n: 1 })).toEqual(first);
    expect(h.state.revision).toBe(revision);
    expect(h.state.resources.size).toBe(2);
  });

  it('that was refused is refused again on a retry', () => {
    h.ok(create('a'));
    expect(code(h.do(create('a'), { session, n: 1 }))).toBe('already_exists');
    h.ok({ type: 'deleteResource', kind: 'stream', name: 'a', expectedRevision: null });
    expect(code(h.do(create('a'), { session, n: 1 }))).toBe('already_exists');
    expect(code(h.do(create('a'), { session, n: 2 }))).toBe('ok');
  });

  it('may arrive out of order within the window', () => {
    expect(code(h.do(create('b'), { session, n: 5 }))).toBe('ok');
    expect(code(h.do(create('a'), { session, n: 4 }))).toBe('ok');
  });

  it('below the window fails with session_expired and does not run', () => {
    for (let n = 1; n <= SESSION_WINDOW + 1; n++)
      h.do({ type: 'setDrain', broker: 'x', drain: true }, { session, n });
    expect(code(h.do(create('a'), { session, n: 1 }))).toBe('session_expired');
    expect(code(h.do(create('a'), { session, n: 2 }))).toBe('not_found');
    expect(h.state.resources.size).toBe(0);
  });

  it('of an unknown session fails with session_expired and does not run', () => {
    expect(code(h.do(create('a'), { session: session + 1, n: 1 }))).toBe('session_expired');
    expect(h.state.resources.size).toBe(0);
  });

  it('keeps its answer in a snapshot', () => {
    const first = h.do(create('a'), { session, n: 1 });
    const g = new Harness();
    g.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
    expect(g.do(create('a'), { session, n: 1 })).toEqual(first);
  });
});

describe('with too many sessions', () => {
  it('the least recently used is removed; a retry counts as use', () => {
    h.do(create('a'), { session, n: 1 });
    const { session: second } = h.ok({ type: 'openSession' }) as { session: number };
    for (let i = 0; i < MAX_SESSIONS - 2; i++) h.ok({ type: 'openSession' });
    expect(code(h.do(create('a'), { session, n: 1 }))).toBe('ok');
    h.ok({ type: 'openSession' });
    expect(code(h.do(create('a'), { session, n: 1 }))).toBe('ok');
    expect(code(h.do(create('b'), { session: second, n: 1 }))).toBe('session_expired');
  });

  it('the order of removal is the same after a snapshot', () => {
    const sessions = [
      session,
      ...[1, 2, 3].map(() => (h.ok({ type: 'openSession' }) as { session: number }).session),
    ];
    for (const s of [sessions[2], sessions[0], sessions[3], sessions[1]])
      h.do(create('a'), { session: s ?? 0, n: 1 });
    const copy = new Machine(new ChangeRing());
    copy.restore(h.machine.snapshot(), h.state.appliedIndex);
    expect(copy.view.stateHash).toBe(h.state.stateHash);
    const at = h.log.length;
    for (let i = 0; i < MAX_SESSIONS - 2; i++) {
      const opened = h.ok({ type: 'openSession' }) as { session: number };
      h.do(create('a'), { ...opened, n: 1 });
    }
    applyAll(copy, h.log.slice(at));
    expect(copy.view.stateHash).toBe(h.state.stateHash);
    expect(code(h.do(create('a'), { session: sessions[2] ?? 0, n: 1 }))).toBe('session_expired');
    expect(code(h.do(create('a'), { session: sessions[3] ?? 0, n: 1 }))).toBe('already_exists');
  });
});

it('a session serves only the principal that opened it, and tells others no answers', () => {
  const owned = h.ok({ type: 'openSession', owner: 'ann' }) as { session: number };
  const as = (principal: string, n: number, opened = owned) => {
    const request = { ...opened, n, principal };
    return code(h.do(create(`r${n}`), request));
  };
  expect([as('ann', 1), as('eve', 1), as('eve', 2), as('ann', 2)]).toEqual([
    'ok',
    'permission_denied',
    'permission_denied',
    'ok',
  ]);
  expect([as('eve', 3, { session }), code(h.do(create('r4'), { ...owned, n: 4 }))]).toEqual(['ok', 'ok']);
});

it('the window of a session forgets its lowest request, in whatever order they came', () => {
  const ask = (n: number) => code(h.do({ type: 'setDrain', broker: 'x', drain: true }, { session, n }));
  for (let n = SESSION_WINDOW; n >= 1; n--) ask(2 * n);
  expect(ask(2)).toBe('not_found');
  ask(1_000);
  expect([ask(2), code(h.do(create('a'), { session, n: 4 })), ask(3)]).toEqual([
    'session_expired',
    'not_found',
    'not_found',
  ]);
  expect(ask(3)).toBe('session_expired');
  expect(decodeSnapshot(h.machine.snapshot()).sessions.answers.size).toBe(SESSION_WINDOW);
});
