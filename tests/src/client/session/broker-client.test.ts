import { expect, it } from 'vitest';
import { JSON_SUBPROTOCOL } from '../../../../src/protocol/messages.ts';
import { BrokerClient } from '../../../../src/client/index.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import type { Connection, Net } from '../../../../src/platform/net/net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

interface Request {
  readonly id: number;
  readonly type: string;
  readonly fromRevision?: number;
}

/** A client connected to one node, which registers the broker. The test responds to the heartbeats. */
function connected(marginMs = 500) {
  const clock = new VirtualClock();
  const beats: Request[] = [];
  const asked: Request[] = [];
  const row = { incarnation: 1, lifecycle: 'live', revision: 1 };
  const answer = ({ id, type }: Request, fields: object): void =>
    connection.onMessage(JSON.stringify({ id, type: `${type}.ok`, ...fields }));
  const timings = { heartbeatMs: 1_000, leaseMs: 4_000, expiryMs: 6_000, marginMs };
  const connection: Connection = {
    ...{ subprotocol: JSON_SUBPROTOCOL, remoteAddress: 'n1:1', bufferedBytes: 0 },
    send: (frame) => {
      const request = JSON.parse(String(frame)) as Request;
      asked.push(request);
      if (request.type === 'heartbeat') beats.push(request);
      else clock.defer(() => answer(request, { ...row, ...timings }));
    },
    close: () => {},
    terminate: () => {},
    onMessage: () => {},
    onClose: () => {},
  };
  const network = { isUp: true };
  const net: Net = {
    connect: async () => {
      if (network.isUp) return connection;
      throw new EvenkeelError('unreachable', 'the network is down');
    },
    listen: () => Promise.reject(new Error('no')),
  };
  const client = new BrokerClient({
    ...{ net, clock, random: { nextUint32: () => 0 }, endpoints: ['n1:1'], clusterId: 'test' },
    ...{ registration: { id: 'b1', addresses: {} }, handlers: {} },
  });
  const answerBeat = (): void => {
    const beat = beats.shift();
    if (beat === undefined) throw new Error('no heartbeat waits for a response');
    answer(beat, { lifecycle: 'live', leaseMs: timings.leaseMs, term: 1 });
  };
  const push = (fields: object): void => connection.onMessage(JSON.stringify(fields));
  const lose = (): void => connection.onClose(1006, '');
  return { clock, client, row, network, asked, answerBeat, push, lose };
}

it('a client drops an incomplete snapshot when its connection is lost', async () => {
  const { clock, client, asked, push, lose } = connected();
  const part = (shard: string, done: boolean) =>
    push({
      ...{ type: 'watch.snapshot', watchId: 1, revision: 5, brokers: [], done },
      assignments: [{ shard, leader: 'b1', replicas: ['b1'], inSync: ['b1'], move: null }],
    });
  client.start();
  await clock.settle();
  part('stream:orders/0', false);
  lose();
  await clock.advance(1_000);
  expect(client.isReady).toBe(true);
  part('stream:orders/1', true);
  expect([...client.view.assignments.keys()]).toEqual(['stream:orders/1']);
  lose();
  await clock.advance(1_000);
  // The watch resumes only from a complete snapshot, at its exact revision.
  const watches = asked.filter(({ type }) => type === 'watch');
  expect(watches.map(({ fromRevision }) => fromRevision)).toEqual([undefined, undefined, 5]);
  client.stop();
});

it('a broker whose heartbeats are all accepted keeps its connection and its lease', async () => {
  const { clock, client, asked, answerBeat } = connected();
  client.start();
  await clock.settle();
  for (let beats = 0; beats < 20; beats++) {
    answerBeat();
    await clock.advance(1_000);
    expect(client.hasLease()).toBe(true);
  }
  expect(asked.filter(({ type }) => type === 'register')).toHaveLength(1);
  client.stop();
});

it('a broker that was connected dials at once after a break, even after many breaks', async () => {
  const { clock, client, lose } = connected();
  client.start();
  await clock.settle();
  for (let breaks = 0; breaks < 8; breaks++) {
    lose();
    expect(client.isReady).toBe(false);
    await clock.advance(50);
    expect(client.isReady).toBe(true);
  }
  client.stop();
});

it('a broker that was cut off for longer than its lease keeps the connection that ends this', async () => {
  const { clock, client, network, asked, answerBeat, lose } = connected();
  client.start();
  await clock.settle();
  answerBeat();
  await clock.settle();
  network.isUp = false;
  lose();
  await clock.advance(20_000);
  network.isUp = true;
  await clock.advance(3_000);
  expect(client.isReady).toBe(true);
  expect(asked.filter(({ type }) => type === 'register')).toHaveLength(2);
  client.stop();
});

it('a broker changes to another node if its node has reached no leader for a whole lease', async () => {
  const { clock, client, asked, push } = connected();
  const registrations = () => asked.filter(({ type }) => type === 'register').length;
  client.start();
  await clock.settle();
  for (let seconds = 0; seconds < 4; seconds++) {
    push({ type: 'watch.progress', watchId: 1, revision: 1 });
    await clock.advance(1_000);
  }
  expect(registrations()).toBe(1);
  push({ type: 'watch.progress', watchId: 1, revision: 1 });
  await clock.advance(1_500);
  expect(registrations()).toBe(2);
  client.stop();
});

it('a broker whose store has a new id loses the lease of the old one', async () => {
  const { clock, client, answerBeat } = connected();
  client.start();
  await clock.settle();
  answerBeat();
  await clock.settle();
  expect(client.hasLease()).toBe(true);
  client.registerAgain();
  expect(client.hasLease()).toBe(false);
  client.stop();
});

it('a broker that has left has no lease, even if time remains on it', async () => {
  const { clock, client, row, answerBeat } = connected();
  client.start();
  await clock.settle();
  answerBeat();
  await clock.settle();
  expect(client.hasLease()).toBe(true);
  row.lifecycle = 'left';
  const leaving = client.leave(true);
  await clock.settle();
  expect(await leaving).toBe('left');
  expect(client.hasLease()).toBe(false);
  client.stop();
});

it('a closing broker has no lease when it says so, whatever response arrives then', async () => {
  const { clock, client, asked, answerBeat } = connected();
  client.start();
  await clock.settle();
  const closed = client.close({ timeoutMs: 0 });
  await clock.settle();
  answerBeat();
  await clock.settle();
  expect(asked.at(-1)).toMatchObject({ type: 'shutdown', step: 'stopped' });
  expect([client.isReady, client.hasLease()]).toEqual([true, false]);
  await clock.advance(100);
  expect(await closed).toEqual({ stillLed: [], leaseEnded: true });
});

it('a late response gives a lease only until leaseMs after its heartbeat was sent', async () => {
  const { clock, client, answerBeat } = connected();
  client.start();
  await clock.settle();
  await clock.advance(1_900);
  answerBeat();
  await clock.settle();
  expect(client.hasLease()).toBe(true);
  await clock.advance(2_099);
  expect(client.hasLease()).toBe(true);
  await clock.advance(1);
  expect(client.hasLease()).toBe(false);
  client.stop();
});

it.each([100, 900])(
  'a lease survives a sleep of the machine up to the margin from the registration: %d ms',
  async (marginMs) => {
    const { clock, client, answerBeat } = connected(marginMs);
    const wallNow = clock.wallNow.bind(clock);
    let sleptMs = 0;
    clock.wallNow = () => wallNow() + sleptMs;
    client.start();
    await clock.settle();
    answerBeat();
    await clock.settle();
    sleptMs = marginMs;
    expect(client.hasLease()).toBe(true);
    sleptMs = marginMs + 1;
    expect(client.hasLease()).toBe(false);
    client.stop();
  },
);
