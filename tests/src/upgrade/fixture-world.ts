import { expect } from 'vitest';
import { ReferenceBroker } from '../../../src/broker/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import type { StateView } from '../../../src/state/index.ts';
import { BROKERS, NODES, type Fixture, type FixtureSet } from '../../support/fixtures.ts';
import { DataClient } from '../../support/worlds/data-client.ts';
import type { ServerLife } from '../../support/worlds/server-life.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';
import { copyTo, storedOf } from './stored.ts';

const YEAR_MS = 365 * 86_400_000;

/** Returns a simulated world whose disks have the directories of a fixture. */
export async function worldOf(
  release: FixtureSet,
  scene: string,
  world = new ServerWorld(),
): Promise<ServerWorld> {
  for (const [id, stored] of Object.entries(await storedOf(release, scene)))
    await world.outcome(copyTo(world.disk(id).diskOf(world.process(id)), stored));
  return world;
}

/** Waits until the members have a leader and the same last entry, and checks that their states are equal. */
export async function agreed(world: ServerWorld, lives: readonly ServerLife[]): Promise<StateView> {
  await world.until('equal indexes', () => {
    const { lastIndex } = world.leader(lives)?.running.raft.status() ?? {};
    return lastIndex !== undefined && lives.every(({ node }) => node?.node.state.appliedIndex === lastIndex);
  });
  const states = lives.map(({ running }) => running.node.state);
  expect(new Set(states.map(({ stateHash }) => stateHash)).size).toBe(1);
  return states[0] as StateView;
}

export async function startBrokers(world: ServerWorld): Promise<ReferenceBroker[]> {
  const brokers: ReferenceBroker[] = [];
  for (const id of BROKERS) {
    const process = world.process(id);
    const broker = new ReferenceBroker({
      insecure: true,
      id,
      clusterId: 'test',
      zone: id < 'b3' ? 'east' : 'west',
      endpoints: NODES.map((node) => `${node}:7401`),
      listen: `${id}:1`,
      dataDir: 'data',
      copyRate: 1_000,
      seedRecords: 0,
      // Virtual time begins years after the fixtures were made.
      keepDroppedMs: 100 * YEAR_MS,
      net: world.network.netOf(process),
      clock: process.clock,
      random: process.random,
      disk: world.disk(id).diskOf(process),
      log: SILENT_LOGGER,
    });
    await world.outcome(broker.start());
    await world.until(`the registration of ${id}`, () => broker.incarnation !== null);
    brokers.push(broker);
  }
  return brokers;
}

export function expectRows(state: StateView, fixture: Fixture): void {
  expect(state.policy).toMatchObject(fixture.policy);
  expect([state.brokers.size, state.resources.size, state.assignments.size]).toEqual(
    [fixture.brokers, fixture.resources, fixture.assignments].map(({ length }) => length),
  );
  for (const row of fixture.brokers) expect(state.brokers.get(row.id)).toMatchObject(row);
  for (const row of fixture.resources) expect(state.resources.get(`${row.kind}:${row.name}`)).toEqual(row);
  for (const { shard, leader, replicas, inSync, generation, epoch, move, decision } of fixture.assignments)
    expect(state.assignments.get(shard)).toMatchObject({
      leader,
      replicas,
      inSync,
      generation,
      epoch,
      move,
      decision,
    });
}

/** Checks that each shard serves the records that were acknowledged, and takes another one after them. */
export async function expectRecords(world: ServerWorld, state: StateView, fixture: Fixture): Promise<void> {
  for (const [shard, records] of Object.entries(fixture.records)) {
    const client = new DataClient(world, `${state.assignments.get(shard)?.leader}:1`);
    expect(await world.outcome(client.request('read', { shard, from: 0 }))).toMatchObject({ records });
    const appended = await world.outcome(client.request('append', { shard, records: ['more'] }));
    expect(appended).toMatchObject({ offset: records.length });
  }
}
