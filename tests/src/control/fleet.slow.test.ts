import { describe, expect, it } from 'vitest';
import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { joinCluster } from '../../../src/client/index.ts';
import { FleetWorld, type FleetCost } from '../../support/worlds/fleet-world.ts';

const SHARDS_EACH = 8;

async function started(workers: number, shards = workers * SHARDS_EACH) {
  const world = await FleetWorld.of(shards);
  return { world, start: await world.cost(() => world.join(workers)) };
}

async function scenes(workers: number): Promise<Record<'start' | 'deploy' | 'join', FleetCost>> {
  const { world, start } = await started(workers);
  const join = await world.cost(() => world.join(1));
  const deploy = await world.cost(async () => {
    await world.join(workers / 2);
    await world.stopOldest(workers / 2);
  });
  return { start, join, deploy };
}

describe('a fleet with default settings', () => {
  it('costs entries, messages and bytes in proportion to what changes, not to its size squared', async () => {
    const [small, large] = [await scenes(8), await scenes(64)];
    for (const count of ['messages', 'bytes'] as const) {
      expect(large.start[count] / small.start[count], `${count} of a start`).toBeLessThan(9);
      // At any size, a deploy costs a third more if its stops miss one pass. The square of the size would be 64 times.
      expect(large.deploy[count] / small.deploy[count], `${count} of a deploy`).toBeLessThan(12);
    }
    expect(large.join.bytes / small.join.bytes).toBeLessThan(2);
    // Fewer entries than workers, though each registers and confirms.
    expect(large.start.entries).toBeLessThan(32);
    expect(large.deploy.entries).toBeLessThan(64);
    expect(large.join.entries).toBeLessThan(2 * SHARDS_EACH);
    expect(Math.max(large.start.ms, large.join.ms)).toBeLessThan(1_000);
  });

  it('places each shard once while workers keep arriving, also after it was scaled to zero', async () => {
    const world = await FleetWorld.of(12);
    const arrive = async (): Promise<void> => {
      for (let n = 0; n < 4; n++) await world.join(1).then(() => world.advance(300));
    };
    expect((await world.cost(arrive)).ownerships).toBe(12);
    await world.stopOldest(4);
    await world.advance(7_000);
    expect((await world.cost(arrive)).ownerships).toBe(12);
  });

  it('hands a shard over in four entries', async () => {
    const { world } = await started(1, 2);
    const states: string[] = [];
    const { feed } = world.nodes[0]!.running.node;
    const note: Parameters<typeof feed.subscribe>[1] = ({ changes }) => {
      for (const change of changes)
        if (change.kind === 'assignment' && change.assignment.generation !== change.previous?.generation)
          states.push(`${change.assignment.leader} ${change.assignment.state}`);
        else if (change.kind === 'assignment' && change.assignment.drained) states.push('drained');
    };
    feed.subscribe(feed.revision, note, () => {});
    await world.cost(() => world.join(1));
    await world.advance(200);
    expect(states).toEqual(['w0 active', 'w0 draining', 'w1 assigning', 'w1 active']);
    const { items } = await world.call('history.list');
    expect(items.map(({ event }) => event)).toEqual(
      expect.arrayContaining(['move_started', 'move_finished']),
    );
  });

  it('moves a shard little more than once in a deploy with steps of two seconds', async () => {
    const { world } = await started(4, 40);
    const { ownerships } = await world.cost(async () => {
      for (let n = 0; n < 4; n++) {
        await world.join(1);
        await world.advance(2_000);
        await world.stopOldest(1);
      }
    });
    expect(ownerships / 40).toBeLessThanOrEqual(1.25);
  });

  it('does not make others wait for a slow handler, and keeps the limit of its resource', async () => {
    const world = await FleetWorld.of(12);
    await world.cost(async () => {
      await world.join(['slow'], () => new Promise(() => {}));
      await world.join(['quick']);
    });
    await world.call('resource.alter', { name: 'jobs', movesPerBroker: 2, settleMs: 100 });
    await world.join(4);
    await world.advance(400);
    expect(world.fleet.get('quick')!.shards()).toHaveLength(2);
    expect([...world.state.moving.values()].map(({ leader }) => leader)).toEqual(['slow', 'slow']);
  });

  it('lets only its own resource wait for a long settle time', async () => {
    const world = await FleetWorld.of(4);
    const constraints = { brokers: workerLabel('stream:slow', 4) };
    await world.call('resource.create', { name: 'slow', shards: 4, durable: false, constraints });
    const resources = { slow: { shards: 4 } };
    const joinSlow = (id: string) =>
      world.outcome(joinCluster({ ...world.connection(world.process(id)), id, resources }));
    await joinSlow('s0');
    await world.cost(() => world.join(1));
    await world.advance(1_000);
    await world.call('resource.alter', { name: 'slow', settleMs: 5_000 });
    const second = await joinSlow('s1');
    expect((await world.cost(() => world.join(1))).ms).toBeLessThan(1_000);
    await world.advance(3_500);
    expect(second.shards()).toHaveLength(0);
    await world.advance(2_000);
    expect(second.shards()).toHaveLength(2);
  });

  it.each([
    ['a pause', { paused: true }],
    ['a missing approval', { approval: 'rebalance' }],
  ] as const)('moves nothing for balance during %s', async (_, policy) => {
    const { world } = await started(1);
    await world.call('placement.policy.set', policy);
    await world.join(1);
    await world.advance(2_000);
    expect(world.fleet.get('w1')!.shards()).toEqual([]);
  });

  it('stops without waiting when no worker is left to take over', async () => {
    const { world } = await started(3);
    const beganAtMs = world.world.nowMs;
    await world.stopOldest(3);
    expect(world.world.nowMs - beganAtMs).toBeLessThan(1_000);
  });
});
