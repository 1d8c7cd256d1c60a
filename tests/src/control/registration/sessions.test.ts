import { beforeEach, describe, expect, it } from 'vitest';
import { MSGPACK_SUBPROTOCOL } from '../../../../src/protocol/messages.ts';
import { BrokerClient, type BrokerClientOptions } from '../../../../src/client/index.ts';
import type { ControlNode } from '../../../../src/node/control-node.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import type { Route } from '../../../../src/platform/net/net.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { assign, createStream } from '../../../support/plans/placed.ts';
import { RawBroker } from '../../../support/clients/raw-broker.ts';
import { importOf } from '../../apply/harness.ts';
import { assignment, importedBroker, replicated } from '../../../support/rows.ts';

async function world(): Promise<BrokerWorld> {
  const w = new BrokerWorld({});
  for (const id of ['n1', 'n2', 'n3']) await w.node(id);
  w.quorum.elect('n1');
  return w;
}

function client(
  w: BrokerWorld,
  id: string,
  storeId: string,
  options: Partial<Pick<BrokerClientOptions, 'endpoints' | 'random'>> = {},
) {
  const events: string[] = [];
  const process = w.process(id);
  const made = new BrokerClient({
    ...w.clientOptions(process),
    ...options,
    registration: { id, addresses: {}, storeId },
    handlers: {
      onRegistered: (incarnation, resumed) =>
        events.push(`${resumed ? 'resumed' : 'registered'} ${incarnation}`),
      onRefused: (error) => events.push(`refused ${error.code}`),
      onReplaced: () => events.push('replaced'),
    },
  });
  made.start();
  return { client: made, process, events };
}

describe('brokers and their leader', () => {
  let w: BrokerWorld;
  beforeEach(async () => {
    w = await world();
  });
  const row = (id: string) => w.quorum.machine.view.brokers.get(id);

  it('a broker registers on any node, gets a lease and keeps it', async () => {
    const { client: b1 } = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.hasLease());
    expect(row('b1')).toMatchObject({ lifecycle: 'live', incarnation: 1, storeId: 's1' });
    let lapses = 0;
    for (let i = 0; i < 60; i++) {
      await w.advance(1_000);
      if (!b1.hasLease()) lapses++;
    }
    expect(lapses).toBe(0);
    // Heartbeats never enter the log.
    expect(w.quorum.log.map(({ command }) => command.type)).toEqual(['registerBroker', 'setLongestLease']);
  });

  it('a broker keeps its lease however long entries wait to be applied', async () => {
    const { client: b1 } = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.hasLease());
    w.quorum.writesHeld = true;
    let lapses = 0;
    for (let i = 0; i < 300; i++) {
      await w.advance(100);
      if (!b1.hasLease()) lapses++;
    }
    expect(lapses).toBe(0);
    w.quorum.release();
    expect(row('b1')).toMatchObject({ lifecycle: 'live', incarnation: 1 });
  });

  it('a broker that is heard again while its `down` is refused keeps its incarnation', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    const leader = w.nodes.get('n1')?.node as { propose: ControlNode['propose'] };
    const propose = leader.propose.bind(leader);
    let refused = 0;
    leader.propose = (command, options) => {
      if (command.type !== 'setLifecycle') return propose(command, options);
      if (++refused === 1) b1.process.resume(true);
      return Promise.reject(
        new EvenkeelError('overloaded', '16384 proposals are already waiting; try again later'),
      );
    };
    b1.process.stall();
    await w.until('`down` is refused', () => refused > 0);
    await w.until('it has a lease again', () => b1.client.hasLease(), 3_000);
    expect(row('b1')).toMatchObject({ lifecycle: 'live', incarnation: 1 });
  });

  it('a silent broker loses its lease before it is declared down, and must then register again', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    b1.process.stall();
    await w.until('it is down', () => row('b1')?.lifecycle === 'down');
    const silentMs = w.quorum.clusterTimeMs() - (row('b1')?.downSinceMs ?? 0);
    expect(silentMs).toBeGreaterThanOrEqual(6_500);
    expect(silentMs).toBeLessThan(6_500 + 300);
    expect(b1.client.hasLease()).toBe(false);
    b1.process.resume(true);
    await w.until('it has registered again', () => b1.events.length === 2);
    expect(row('b1')).toMatchObject({ lifecycle: 'live', downSinceMs: null });
    expect(b1.events).toEqual(['registered 1', 'registered 2']);
  });

  it('a broker is declared down each time it falls silent', async () => {
    const b1 = client(w, 'b1', 's1');
    for (let incarnation = 1; incarnation < 4; incarnation++) {
      await w.until('it has a lease', () => b1.client.hasLease());
      expect(row('b1')).toMatchObject({ lifecycle: 'live', incarnation });
      b1.process.stall();
      await w.until('it is down', () => row('b1')?.lifecycle === 'down');
      b1.process.resume(true);
    }
  });

  it('after an import overwrites the cluster, its brokers register again and do not stop as replaced', async () => {
    const b1 = client(w, 'b1', 's1');
    const b2 = client(w, 'b2', 's2');
    await w.until('both have leases', () => b1.client.hasLease() && b2.client.hasLease());
    // The file does not have b2, and its incarnations start at 0.
    const stream = { ...replicated('s'), replicationFactor: 1 };
    const rows = {
      brokers: [importedBroker('b1')],
      resources: [stream],
      assignments: [assignment('stream:s/0', ['b1'])],
    };
    for (const command of importOf(rows, { overwrite: true })) await w.write(command);
    await w.until('both have registered again', () => [b1, b2].every(({ events }) => events.length > 1));
    // The imported row of b1 counted as incarnation 2. There was no row of b2.
    expect(b1.events).toEqual(['registered 1', 'registered 3']);
    expect(b2.events).toEqual(['registered 1', 'registered 2']);
    await w.advance(20_000);
    expect(b1.client.hasLease() && b2.client.hasLease()).toBe(true);
    expect(row('b1')).toMatchObject({ imported: false, storeId: 's1' });
    expect(b1.client.view.assignments.get('stream:s/0')).toMatchObject({ leader: 'b1', state: 'assigning' });
  });

  it('a new leader counts every silence from its election, and a resumed session writes no entry', async () => {
    const b1 = client(w, 'b1', 's1');
    const b2 = client(w, 'b2', 's2');
    await w.until('both have leases', () => b1.client.hasLease() && b2.client.hasLease());
    b2.process.stall();
    await w.advance(5_000);
    w.quorum.elect('n2');
    const electedMs = w.world.nowMs;
    await w.until('b2 is down', () => row('b2')?.lifecycle === 'down');
    expect(w.world.nowMs - electedMs).toBeGreaterThanOrEqual(6_500 - 1);
    expect(row('b1')?.lifecycle).toBe('live');
    expect(b1.client.hasLease()).toBe(true);
    expect(w.quorum.log.filter(({ command }) => command.type === 'registerBroker')).toHaveLength(2);
  });

  it('a broker stays live while the leader itself is stalled', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    const n1 = w.nodes.get('n1')?.process;
    n1?.stall();
    await w.advance(20_000);
    n1?.resume(true);
    await w.advance(3_000);
    expect(row('b1')?.lifecycle).toBe('live');
    await w.until('it has a lease again', () => b1.client.hasLease());
    expect(row('b1')?.incarnation).toBe(1);
  });

  it('a broker gets no lease while the leader has no quorum', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    w.quorum.held = true;
    await w.advance(5_100);
    expect(b1.client.hasLease()).toBe(false);
    w.quorum.release();
    await w.until('it has a lease again', () => b1.client.hasLease());
  });

  it('heartbeats share quorum rounds', async () => {
    const clients = Array.from({ length: 40 }, (_, i) => client(w, `b${i}`, `s${i}`));
    await w.until('all have leases', () => clients.every(({ client: c }) => c.hasLease()));
    w.quorum.held = true;
    await w.advance(1_500);
    const before = w.quorum.rounds;
    w.quorum.release();
    await w.advance(3);
    // One round was delayed. The heartbeats that arrived meanwhile share the next.
    expect(w.quorum.rounds - before).toBeLessThanOrEqual(3);
    expect(clients.every(({ client: c }) => c.hasLease())).toBe(true);
  });

  it('a broker whose connection breaks resumes on another node without a log entry', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    const entries = w.quorum.log.length;
    for (const id of ['n1', 'n2', 'n3']) w.network.breakConnections('b1', id);
    await w.until('it has resumed', () => b1.events.includes('resumed 1'));
    expect(w.quorum.log).toHaveLength(entries);
    await w.advance(3_000);
    expect(b1.client.hasLease()).toBe(true);
  });

  it('a second process with the same store replaces the first as a new incarnation', async () => {
    const old = client(w, 'b1', 's1');
    await w.until('it has a lease', () => old.client.hasLease());
    const young = client(w, 'b1', 's1');
    await w.until('the new one has a lease', () => young.client.hasLease());
    expect(row('b1')?.incarnation).toBe(2);
    expect(old.events).toEqual(['registered 1', 'replaced']);
    expect(old.client.hasLease()).toBe(false);
    await w.advance(20_000);
    expect(old.events).toHaveLength(2);
    expect(young.client.hasLease()).toBe(true);
    expect(row('b1')).toMatchObject({ incarnation: 2, lifecycle: 'live' });
  });

  it('a broker that is displaced by its own late request to resume connects again', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    const late = await RawBroker.open(w, 'n2');
    expect(await late.register('b1', {}, 1)).toMatchObject({ type: 'register.ok', incarnation: 1 });
    await w.until('it has resumed', () => b1.events.includes('resumed 1'));
    await w.advance(10_000);
    expect(b1.events).toEqual(['registered 1', 'resumed 1']);
    expect(b1.client.hasLease()).toBe(true);
  });

  describe('a broker that got no answer to its first registration', () => {
    async function unanswered(): Promise<ReturnType<typeof client>> {
      const mute: Route = {
        subprotocols: [MSGPACK_SUBPROTOCOL],
        maxPayloadBytes: 1_000,
        onConnection: (connection) => {
          connection.onMessage = () => connection.close(1001, 'the node goes down');
        },
      };
      const listener = await w.network.netOf(w.process('n0')).listen('n0:1', { routes: { '/broker': mute } });
      const b1 = client(w, 'b1', 's1', { endpoints: ['n0:1', 'n1:1'], random: { nextUint32: () => 0 } });
      await w.until('it has a lease', () => b1.client.hasLease());
      await w.outcome(listener.close());
      return b1;
    }
    const registerElsewhere = async (): Promise<unknown> =>
      (await RawBroker.open(w, 'n2')).register('b1', { storeId: 's1' });

    it('registers again after the first newer incarnation, and stops after the second', async () => {
      const b1 = await unanswered();
      expect(await registerElsewhere()).toMatchObject({ incarnation: 2 });
      await w.until('it has registered again', () => b1.events.includes('registered 3'));
      await w.until('it has a lease again', () => b1.client.hasLease());
      expect(await registerElsewhere()).toMatchObject({ incarnation: 4 });
      await w.advance(10_000);
      expect(b1.events).toEqual(['registered 1', 'registered 3', 'replaced']);
    });

    it('stops if another store has taken its id', async () => {
      const b1 = await unanswered();
      b1.process.stall();
      await w.advance(8_000);
      const other = client(w, 'b1', 'other');
      await w.until('the other store is in', () => other.client.hasLease(), 10_000);
      b1.process.resume(true);
      await w.advance(10_000);
      expect(b1.events.at(-1)).toBe('replaced');
      expect(other.client.hasLease()).toBe(true);
      expect(other.events).toEqual(['registered 2']);
    });

    it('stops after a newer incarnation if a minute has passed', async () => {
      const b1 = await unanswered();
      await w.advance(60_000);
      expect(await registerElsewhere()).toMatchObject({ incarnation: 2 });
      await w.advance(10_000);
      expect(b1.events).toEqual(['registered 1', 'replaced']);
    });
  });

  it('another store cannot register under the id of a connected broker', async () => {
    const old = client(w, 'b1', 's1');
    await w.until('it has a lease', () => old.client.hasLease());
    const stranger = client(w, 'b1', 'other');
    await w.advance(10_000);
    expect(stranger.events).toContain('refused broker_connected');
    expect(old.client.hasLease()).toBe(true);
    expect(row('b1')).toMatchObject({ incarnation: 1, storeId: 's1' });
    old.client.stop();
    await w.until('the other store is in', () => row('b1')?.storeId === 'other', 10_000);
    expect(row('b1')?.incarnation).toBe(2);
  });

  it('a new leader takes every broker for connected', async () => {
    const old = client(w, 'b1', 's1');
    await w.until('it has a lease', () => old.client.hasLease());
    w.quorum.elect('n3');
    const stranger = client(w, 'b1', 'other');
    await w.advance(500);
    expect(stranger.events).toContain('refused broker_connected');
    expect(row('b1')?.storeId).toBe('s1');
  });

  it('a broker that no assignment names leaves at once', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    expect(await w.outcome(b1.client.leave(true))).toBe('left');
    expect(row('b1')).toMatchObject({ lifecycle: 'left' });
    expect(b1.client.hasLease()).toBe(false);
  });

  it('a broker that leaves with `drain` stays until no assignment names it', async () => {
    const b1 = client(w, 'b1', 's1');
    await w.until('it has a lease', () => b1.client.hasLease());
    await createStream(w, 'x', 1);
    await assign(w, 'stream:x/0', ['b1']);
    expect(await w.outcome(b1.client.leave(true))).toBe('draining');
    await w.advance(5_000);
    expect(row('b1')).toMatchObject({ lifecycle: 'draining', drain: true });
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'x', expectedRevision: null });
    await w.until('it has left', () => row('b1')?.lifecycle === 'left');
    b1.client.stop();
    const entries = w.quorum.log.length;
    await w.advance(5_000);
    expect(w.quorum.log, 'no more entries are written').toHaveLength(entries);
  });
});
