import { describe, expect, it } from 'vitest';
import {
  DEFAULT_BROKER_TIMINGS,
  InlinePlanner,
  type OpenPlan,
  type PlannerHost,
} from '../../../src/control/index.ts';
import { simulate, type Assignment } from '../../../placement/index.ts';
import { exportCluster } from '../../../src/cluster-file/index.ts';
import { parseEvents } from '../../../src/cluster-file/library.ts';
import { drained } from '../../support/drained.ts';
import { Conditions } from '../../../src/views/index.ts';
import { shardChecks } from '../../../src/health/shards.ts';
import { BrokerWorld } from '../../support/worlds/broker-world.ts';
import { RawBroker } from '../../support/clients/raw-broker.ts';
import { resource } from '../../support/rows.ts';

const SHARDS = 24;
const MESSAGES_MS = 50;
/** How long a fence waits for the passes, and a tick. */
const BOUND_MS = 2_000 + DEFAULT_BROKER_TIMINGS.heartbeatMs;

/** Four brokers that serve, and a planner that the test can spoil. A slow plan is as old as its delay. */
async function started(spoiled = '') {
  const w = new BrokerWorld({});
  const { view } = w.quorum.machine;
  const fault = { kind: 'none', when: (): boolean => true, end: (): void => {} };
  async function spoil(call: string, ask: () => Promise<OpenPlan>): Promise<OpenPlan> {
    const kind = fault.when() && call === spoiled ? fault.kind : 'none';
    if (kind === 'throws') throw new Error('the flow has a negative cycle\n    at solve');
    const open = await ask();
    if (kind === 'is slow') await new Promise<void>((resolve) => (fault.end = resolve));
    return open;
  }
  class Spoiled extends InlinePlanner {
    override call: PlannerHost['call'] = (name, input) => spoil(name, () => super.call(name, input));
  }
  const { node, control, process } = await w.node('n1', new Spoiled(view));
  await w.node('n2', new Spoiled(view));
  w.quorum.elect('n1');
  const brokers = new Map(['b1', 'b2', 'b3', 'b4'].map((id) => [id, w.broker(id)]));
  const victim = brokers.get('b1');
  await w.write({ type: 'createResource', resource: resource('orders', SHARDS, { replicationFactor: 3 }) });
  const rows = () => view.assignments.list();
  const allServe = () => rows().filter(({ state }) => state === 'active').length === SHARDS;
  await w.until('all shards are served', allServe);
  await w.advance(20_000);
  const isDown = () => view.brokers.get('b1')?.lifecycle === 'down';
  return {
    ...{ w, view, brokers, victim, fault, control, node, rows, allServe, isDown },
    led: (id: string) => rows().filter(({ leader }) => leader === id).length,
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

describe.each([
  ['plan', 'throws'],
  ['plan', 'is slow'],
  ['layOut', 'throws'],
  ['layOut', 'is slow'],
])('while `%s` of the planner %s', (call, kind) => {
  it.each(['before', 'after'])(
    'from %s a loss, shards get leaders in time, and end level later',
    async (from) => {
      const { w, view, fault, kill, led, allServe, isDown, control } = await started(call);
      Object.assign(fault, { kind }, from === 'after' && { when: isDown });
      await kill();
      await w.until('b1 leads nothing', () => led('b1') === 0 && allServe(), MESSAGES_MS);
      expect(Math.max(...['b2', 'b3', 'b4'].map(led))).toBeLessThanOrEqual(9);
      fault.kind = 'none';
      fault.end();
      await w.advance(30_000);
      expect(view.events).toEqual([]);
      expect(['b2', 'b3', 'b4'].map(led)).toEqual([8, 8, 8]);
      expect([...control.stats.refused]).toEqual([]);
    },
  );

  it('a new Raft leader finds the shards that lost their leader before its term', async () => {
    const { w, fault, cutOff, led } = await started(call);
    fault.kind = kind;
    await cutOff();
    w.quorum.elect('n2');
    await w.until('b1 leads nothing', () => led('b1') === 0, BOUND_MS);
  });

  it('a new Raft leader waits for the lease of a broker that its predecessor gave up early', async () => {
    const { w, fault, kill, led } = await started(call);
    fault.kind = kind;
    await kill();
    w.quorum.elect('n2');
    await w.advance(4_000);
    expect(led('b1')).toBe(6);
    await w.until('b1 leads nothing', () => led('b1') === 0, 2_500 + BOUND_MS);
  });

  it('a leader that restarts every second and never confirms loses its shards', async () => {
    const { w, view, victim, fault, led } = await started(call);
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
    const { w, fault, rows, led, allServe } = await started(call);
    const isFenced = () => rows().some(({ state }) => state === 'draining');
    Object.assign(fault, { kind, when: isFenced });
    w.broker('b5');
    await w.until('a leader is fenced', isFenced);
    await w.until('b5 serves the shard', () => led('b5') === 1 && allServe(), BOUND_MS);
  });

  it('health says so, until a pass succeeds', async () => {
    const { w, fault, kill, health } = await started(call);
    fault.kind = kind;
    await kill();
    await w.advance(MESSAGES_MS);
    expect(await health()).toMatchObject({ ok: kind === 'is slow' });
    await w.advance(10_000);
    expect((await health())?.detail.includes('a layout has been computed for')).toBe(
      call === 'layOut' && kind === 'is slow',
    );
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

it.each(['b1', 'b2', 'b3', 'b4'])('simulate predicts the leaders after the loss of %s', async (broker) => {
  const { w, view, brokers, rows, allServe } = await started();
  const file = drained(exportCluster(view, view.timeMs));
  const { cluster } = simulate(file, {
    events: parseEvents(JSON.stringify([{ down: broker }])),
    maxPasses: 3,
  }).phases[1]!;
  const lost = new Set(file.assignments.flatMap(({ shard, leader }) => (leader === broker ? shard : [])));
  const heirs = (all: readonly Assignment[]) =>
    all.flatMap(({ shard, leader }) => (lost.has(shard) ? `${shard} ${leader}` : [])).sort();
  brokers.get(broker)!.process.kill();
  await w.until('others lead', () => rows().every(({ leader }) => leader !== broker) && allServe());
  expect(lost.size).toBe(6);
  expect(heirs(rows())).toEqual(heirs(cluster.assignments));
});
