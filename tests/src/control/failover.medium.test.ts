import { describe, expect, it } from 'vitest';
import { LAYOUT_PATIENCE_MS } from '../../../src/control/passes/interim-passes.ts';
import { DEFAULT_BROKER_TIMINGS, InlinePlanner, type PlannerHost } from '../../../src/control/index.ts';
import { Conditions } from '../../../src/views/index.ts';
import { shardChecks } from '../../../src/health/shards.ts';
import { BrokerWorld } from '../../support/worlds/broker-world.ts';
import { RawBroker } from '../../support/clients/raw-broker.ts';
import { resource } from '../../support/rows.ts';

const SHARDS = 24;
const HALF_A_HEARTBEAT_MS = DEFAULT_BROKER_TIMINGS.heartbeatMs / 2;
const MESSAGES_MS = 50;
const BOUND_MS = LAYOUT_PATIENCE_MS + DEFAULT_BROKER_TIMINGS.heartbeatMs;

/** Four brokers that serve, and a planner that the test can spoil. A slow plan is as old as its delay. */
async function started() {
  const w = new BrokerWorld({});
  const { view } = w.quorum.machine;
  const fault = { kind: 'none', when: (): boolean => true, end: (): void => {} };
  class Spoiled extends InlinePlanner {
    override plan: PlannerHost['plan'] = async (input) => {
      const kind = fault.when() ? fault.kind : 'none';
      if (kind === 'throws') throw new Error('the flow has a negative cycle\n    at solve');
      const open = await super.plan(input);
      if (kind === 'is slow') await new Promise<void>((resolve) => (fault.end = resolve));
      return open;
    };
  }
  const { node, control, process } = await w.node('n1', new Spoiled(view));
  await w.node('n2', new Spoiled(view));
  w.quorum.elect('n1');
  const [victim] = ['b1', 'b2', 'b3', 'b4'].map((id) => w.broker(id));
  await w.write({ type: 'createResource', resource: resource('orders', SHARDS, { replicationFactor: 3 }) });
  const rows = () => view.assignments.list();
  const allServe = () => rows().filter(({ state }) => state === 'active').length === SHARDS;
  await w.until('all shards are served', allServe);
  await w.advance(20_000);
  const isDown = () => view.brokers.get('b1')?.lifecycle === 'down';
  return {
    ...{ w, view, victim, fault, control, node, rows, allServe, isDown },
    led: (id: string) => rows().filter(({ leader }) => leader === id).length,
    hasty: () => rows().filter(({ decision }) => decision?.rule === 'without_layout').length,
    kill: async () => {
      victim?.process.kill();
      await w.until('b1 is down', isDown);
    },
    /** Its followers still hear b1, so it is declared down only when its lease is over. */
    cutOff: async () => {
      for (const id of ['n1', 'n2']) w.network.setCut('b1', id, true);
      await w.until('b1 is down', isDown);
    },
    health: async () => {
      const concerns = await w.outcome(node.askLeader('cluster.concerns', {}));
      const checks = await w.outcome(shardChecks(Conditions.byRows(view), process.clock, concerns));
      return checks.find(({ name }) => name === 'placement');
    },
  };
}

describe.each(['throws', 'is slow'])('while the planner %s', (kind) => {
  it.each(['before', 'after'])(
    'from %s a loss, shards get leaders in time, and end level later',
    async (from) => {
      const { w, view, fault, kill, led, hasty, allServe, isDown, control } = await started();
      Object.assign(fault, { kind }, from === 'after' && { when: isDown });
      await kill();
      await w.advance(LAYOUT_PATIENCE_MS - 1);
      expect(led('b1')).toBe(6);
      await w.until(
        'b1 leads nothing',
        () => led('b1') === 0 && allServe(),
        HALF_A_HEARTBEAT_MS + MESSAGES_MS,
      );
      expect(hasty()).toBe(6);
      expect(Math.max(...['b2', 'b3', 'b4'].map(led))).toBeLessThanOrEqual(9);
      fault.kind = 'none';
      fault.end();
      await w.advance(30_000);
      expect(view.layout?.because.map(({ event }) => event)).toContain('leader_needed');
      expect(['b2', 'b3', 'b4'].map(led)).toEqual([8, 8, 8]);
      expect([...control.stats.refused]).toEqual([]);
    },
  );

  it('a new Raft leader finds the shards that lost their leader before its term', async () => {
    const { w, fault, cutOff, led } = await started();
    fault.kind = kind;
    await cutOff();
    w.quorum.elect('n2');
    await w.until('b1 leads nothing', () => led('b1') === 0, BOUND_MS);
  });

  it('a new Raft leader waits for the lease of a broker that its predecessor gave up early', async () => {
    const { w, fault, kill, led } = await started();
    fault.kind = kind;
    await kill();
    w.quorum.elect('n2');
    await w.advance(4_000);
    expect(led('b1')).toBe(6);
    await w.until('b1 leads nothing', () => led('b1') === 0, 2_500 + BOUND_MS);
  });

  it('a new Raft leader starts the wait again', async () => {
    const { w, fault, cutOff, led } = await started();
    fault.kind = kind;
    await cutOff();
    await w.advance(LAYOUT_PATIENCE_MS - 1);
    w.quorum.elect('n2');
    await w.advance(LAYOUT_PATIENCE_MS - 1);
    expect(led('b1')).toBe(6);
    await w.until('b1 leads nothing', () => led('b1') === 0, BOUND_MS - LAYOUT_PATIENCE_MS);
  });

  it('a leader that restarts every second and never confirms loses its shards', async () => {
    const { w, view, victim, fault, led } = await started();
    const { storeId, starts } = view.brokers.get('b1')!;
    fault.kind = kind;
    victim?.process.kill();
    await w.advance(100);
    for (let n = 1; (n - 1) * 1_000 <= view.policy.fenceTimeoutMs + BOUND_MS; n++) {
      const raw = await RawBroker.open(w, 'n1');
      await raw.register('b1', { storeId, starts: (starts ?? 0) + n });
      raw.terminate();
      await w.advance(1_000);
    }
    expect(led('b1')).toBe(0);
  });

  it('a fenced shard is cut over', async () => {
    const { w, fault, rows, led, allServe } = await started();
    const isFenced = () => rows().some(({ state }) => state === 'draining');
    Object.assign(fault, { kind, when: isFenced });
    w.broker('b5');
    await w.until('a leader is fenced', isFenced);
    await w.until('b5 serves the shard', () => led('b5') === 1 && allServe(), BOUND_MS);
  });

  it('health says so, until a pass succeeds', async () => {
    const { w, fault, kill, health } = await started();
    fault.kind = kind;
    await kill();
    expect(await health()).toMatchObject({ ok: kind === 'is slow' });
    await w.advance(10_000);
    expect((await health())?.detail.includes('a layout has been computed for')).toBe(kind === 'is slow');
    await w.advance(50_000);
    const says =
      kind === 'throws' ? /have failed for .* \(the flow has a negative cycle\)/ : /has not answered for/;
    expect(await health()).toMatchObject({ ok: false, detail: expect.stringMatching(says) as string });
    fault.kind = 'none';
    fault.end();
    await w.advance(2_000);
    expect(await health()).toMatchObject({ ok: true });
  });
});

it('a layout that comes in time chooses every new leader', async () => {
  const { w, kill, led, hasty } = await started();
  await kill();
  await w.until('b1 leads nothing', () => led('b1') === 0, 100);
  await w.advance(2 * BOUND_MS);
  expect(hasty()).toBe(0);
});
