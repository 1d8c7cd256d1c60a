import { describe, expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { CLOSE } from '../../../../src/platform/net/close-codes.ts';
import { surfaceRig } from './surface-rig.ts';

const SELF = { broker: 'b1', incarnation: 1, session: 77 };
const failed = (code: string) => ({ type: 'error', error: { code } });

async function registered() {
  const rig = surfaceRig();
  const connection = rig.connect();
  return { ...rig, ...connection, answer: await connection.register() };
}

describe('the session of a broker', () => {
  it('signs each request with its own identity, and does not show its number to the broker', async () => {
    const { asked, answer, ask } = await registered();
    const types = ['heartbeat', 'report', 'confirm', 'leave', 'shutdown'];
    for (const type of types) await ask(type, { broker: 'b2', session: 1, step: 'stopping' });
    expect(asked.slice(1)).toMatchObject(types.map((name) => ({ name, ...SELF })));
    expect(answer).not.toHaveProperty('session');
  });

  it.each([
    [0, 'stale_incarnation'],
    [2, 'invalid_argument'],
  ])('at incarnation 1 refuses a request of incarnation %d with %s', async (incarnation, code) => {
    const { asked, ask } = await registered();
    expect([await ask('report', { incarnation }), asked.length]).toMatchObject([failed(code), 1]);
  });

  it('takes one registration at a time, and another after that has failed', async () => {
    const { leader, clock, connect } = surfaceRig();
    const { register } = connect();
    leader.block();
    await register();
    expect(await register()).toMatchObject(failed('protocol_error'));
    leader.failure = new EvenkeelError('no_leader', 'none');
    leader.release();
    await clock.settle();
    leader.failure = null;
    expect(await register()).toMatchObject({ type: 'register.ok' });
  });

  it('ends if its broker registered elsewhere while its own registration was under way', async () => {
    const { node, leader, clock, connect } = surfaceRig();
    const { socket, register } = connect();
    leader.block();
    await register();
    node.harness.register('b1');
    leader.release();
    await clock.settle();
    expect(socket.closedWith).toBe(CLOSE.replaced);
  });

  it.each(['before', 'after'])(
    'tells the leader once if it closes %s its registration is answered',
    async (when) => {
      const { leader, clock, asked, surface, connect } = surfaceRig();
      const { socket, register } = connect();
      if (when === 'before') leader.block();
      await register();
      socket.terminate();
      await clock.settle();
      leader.release();
      await clock.settle();
      expect([asked.slice(1), surface.connections]).toEqual([
        [{ name: 'disconnected', ...SELF, byBroker: true }],
        0,
      ]);
    },
  );

  it.each([
    ['heartbeat', 8, 'report'],
    ['report', 64, 'heartbeat'],
  ])(
    'lets %s wait %d at a time beside a %s, and as many again after they failed',
    async (type, limit, other) => {
      const { leader, clock, asked, ask } = await registered();
      leader.failure = new EvenkeelError('no_leader', 'none');
      for (let times = 0; times < 2; times++) {
        leader.block();
        asked.length = 0;
        await ask(other);
        const answers = await Promise.all(Array.from({ length: limit + 1 }, () => ask(type)));
        expect([answers.at(-1), asked.length]).toMatchObject([failed('overloaded'), limit + 1]);
        leader.release();
        await clock.settle();
      }
    },
  );

  it('reports how each heartbeat ends, for the metrics', async () => {
    const { node, leader, ask } = await registered();
    const endings: string[] = [];
    node.activity.on('heartbeat', (ending) => endings.push(ending));
    await ask('heartbeat');
    leader.failure = new EvenkeelError('no_leader', 'none');
    await ask('heartbeat');
    expect(endings).toEqual(['ok', 'no_leader']);
  });

  const TOKEN = `evk_${'0'.repeat(16)}_`;
  it.each([
    [new Error('broken'), { code: 'internal', message: 'broken', retriable: false }],
    [
      new EvenkeelError('no_leader', `not ${TOKEN}secret`, { term: 3 }),
      { code: 'no_leader', message: `not ${TOKEN}[redacted]`, retriable: true, data: { term: 3 } },
    ],
  ])('passes on %s without secrets, and stays open', async (failure, error) => {
    const { leader, socket, ask } = await registered();
    leader.failure = failure;
    expect([(await ask('report'))?.['error'], socket.closedWith]).toEqual([error, null]);
  });
});

describe('the watches of a session', () => {
  it('are answered before their first push, and send nothing after unwatch', async () => {
    const { node, clock, usage, connect } = surfaceRig();
    const { socket, ask } = connect();
    await ask('watch');
    await ask('unwatch', { watchId: 1 });
    node.harness.register('b1');
    expect(socket.sent.map(({ type }) => type)).toEqual(['watch.ok', 'watch.snapshot', 'unwatch.ok']);
    expect([usage.watches, clock.timers]).toEqual([0, 0]);
  });

  it('count while they wait for a revision, and no longer once they are refused', async () => {
    const { clock, usage, barrier, connect } = surfaceRig();
    barrier.block();
    const { ask } = connect();
    await Promise.all(Array.from({ length: 16 }, () => ask('watch', { fromRevision: 9 })));
    expect([await ask('watch'), usage.watches]).toMatchObject([failed('limit_exceeded'), 16]);
    barrier.release();
    await clock.settle();
    expect(usage.watches).toBe(0);
  });

  it('leave nothing behind when the connection closes, even if one still waits for its revision', async () => {
    const { node, clock, usage, connect } = surfaceRig();
    const { socket, ask } = connect();
    await ask('watch');
    await ask('watch', { fromRevision: 1 });
    socket.terminate();
    await clock.settle();
    node.harness.register('b1');
    await clock.settle();
    expect([usage.watches, node.activity.watches.size, clock.timers]).toEqual([0, 0, 0]);
  });

  it('close the connection with 1013 if it reads nothing for 30 s', async () => {
    const { clock, connect } = surfaceRig();
    const { socket, ask } = connect();
    socket.bufferedBytes = 1024 * 1024;
    await ask('watch');
    clock.jump(30_000);
    await clock.advance(0);
    expect(socket.closedWith).toBe(CLOSE.tryLater);
  });
});
