import { describe, expect, it } from 'vitest';
import { workerLabel } from '../../../../placement/model/broker/workers.ts';
import { BrokerClient } from '../../../../src/client/index.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const SHARD = 'stream:jobs/0';
const resources = { jobs: { shards: 1 } };

const rowOf = async (world: ServiceWorld, shard = SHARD) =>
  (await world.call('shard.show', { shard })).assignment;

/** Speaks the protocol as a worker of 0.2.0 does: it knows `release`, but not `failing`. */
async function oldWorker(world: ServiceWorld, id: string, labels = workerLabel('stream:jobs', 1)) {
  const reportOf = ({ shard, generation }: { shard: string; generation: number }) => ({
    shard,
    generation,
    leaderOffset: 0,
    followers: {},
  });
  const own = (state: string) =>
    [...client.view.assignments.values()].filter((row) => row.leader === id && row.state === state);
  const onView = () => {
    client.confirm(own('assigning')).catch(() => {});
    client.report(own('draining').map((row) => ({ ...reportOf(row), drained: true }))).catch(() => {});
  };
  const client: BrokerClient = new BrokerClient({
    ...world.connection(world.process(id)),
    registration: { id, addresses: { data: `${id}:1` }, labels },
    handlers: { onView },
  });
  client.start();
  await world.until('a lease', () => client.hasLease());
  return {
    /** Asks to be relieved of its shards, and returns the results of the report. */
    async release() {
      const reports = own('active').map((row) => ({ ...reportOf(row), release: true as const }));
      const results = await world.outcome(client.report(reports));
      await world.advance(2_000);
      return results.map(({ result }) => result);
    },
  };
}

describe('a worker that asks to release a shard', () => {
  it('passes it to the next worker by id, so that a shard that fails everywhere visits them all', async () => {
    const world = await ServiceWorld.start();
    const first = await world.worker('w0', { resources });
    const workers = new Map();
    for (const id of ['w1', 'w2', 'w3']) workers.set(id, await oldWorker(world, id));
    await world.outcome(first.close());
    await world.advance(2_000);
    const owners = [(await rowOf(world)).leader];
    for (let turn = 0; turn < 3; turn++) {
      expect(await workers.get(owners.at(-1)).release()).toEqual(['accepted']);
      const { leader, state } = await rowOf(world);
      expect(state).toBe('active');
      owners.push(leader);
    }
    expect('w1 w2 w3 w1 w2 w3').toContain(owners.join(' '));
  });

  it('keeps it while no other worker can take it, and is not refused', async () => {
    const world = await ServiceWorld.start();
    const first = await world.worker('w0', { resources });
    const only = await oldWorker(world, 'w1');
    await world.outcome(first.close());
    await world.advance(2_000);
    const before = await rowOf(world);
    expect(await only.release()).toEqual(['accepted']);
    expect(await rowOf(world)).toEqual(before);

    await world.worker('w2', { resources });
    await world.call('broker.cordon', { id: 'w2' });
    expect(await only.release()).toEqual(['accepted']);
    expect((await rowOf(world)).leader).toBe('w1');
  });
});

it('a broker cannot release a shard that has records', async () => {
  const world = await ServiceWorld.start();
  const brokers = new Map();
  for (const id of ['b1', 'b2']) brokers.set(id, await oldWorker(world, id, {}));
  await world.call('resource.create', { name: 'orders', shards: 1, replicationFactor: 2 });
  await world.advance(15_000);
  const before = await rowOf(world, 'stream:orders/0');
  expect(await brokers.get(before.leader).release()).toEqual(['accepted']);
  expect(await rowOf(world, 'stream:orders/0')).toEqual(before);
});
