import { describe, expect, it } from 'vitest';
import type { Connection, Net } from '../../../src/platform/net/net.ts';
import { BROKER_PATH, brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../src/protocol/messages.ts';
import { SimProcess, SimWorld } from '../../../sim/index.ts';
import { brokerNet, quietLine } from '../../../sim/world/broker-net.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);

/** Connects a broker to a node that the test plays. */
async function dialled() {
  const world = new SimWorld(1);
  const process = new SimProcess(world, 'b1', { life: 1, driftPart: 0, wallOffsetMs: 0 });
  const sent: string[] = [];
  let terminated = false;
  const node: Connection = {
    subprotocol: MSGPACK_SUBPROTOCOL,
    remoteAddress: 'n1:1',
    bufferedBytes: 0,
    send: (data) => sent.push((codec.decode(data) as { type: string }).type),
    close: () => {},
    terminate: () => (terminated = true),
    onMessage: () => {},
    onClose: () => {},
  };
  const net: Net = { connect: () => Promise.resolve(node), listen: () => Promise.reject(new Error()) };
  const line = quietLine();
  const options = { path: BROKER_PATH, maxPayloadBytes: 1_000, timeoutMs: 1_000 };
  const connection = await brokerNet(net, process, line, () => {}).connect('n1:1', options);
  const heard: string[] = [];
  connection.onMessage = (data) => {
    const { type, done } = codec.decode(data) as { type: string; done?: boolean };
    heard.push(done === undefined ? type : `${type}, done: ${done}`);
  };
  return {
    world,
    line,
    sent,
    heard,
    ask: (type: string, fields: object = {}) => connection.send(codec.encode({ id: 1, type, ...fields })),
    answer: (type: string, fields: object = {}) => node.onMessage(codec.encode({ id: 1, type, ...fields })),
    isTerminated: () => terminated,
  };
}

describe('brokerNet', () => {
  it('never sends what is swallowed', async () => {
    const { line, sent, ask } = await dialled();
    line.swallowed = new Set(['report', 'confirm']);
    for (const type of ['heartbeat', 'report', 'confirm', 'register']) ask(type);
    expect(sent).toEqual(['heartbeat', 'register']);
  });

  it('tells of the next report of a change whom it names, and loses it with the connection', async () => {
    const { line, sent, ask, isTerminated } = await dialled();
    const told: string[][] = [];
    line.onReport = (named) => {
      told.push([...named]);
      return 'lost';
    };
    ask('report', { shards: [{ shard: 's' }] });
    ask('report', { shards: [{ shard: 's', inSync: ['b1', 'b2'] }, { shard: 't' }] });
    expect(told).toEqual([['b1', 'b2']]);
    expect(sent).toEqual(['report']);
    expect(isTerminated()).toBe(true);
  });

  it('loses the answer to a report and all that comes after it, until the connection breaks', async () => {
    const { world, line, sent, heard, ask, answer, isTerminated } = await dialled();
    Object.assign(line, { answersToLose: 1, deafMs: 300 });
    answer('register.ok');
    ask('report');
    answer('report.ok');
    answer('watch.changes');
    expect(sent).toEqual(['report']);
    expect(heard).toEqual(['register.ok']);
    await world.run({ untilMs: 299 });
    expect(isTerminated()).toBe(false);
    await world.run({ untilMs: 301 });
    expect(isTerminated()).toBe(true);
    expect(line.answersToLose).toBe(0);
  });

  it('breaks the connection before the end of a snapshot of its shards', async () => {
    const { line, heard, answer, isTerminated } = await dialled();
    let broke = false;
    line.onHalfSnapshot = () => (broke = true);
    answer('watch.ok');
    expect(broke).toBe(false);
    answer('watch.snapshot', { done: true });
    answer('watch.changes');
    expect(heard).toEqual(['watch.ok', 'watch.snapshot, done: false']);
    expect([broke, isTerminated(), line.onHalfSnapshot]).toEqual([true, true, null]);
  });

  it('tells of the answers that come in', async () => {
    const { line, answer } = await dialled();
    const told: string[] = [];
    answer('register.ok');
    line.onAnswer = (type) => told.push(type);
    answer('heartbeat.ok');
    expect(told).toEqual(['heartbeat.ok']);
  });
});
