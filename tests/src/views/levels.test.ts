import { describe, expect, it } from 'vitest';
import { withZeros } from '../../../placement/layout/index.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { countLevels, countSpreads } from '../../../src/views/levels.ts';
import { Harness } from '../apply/harness.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { decided } from '../../support/rows.ts';

/** Returns the figure for one resource of which each broker leads the given number of shards. */
async function outOfLevel(
  brokers: Readonly<Record<string, { leads: number; weight?: number; maxShards?: number; drain?: boolean }>>,
): Promise<number> {
  const h = new Harness();
  for (const [id, { weight = 1, maxShards = null }] of Object.entries(brokers)) {
    h.register(id, { weight, maxShards });
  }
  const leaders = Object.entries(brokers).flatMap(([id, { leads }]) => Array<string>(leads).fill(id));
  h.create('r', { shards: leaders.length });
  for (const [i, leader] of leaders.entries()) {
    const next = decided([leader], { state: 'active' });
    expect(h.place({ shard: `stream:r/${i}`, next })).toMatchObject({ result: 'accepted' });
  }
  for (const [id, { drain = false }] of Object.entries(brokers)) {
    if (drain) h.ok({ type: 'setDrain', broker: id, drain });
  }
  return (await countSpreads(h.state, new VirtualClock())).unbalancedResources;
}

describe('resources out of level', () => {
  it('include a resource if a broker leads more or less than its share by weight', async () => {
    expect(await outOfLevel({ b1: { leads: 2 }, b2: { leads: 1 } })).toBe(0);
    expect(await outOfLevel({ b1: { leads: 3 }, b2: { leads: 1 } })).toBe(1);
    expect(await outOfLevel({ b1: { leads: 3 }, b2: { leads: 1 }, b3: { leads: 1 } })).toBe(1);
    expect(await outOfLevel({ b1: { leads: 4, weight: 4 }, b2: { leads: 1 } })).toBe(0);
    expect(await outOfLevel({ b1: { leads: 3, weight: 4 }, b2: { leads: 2 } })).toBe(1);
  });

  it('treat a broker at its cap as level, and a draining one only once it leads nothing', async () => {
    expect(await outOfLevel({ b1: { leads: 1, maxShards: 1 }, b2: { leads: 5 } })).toBe(0);
    expect(await outOfLevel({ b1: { leads: 1, drain: true }, b2: { leads: 2 } })).toBe(1);
    expect(await outOfLevel({ b1: { leads: 0, drain: true }, b2: { leads: 3 } })).toBe(0);
  });
});

describe('the levels of a cluster', () => {
  it('have a row for each resource, and a column for each broker that is live or has a copy', async () => {
    const state = new HandState('idle', 'b2');
    state.broker('b1', { lifecycle: 'down' });
    state.broker('empty', { lifecycle: 'draining' });
    for (const name of ['t', 's']) state.stream(name, 2);
    state.shard('stream:t/0', ['b1', 'b2']);
    state.shard('stream:t/1', ['b1', 'b2'], { leader: 'b2' });
    state.shard('stream:s/0', ['b2']);
    const levels = await countLevels(state.view, new VirtualClock());
    expect(levels.leaders).toEqual({ 'stream:s': { b2: 1 }, 'stream:t': { b1: 1, b2: 1 } });
    const { leaders, leadersTotal, copiesTotal } = withZeros(levels);
    expect(JSON.stringify([leaders, leadersTotal, copiesTotal])).toBe(
      JSON.stringify([
        { 'stream:s': { b1: 0, b2: 1, idle: 0 }, 'stream:t': { b1: 1, b2: 1, idle: 0 } },
        { b1: 1, b2: 2, idle: 0 },
        { b1: 2, b2: 3, idle: 0 },
      ]),
    );
  });

  it.each([
    ['damping', { damping: { untilMs: 1, reason: '' } }, 2],
    ['maintenance', { maintenance: { untilMs: 1, reason: '' } }, 2],
    ['draining', { lifecycle: 'draining', drain: true }, 2],
    ['constraints', { zone: 'barred' }, 2],
    ['leader_zones', { zone: 'other' }, 2],
    ['down', { lifecycle: 'down' }, 0],
  ])(
    'name a broker without a share because of %s, and give the actual spread',
    async (reason, fields, spread) => {
      const state = new HandState();
      for (const id of ['b1', 'b2', 'b3']) state.broker(id, { zone: 'a', ...(id === 'b3' && fields) });
      state.stream('s', 4, { leaderZones: ['a'], constraints: { notZones: ['barred'] } });
      for (const n of [0, 1, 2, 3]) state.shard(`stream:s/${n}`, [n < 2 ? 'b1' : 'b2', 'b3']);
      expect(await countLevels(state.view, new VirtualClock())).toMatchObject({
        leaderSpreadTotal: 0,
        actual: { maxLeaderSpreadPerResource: spread, leaderSpreadTotal: spread },
        leftOut: [{ broker: 'b3', reason, resources: 1 }],
      });
    },
  );

  it('show a resource that is uneven even if the totals are even', async () => {
    const state = new HandState('b1', 'b2');
    for (const id of ['b1', 'b2']) {
      state.stream(id, 2, { replicationFactor: 1 });
      for (const n of [0, 1]) state.shard(`stream:${id}/${n}`, [id]);
    }
    expect(await countSpreads(state.view, new VirtualClock())).toMatchObject({
      ...{ maxLeaderSpreadPerResource: 2, maxCopySpreadPerResource: 2 },
      ...{ leaderSpreadTotal: 0, copySpreadTotal: 0, unbalancedResources: 2 },
    });
  });

  it.each([
    [[], 0],
    [
      [
        ['a1', 'a2'],
        ['a1', 'east'],
      ],
      1,
    ],
    [[['a1', 'a2', 'east', 'west']], 3],
  ])(
    'with copies on %j span at least %i zones, a broker without one being its own',
    async (shards, zones) => {
      const state = new HandState('east', 'west');
      for (const id of ['a1', 'a2']) state.broker(id, { zone: 'east' });
      state.stream('s', 2);
      shards.forEach((replicas, n) => state.shard(`stream:s/${n}`, replicas));
      expect((await countSpreads(state.view, new VirtualClock())).minZonesPerShard).toBe(zones);
    },
  );
});
