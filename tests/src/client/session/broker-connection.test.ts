import { describe, expect, it } from 'vitest';
import { BrokerConnection } from '../../../../src/client/session/broker-connection.ts';
import { outcomeOf, ScriptedConnection } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

function connected() {
  const [clock, socket] = [new VirtualClock({ thorough: true }), new ScriptedConnection()];
  const events: unknown[] = [];
  const connection = new BrokerConnection(socket, clock, {
    onPush: (push) => events.push(push),
    onClose: (code) => events.push(code),
  });
  const ask = () => outcomeOf(connection.request('heartbeat', { incarnation: 1 }, 500));
  return { clock, socket, events, connection, ask };
}

describe('the connection of a broker to a node', () => {
  it('matches answers to requests in any order, and leaves no timer', async () => {
    const { clock, socket, events, ask } = connected();
    const [first, second] = [ask(), ask()];
    socket.say({ id: 2, term: 20 });
    socket.say({ id: 1, term: 10 });
    await clock.settle();
    expect([first.now, second.now, events, clock.timers]).toMatchObject([{ term: 10 }, { term: 20 }, [], 0]);
  });

  it('gives up on one request at its time limit, ignores its late answer and goes on', async () => {
    const { clock, socket, events, ask } = connected();
    const late = ask();
    await clock.advance(499);
    const next = ask();
    expect(late.now).toBe('waiting');
    await clock.advance(1);
    for (const id of [1, 2]) socket.say({ id });
    await clock.settle();
    expect([late.now, next.now, events]).toMatchObject([{ code: 'outcome_unknown' }, { id: 2 }, []]);
  });

  it.each([
    [
      { code: 'no_leader', message: 'wait', data: { leader: 'n2' } },
      { code: 'no_leader', message: 'wait', data: { leader: 'n2' } },
    ],
    [{ code: 'of_a_later_version' }, { code: 'internal', message: 'of_a_later_version', data: {} }],
    [undefined, { code: 'internal' }],
  ])('reads the error %j as %j', async (error, read) => {
    const { clock, socket, ask } = connected();
    const request = ask();
    socket.say({ id: 1, type: 'error', error });
    await clock.settle();
    expect(request.now).toMatchObject(read);
  });

  type Rig = ReturnType<typeof connected>;
  it.each([
    ['the node closes it', 4003, ({ socket }: Rig) => socket.close(4003)],
    ['the broker closes it', 1000, ({ connection }: Rig) => connection.close(1000, '')],
    ['the broker drops it', 1006, ({ connection }: Rig) => connection.terminate()],
    ['a frame is malformed', 1006, ({ socket }: Rig) => socket.onMessage('{')],
    ['a frame is not a map', 1006, ({ socket }: Rig) => socket.onMessage('null')],
  ])('fails every request and takes no more pushes once %s', async (_, code, end) => {
    const rig = connected();
    const waiting = [rig.ask(), rig.ask()];
    end(rig);
    if (code !== 4003) rig.socket.say({ type: 'watch.resync' });
    await rig.clock.settle();
    const later = rig.ask();
    await rig.clock.settle();
    const codes = ['outcome_unknown', 'outcome_unknown', 'unreachable'];
    expect([...waiting, later]).toMatchObject(codes.map((each) => ({ now: { code: each } })));
    expect([rig.events, rig.clock.timers]).toEqual([[code], 0]);
  });

  it('passes pushes on, and counts them as a sign of life', async () => {
    const { clock, socket, events, connection } = connected();
    expect(connection.heardAtMs).toBe(clock.now());
    await clock.advance(300);
    socket.say({ type: 'watch.resync', watchId: 1 });
    expect([events, connection.heardAtMs]).toEqual([[{ type: 'watch.resync', watchId: 1 }], clock.now()]);
  });
});
