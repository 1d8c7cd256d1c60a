import { beforeEach, describe, expect, it } from 'vitest';
import { noQuota, PROPOSAL_WINDOW } from '../../../../src/access/quota.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { leaderHint } from '../../../../src/wire/rpc/leader-hint.ts';
import { defineRead, defineWrite, type RpcContext } from '../../../../src/wire/rpc/method.ts';
import { outcomeOf } from '../../../support/fakes/outcome.ts';
import { Callers } from './callers.ts';

type Work = (context: RpcContext) => unknown;
const define = (work: Work) =>
  ({
    ...{ role: 'view' as const, name: 'test', summary: '', params: {}, answer: {}, http: null },
    handler: async (context: RpcContext) => ({ value: await work(context) }),
  }) as const;
const read = (work: Work = () => null) => defineRead(define(work));
const write = (work: Work = () => null) => defineWrite(define(work));
const never = (): Promise<never> => new Promise(() => {});
const proposes = write((context) => context.propose({ type: 'placement', rows: [] }));

let c: Callers;
beforeEach(() => {
  c = new Callers();
});

describe('a call', () => {
  it('ends exactly at its deadline, and is reported with its ending and duration', async () => {
    const reported: unknown[] = [];
    c.node.activity.on('called', (...event) => reported.push(event));
    const late = outcomeOf(c.call(read(never), { deadlineMs: 500 }));
    await c.clock.advance(499);
    expect(late).toEqual({});
    await c.clock.advance(1);
    await c.call(read());
    expect(reported).toEqual([
      ['test', 'deadline_exceeded', 500],
      ['test', 'ok', 0],
    ]);
    expect(c.clock.timers).toBe(0);
  });

  it('gives its requests the rest of its deadline but 10 ms, and at least one', async () => {
    const after = (ms: number) => read((context) => (c.clock.jump(ms), context.remainingMs()));
    expect(await c.call(after(100.5), { deadlineMs: 500 })).toMatchObject({ value: 389 });
    expect(await c.call(after(495), { deadlineMs: 500 })).toMatchObject({ value: 1 });
  });

  it('frees its slot however it ends', async () => {
    const { quota } = c.client.authorization;
    quota.take('calls', 511);
    await c.call(read());
    await expect(c.call(read(), { unknown: 1 })).rejects.toMatchObject({ code: 'invalid_argument' });
    outcomeOf(c.call(read(never), { deadlineMs: 5 }));
    await expect(c.call(read())).rejects.toMatchObject({ code: 'overloaded' });
    await c.clock.advance(5);
    await c.call(read());
    expect(c.overloads).toBe(1);
  });

  it.each([
    ['write', null, ['test ok']],
    ['write', 'refused', ['test refused']],
    ['read', null, []],
    ['read', 'refused', []],
    ['read', 'unauthenticated', ['test unauthenticated']],
  ] as const)('that is a %s and fails with %s leaves the audit records %j', async (kind, code, records) => {
    const work: Work = () => code && Promise.reject(new EvenkeelError(code, 'no'));
    await c.call({ read, write }[kind](work)).catch(() => {});
    expect(c.audited).toEqual(records);
  });

  it.each([
    ['outcome_unknown', {}, 'unknown'],
    ['deadline_exceeded', { outcome: 'none' }, 'none'],
    ['refused', {}, undefined],
  ] as const)('that writes and fails with %s %j has the outcome %s', async (code, data, outcome) => {
    const failed = outcomeOf(c.call(write(() => Promise.reject(new EvenkeelError(code, 'no', data)))));
    await c.clock.advance(0);
    expect((failed.error as EvenkeelError).data['outcome']).toBe(outcome);
  });

  it('that writes waits for the read barrier only on a node that may not know of a revocation', async () => {
    c.node.onBarrier = () => Promise.reject(new EvenkeelError('no_leader', 'no barrier'));
    await c.call(write());
    c.node.ready = false;
    await expect(c.call(write())).rejects.toThrow('no barrier');
  });
});

describe('a proposal of a call', () => {
  it('carries the name of the caller, also in its request, and the rest of the deadline', async () => {
    await c.call(proposes, { requestId: '4:5', deadlineMs: 500 }).catch(() => {});
    expect(c.node.proposed[0]?.options).toEqual({
      ...{ deadlineMs: 490, by: 'ann' },
      request: { session: 4, n: 5, principal: 'ann' },
    });
  });

  it('leaves the window of its principal when it ends, so that one call can make any number', async () => {
    const many = write(async (context) => {
      for (let n = 0; n <= PROPOSAL_WINDOW; n++) await context.propose({ type: 'placement', rows: [] });
    });
    outcomeOf(c.call(many));
    await c.clock.settle();
    expect(c.node.proposed).toHaveLength(PROPOSAL_WINDOW + 1);
  });

  it.each([
    ['its call has ended', 5, null, 'deadline_exceeded'],
    [
      'its credentials have lapsed',
      1_000,
      new EvenkeelError('unauthenticated', 'revoked'),
      'unauthenticated',
    ],
  ])('is not made if %s while it waited for the window', async (_, deadlineMs, lapse, code) => {
    c.node.onPropose = () => new Promise((resolve) => void c.clock.setTimeout(resolve, 100));
    for (let n = 0; n < PROPOSAL_WINDOW; n++) outcomeOf(c.call(proposes));
    const last = outcomeOf(c.call(proposes, { deadlineMs }));
    await c.clock.advance(50);
    c.lapse = lapse;
    await c.clock.advance(100);
    expect([last, c.node.proposed.length]).toMatchObject([{ error: { code } }, PROPOSAL_WINDOW]);
  });
});

describe('a call that reads the whole state', () => {
  it('takes turns with those of its principal, beside one of another, and gives way at its deadline', async () => {
    const inside: string[] = [];
    const large = (name: string) =>
      read(({ admitLarge }) => admitLarge().then(() => (inside.push(name), never())));
    const other = { client: { ...c.client, authorization: { ...c.client.authorization, quota: noQuota() } } };
    outcomeOf(c.call(large('ann 1'), { deadlineMs: 5 }));
    outcomeOf(c.call(large('ann 2')));
    outcomeOf(c.call(large('bob 1'), {}, other));
    await c.clock.advance(4);
    expect(inside).toEqual(['ann 1', 'bob 1']);
    await c.clock.advance(1);
    outcomeOf(c.call(large('bob 2'), {}, other));
    await c.clock.settle();
    expect(inside).toEqual(['ann 1', 'bob 1', 'ann 2']);
  });

  it('takes no place if it asks for one after its deadline', async () => {
    const large = read(({ admitLarge }) => admitLarge());
    c.node.onBarrier = () => new Promise((resolve) => void c.clock.setTimeout(resolve, 100));
    outcomeOf(c.call(large, { deadlineMs: 5 }));
    await c.clock.advance(100);
    const next = outcomeOf(c.call(large, { consistency: 'local' }));
    await c.clock.advance(0);
    expect(next).toHaveProperty('value');
  });

  it('is refused before it starts only if its batch has no byte left', async () => {
    const large = read(({ admitLarge }) => admitLarge());
    await c.call(large, {}, { maxBytes: () => 1 });
    await expect(c.call(large, {}, { maxBytes: () => 0 })).rejects.toMatchObject({ code: 'limit_exceeded' });
  });
});

describe('a hint of the Raft leader', () => {
  const hint = read((context) => leaderHint(context, 'cluster.time'));

  it('may take half a second, or the rest of the deadline, and is not asked for without a leader', async () => {
    c.node.askLeader = (async (...[, , timeoutMs]: unknown[]) => timeoutMs) as never;
    expect(await c.call(hint)).toMatchObject({ value: 500 });
    expect(await c.call(hint, { deadlineMs: 100 })).toMatchObject({ value: 90 });
    c.node.leaderId = null;
    expect(await c.call(hint)).toMatchObject({ value: null });
  });

  it('is left out if the leader does not answer, but an internal error is not hidden', async () => {
    expect(await c.call(hint)).toMatchObject({ value: null });
    c.node.serve('cluster.time', () => Promise.reject(new TypeError('a bug')));
    await expect(c.call(hint)).rejects.toMatchObject({ code: 'internal' });
  });
});
