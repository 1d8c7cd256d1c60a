import { beforeEach, describe, expect, it } from 'vitest';
import { disconnected, recordContact } from '../../../../src/control/leases/contact.ts';
import type { SessionParams } from '../../../../src/node/index.ts';
import { HandLeader, TERM } from '../hand-leader.ts';

const ALL = ['b1', 'b2', 'b3'];
let l: HandLeader;
let connections: Map<string, number>;

function sessionOf(broker: string): SessionParams {
  const session = { term: TERM, n: connections.get(broker) ?? 1, confirmsReads: true };
  return { broker, incarnation: 1, session };
}

function beat(broker: string, lostLeaders: string[] = []): void {
  recordContact(l.term, l.state.view, sessionOf(broker));
  l.term.outages.witnesses.note({ ...sessionOf(broker), lostLeaders });
}

async function beatFor(seconds: number, brokers: string[], lostLeaders: string[] = []): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    await l.advance(1_000);
    for (const broker of brokers) beat(broker, lostLeaders);
  }
  await l.advance();
}

function close(broker: string): void {
  disconnected(l.term, l.state.view, sessionOf(broker));
}

function reconnect(broker: string): void {
  connections.set(broker, sessionOf(broker).session.n + 1);
  recordContact(l.term, l.state.view, sessionOf(broker));
}

function keepTicking(): void {
  const { liveness } = l.term.leases;
  liveness.tick();
  l.clock.setTimeout(keepTicking, liveness.tickMs);
}

const downs = (): string[] => l.commands('setLifecycle').map(({ broker }) => broker);

beforeEach(async () => {
  l = new HandLeader();
  connections = new Map();
  l.state.shards(1, ALL);
  l.onPropose = (command) => {
    if (command.type === 'setLifecycle') l.state.broker(command.broker, { lifecycle: 'down' });
  };
  keepTicking();
  await beatFor(4, ALL);
});

describe('a leader that the nodes and its followers have lost', () => {
  it('is declared down 250 ms after its connection has closed', async () => {
    close('b1');
    for (const id of ['b2', 'b3']) beat(id, ['b1']);
    await l.advance(249);
    expect(downs()).toEqual([]);
    await l.advance(1);
    expect(downs()).toEqual(['b1']);
  });

  it('is declared down as soon if one follower has had to change its node', async () => {
    ['b1', 'b2'].forEach(close);
    reconnect('b2');
    for (const id of ['b2', 'b3']) beat(id, ['b1']);
    await l.advance(250);
    expect(downs()).toEqual(['b1']);
  });

  it('is not damped for its first down, because the default of dampAfterDowns is stored before', async () => {
    close('b1');
    for (const id of ['b2', 'b3']) beat(id, ['b1']);
    await l.advance(250);
    expect(l.commands()).toMatchObject([
      { type: 'setPolicy', patch: { dampAfterDowns: 1 } },
      { type: 'setLifecycle' },
    ]);
  });
});

describe('a fault that all brokers share', () => {
  it('costs no broker if the first to return from a reset has lost the others', async () => {
    ALL.forEach(close);
    await l.advance(400);
    reconnect('b2');
    await beatFor(2, ['b2'], ['b1']);
    expect(downs()).toEqual([]);
  });

  it('costs no broker if the first to return from a silence has lost the others', async () => {
    await l.advance(2_000);
    await beatFor(3, ['b2'], ['b1']);
    expect(downs()).toEqual([]);
  });

  it.each([
    ['is still away', () => {}],
    ['has just returned', () => reconnect('b2')],
  ])('costs no broker if a follower lost its leader just before the nodes, and %s', async (_, then) => {
    ['b1', 'b3'].forEach(close);
    beat('b2', ['b1']);
    await l.advance(20);
    close('b2');
    then();
    await l.advance(500);
    expect(downs()).toEqual([]);
  });

  it('still costs a broker that stays away, once its follower has been heard for long enough', async () => {
    ALL.forEach(close);
    reconnect('b2');
    await beatFor(3, ['b2'], ['b1']);
    expect(downs()).toEqual(['b1']);
  });
});
