import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { verifies } from '../../../src/access/token.ts';
import { decodeBackup, restoreDirectory } from '../../../src/backup/index.ts';
import { inspectBrokerDirectory } from '../../../src/broker/index.ts';
import { joinCluster } from '../../../src/client/index.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import type { StateView } from '../../../src/state/index.ts';
import { CLUSTER_VERSIONS } from '../../../src/version.ts';
import {
  BROKERS,
  fixturePath,
  NODES,
  readFixture,
  releasesFrom,
  type RestoredFixture,
} from '../../support/fixtures.ts';
import type { ServerWorld } from '../../support/worlds/server-world.ts';
import { agreed, expectRecords, expectRows, startBrokers, worldOf } from './fixture-world.ts';

function placeOf(world: ServerWorld, host: string, directory = 'data') {
  const process = world.process(host);
  const wallMs = Math.floor(process.clock.wallNow());
  return { disk: world.disk(host).diskOf(process), random: process.random, directory, wallMs };
}

async function droppedOn(world: ServerWorld, id: string) {
  const { disk, random, directory } = placeOf(world, id);
  const found = await world.outcome(inspectBrokerDirectory(disk, directory, random));
  return (await world.outcome(found!.check())).dropped;
}

function startWorkers(world: ServerWorld) {
  const joining = ['w1', 'w2'].map((id) => {
    const process = world.process(id);
    return joinCluster({
      id,
      address: `http://${id}`,
      resources: { jobs: { shards: 4 } },
      endpoints: NODES.map((node) => `${node}:7401`),
      net: world.network.netOf(process),
      clock: process.clock,
      random: process.random,
    });
  });
  return world.outcome(Promise.all(joining));
}

/** Starts the brokers and workers, and checks that they serve all that they served for the release. */
async function expectService(world: ServerWorld, state: StateView, fixture: RestoredFixture): Promise<void> {
  const brokers = await startBrokers(world);
  const workers = await startWorkers(world);
  await world.advance(20_000);
  await expectRecords(world, state, fixture);
  expect(workers.map((worker) => worker.shards().length)).toEqual([2, 2]);

  const { broker, shard, records } = fixture.setAside;
  await world.outcome(brokers[BROKERS.findIndex((id) => id === broker)]!.stop());
  expect(await droppedOn(world, broker)).toContainEqual(
    expect.objectContaining({ shard, end: records.length, lastEpoch: records.at(-1)?.epoch }),
  );
}

describe.each(releasesFrom('0.2.0'))('a restored cluster of %s', (release) => {
  const fixture = readFixture<RestoredFixture>(release, 'restored');
  const readBackup = () => decodeBackup(readFileSync(fixturePath(release, 'cluster.backup')), 'the backup');

  function expectState(state: StateView): void {
    expectRows(state, fixture);
    expect(fixture.assignments.map(({ shard }) => state.assignments.get(shard))).toEqual(fixture.assignments);
    expect(state.origin).toMatchObject(fixture.origin);
    expect(state.history.list().slice(0, fixture.history.length)).toEqual(fixture.history);
    expect([...state.tokens.values()]).toEqual(fixture.tokens);
    expect(fixture.tokens.filter(({ verifier }) => verifies(verifier, fixture.token))).toHaveLength(1);
  }

  test('is a fixture of loads, sizes, an adoption and dropped copies', () => {
    expect(fixture.assignments.some(({ load = 0 }) => load > 0)).toBe(true);
    expect(fixture.assignments.some(({ sizeBytes = 0 }) => sizeBytes > 0)).toBe(true);
    expect(fixture.history.map(({ event }) => event)).toEqual(
      expect.arrayContaining(['restored', 'shard_adopted', 'copy_kept']),
    );
    expect(Object.values(fixture.dropped).flat().length).toBeGreaterThan(1);
  });

  test('opens with every row, token and event, rises to the newest version, and serves', async () => {
    const world = await worldOf(release, 'restored');
    const lives = NODES.map((id) => world.begin(id));
    const state = await agreed(world, lives);
    expectState(state);
    await expectService(world, state, fixture);
    expect((await agreed(world, lives)).clusterVersion).toBe(CLUSTER_VERSIONS.max);
  });

  test('keeps every copy that its brokers have dropped or set aside', async () => {
    const world = await worldOf(release, 'restored');
    for (const id of BROKERS) expect(await droppedOn(world, id)).toMatchObject(fixture.dropped[id]!);
  });

  test('has a backup that is read whole', () => {
    const { state } = readBackup();
    expectState(state);
    expect(state.clusterVersion).toBe(fixture.clusterVersion);
  });

  test('can be restored from that backup, and its brokers bring every record back', async () => {
    const world = await worldOf(release, 'restored');
    const founder = { nodeId: 'n1', address: 'n1:7501' };
    await world.outcome(restoreDirectory(readBackup(), founder, placeOf(world, 'n1', 'new')));
    const state = await agreed(world, [world.begin('n1', { dataDir: 'new' }, ['n1'])]);
    await expectService(world, state, fixture);
  });

  test('has an export that is read whole', () => {
    const text = readFileSync(fixturePath(release, 'restored.json'), 'utf8');
    expect(parseClusterFile(text)).toMatchObject(JSON.parse(text));
  });
});
