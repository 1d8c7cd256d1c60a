import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { AdminClient } from '../../../src/client/index.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import { CLUSTER_VERSIONS } from '../../../src/version.ts';
import { fixturePath, NODES, readFixture } from '../../support/fixtures.ts';
import { agreed, startBrokers, worldOf } from './fixture-world.ts';

test('the streams of 0.10.0 gain only a missing minInSync through the upgrade, and keep their settings through a list that omits them', async () => {
  const { resources } = readFixture('0.10.0', 'restored');
  // A stream with three copies and no minimum is the only one that changes.
  expect(resources.find(({ replicationFactor }) => replicationFactor === 3)).not.toHaveProperty('minInSync');
  const world = await worldOf('0.10.0', 'restored');
  const state = await agreed(
    world,
    NODES.map((id) => world.begin(id)),
  );
  await startBrokers(world);
  await world.advance(30_000);
  expect(state.clusterVersion).toBe(CLUSTER_VERSIONS.max);

  const process = world.process('admin');
  const admin = new AdminClient({
    endpoints: NODES.map((id) => `${id}:7401`),
    net: world.network.netOf(process),
    clock: process.clock,
  });
  onTestFinished(() => admin.close());
  const bare = resources.map(({ kind, name, shards, durable, labels }) => ({
    kind,
    name,
    shards,
    durable,
    labels,
  }));
  const answer = await world.outcome(
    admin.call('resources.apply', { resources: [...bare, { name: 'listed', shards: 1 }] }),
  );
  await world.outcome(admin.call('resource.create', { name: 'created', shards: 1 }));
  await world.advance(1_000);
  expect(answer).toMatchObject({ created: 1, altered: 0 });
  expect(resources.map(({ kind, name }) => state.resources.get(`${kind}:${name}`))).toEqual(
    resources.map((row) =>
      row.replicationFactor === 3 ? { ...row, minInSync: 2, revision: expect.any(Number) } : row,
    ),
  );
  for (const key of ['stream:listed', 'stream:created'])
    expect(state.resources.get(key)).toMatchObject({ replicationFactor: 3, minInSync: 2 });
});

test('an export of 0.10.0, and a cluster file that omits the settings, mean what they meant', () => {
  const text = readFileSync(fixturePath('0.10.0', 'restored.json'), 'utf8');
  expect(parseClusterFile(text).resources).toEqual(JSON.parse(text).resources);
  const resources = [
    { name: 'a', shards: 1 },
    { name: 'b', shards: 1, replicationFactor: 3 },
  ];
  const file = parseClusterFile(JSON.stringify({ version: 1, brokers: [], resources }));
  expect(
    file.resources.map(({ replicationFactor, minInSync }) => ({ replicationFactor, minInSync })),
  ).toEqual([{ replicationFactor: 1 }, { replicationFactor: 3 }]);
});
