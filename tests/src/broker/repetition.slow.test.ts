import { expect, it } from 'vitest';
import { BrokerWorld, type WorldBroker } from '../../support/worlds/broker-world.ts';
import { replicated } from '../../support/rows.ts';

const TIMES = 5;
const NODES = ['n1', 'n2', 'n3'];
const BROKERS = ['b1', 'b2', 'b3'];
const SHARDS = 6;
const IDLE_MS = 20_000;

/** Three nodes with a planner, and three brokers that lead two shards each. */
class Cluster {
  readonly w = new BrokerWorld({ plans: true });
  readonly brokers = new Map<string, WorldBroker>();

  async start(): Promise<void> {
    for (const id of NODES) await this.w.node(id);
    this.w.quorum.elect('n1');
    // Damping makes each further down cost more, on purpose.
    await this.w.write({ type: 'setPolicy', expectedRevision: null, patch: { dampForMs: 0 } });
    for (const id of BROKERS) this.brokers.set(id, this.w.broker(id));
    await this.w.write({ type: 'createResource', resource: replicated('orders', SHARDS) });
    await this.balanced();
  }

  get state() {
    return this.w.quorum.machine.view;
  }

  /** Waits until every broker leads its share, every copy is in sync, and nothing moves. */
  async balanced(): Promise<void> {
    const isAtRest = (): boolean => {
      const rows = this.state.assignments.list();
      const led = BROKERS.map((id) => rows.filter(({ leader }) => leader === id).length);
      const isServed = rows.every(({ state, move, inSync, leader, shard }) => {
        const serves = this.brokers.get(leader)?.broker.serving.includes(shard) === true;
        return serves && state === 'active' && move === null && inSync.length === 2;
      });
      return rows.length === SHARDS && isServed && led.every((count) => count === SHARDS / BROKERS.length);
    };
    await this.w.until('the cluster is balanced', isAtRest, 600_000);
  }
}

/** What a cluster goes through again and again in its life. */
const EVENTS: Readonly<Record<string, (c: Cluster) => Promise<void>>> = {
  'a broker that is silent until it is declared down': async ({ w, state, brokers }) => {
    brokers.get('b1')?.process.stall();
    await w.until('it is down', () => state.brokers.get('b1')?.lifecycle === 'down');
    brokers.get('b1')?.process.resume(true);
  },
  'a broker that is cut off for less time': async ({ w }) => {
    for (const node of NODES) {
      w.network.setCut(node, 'b1', true);
      w.network.breakConnections(node, 'b1');
    }
    await w.advance(5_000);
    for (const node of NODES) w.network.setCut(node, 'b1', false);
  },
  'a broker that is drained for a while': async ({ w, state }) => {
    await w.write({ type: 'setDrain', broker: 'b1', drain: true });
    await w.until('it is empty', () => !state.copies.has('b1'), 600_000);
    await w.write({ type: 'setDrain', broker: 'b1', drain: false });
  },
  'a change of the leading node': async ({ w }) => {
    const next = NODES.find((id) => id !== w.quorum.leader?.nodeId) ?? null;
    w.quorum.elect(null);
    await w.advance(1_000);
    w.quorum.elect(next);
  },
  'a resource that is deleted again': async ({ w, state }) => {
    await w.write({ type: 'createResource', resource: replicated('brief', 3) });
    const isServed = (): boolean =>
      ['0', '1', '2'].every((n) => state.assignments.get(`stream:brief/${n}`)?.state === 'active');
    await w.until('it is served', isServed);
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'brief', expectedRevision: null });
  },
  'a broker that registers while the log stands still': async ({ w, state, brokers }) => {
    brokers.get('b1')?.process.stall();
    await w.until('it is down', () => state.brokers.get('b1')?.lifecycle === 'down');
    w.quorum.writesHeld = true;
    brokers.get('b1')?.process.resume(true);
    await w.advance(25_000);
    w.quorum.release();
  },
};

it.each(Object.entries(EVENTS))(
  '%s costs a cluster no more the fifth time than the first, and leaves nothing behind',
  async (_, happen) => {
    const c = new Cluster();
    await c.start();
    const { world, quorum, network } = c.w;
    const costs = [];
    for (let time = 0; time < TIMES; time++) {
      const before = { ms: world.nowMs, entries: quorum.log.length };
      await happen(c);
      await c.balanced();
      const cost = { ms: world.nowMs - before.ms, entries: quorum.log.length - before.entries };
      await c.w.advance(IDLE_MS);
      const idle = { steps: world.steps, entries: quorum.log.length };
      await c.w.advance(IDLE_MS);
      const after = { steps: world.steps - idle.steps, entries: quorum.log.length - idle.entries };
      costs.push({ ...cost, after: { ...after, sockets: network.sockets.size } });
    }
    const [first] = costs;
    if (first === undefined) throw new Error('nothing happened');
    for (const { ms, entries, after } of costs) {
      expect(ms).toBeLessThan(1.5 * first.ms + 500);
      expect(entries).toBeLessThanOrEqual(1.5 * first.entries);
      expect(after.steps).toBeLessThan(1.1 * first.after.steps);
      expect(after).toMatchObject({ entries: 0, sockets: first.after.sockets });
    }
  },
);
