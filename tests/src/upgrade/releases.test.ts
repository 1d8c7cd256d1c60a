import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ReferenceBroker } from '../../../src/broker/index.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import type { StateView } from '../../../src/state/index.ts';
import { runCli } from '../../support/worlds/cli.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { DataClient } from '../../support/worlds/data-client.ts';
import {
  BROKERS,
  fixturePath,
  NODES,
  readFixture,
  RELEASES,
  SCENES,
  unpack,
  type Fixture,
} from '../../support/fixtures.ts';
import { ServerWorld, type ServerLife } from '../../support/worlds/server-world.ts';
import { copyTo, storedOf } from './stored.ts';

async function worldOf(release: string, scene: string): Promise<ServerWorld> {
  const world = new ServerWorld();
  for (const [id, stored] of Object.entries(await storedOf(release, scene)))
    await world.outcome(copyTo(world.disk(id).diskOf(world.process(id)), stored));
  return world;
}

/** Waits until the members have a leader and the same last entry, and checks that their states are equal. */
async function agreed(world: ServerWorld, lives: readonly ServerLife[]): Promise<StateView> {
  await world.until('equal indexes', () => {
    const { lastIndex } = world.leader(lives)?.running.raft.status() ?? {};
    return lastIndex !== undefined && lives.every(({ node }) => node?.node.state.appliedIndex === lastIndex);
  });
  const states = lives.map(({ running }) => running.node.state);
  expect(new Set(states.map(({ stateHash }) => stateHash)).size).toBe(1);
  return states[0] as StateView;
}

async function startBrokers(world: ServerWorld): Promise<void> {
  for (const id of BROKERS) {
    const process = world.process(id);
    const broker = new ReferenceBroker({
      id,
      clusterId: 'test',
      zone: id < 'b3' ? 'east' : 'west',
      endpoints: NODES.map((node) => `${node}:7401`),
      listen: `${id}:1`,
      dataDir: 'data',
      copyRate: 1_000,
      seedRecords: 0,
      net: world.network.netOf(process),
      clock: process.clock,
      random: process.random,
      disk: world.disk(id).diskOf(process),
      log: SILENT_LOGGER,
    });
    await world.outcome(broker.start());
    await world.until(`the registration of ${id}`, () => broker.incarnation !== null);
  }
}

function expectRows(state: StateView, fixture: Fixture): void {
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

function filesOf(directory: string): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(directory, name),
  );
  return Object.fromEntries(
    paths.map((path) => [path, statSync(path).isFile() ? readFileSync(path, 'base64') : '']),
  );
}

describe.each(RELEASES)('what %s stored', (release) => {
  test.each(SCENES)(
    '%s: the nodes open with every row, and the brokers serve every record',
    async (scene) => {
      const fixture = readFixture(release, scene);
      const world = await worldOf(release, scene);
      const lives = NODES.map((id) => world.begin(id));
      const state = await agreed(world, lives);
      expectRows(state, fixture);

      await startBrokers(world);
      for (const { shard, inSync } of fixture.assignments)
        expect(state.assignments.get(shard)?.inSync).toEqual(expect.arrayContaining([...inSync]));
      await world.advance(30_000);
      expect(state.layout).not.toBeNull();
      expect(state.moving.size).toBe(0);
      for (const [shard, records] of Object.entries(fixture.records)) {
        const client = new DataClient(world, `${state.assignments.get(shard)?.leader}:1`);
        expect(await world.outcome(client.request('read', { shard, from: 0 }))).toMatchObject({ records });
        const appended = await world.outcome(client.request('append', { shard, records: ['more'] }));
        expect(appended).toMatchObject({ offset: records.length });
      }
      await agreed(world, lives);
    },
  );

  test.each(NODES)('any two members keep what was committed, and %s agrees when it follows', async (late) => {
    const world = await worldOf(release, 'snapshot');
    const first = NODES.filter((id) => id !== late).map((id) => world.begin(id));
    expectRows(await agreed(world, first), readFixture(release, 'snapshot'));
    const lives = [...first, world.begin(late)];
    await agreed(world, lives);
    for (const life of lives) world.kill(life);
    const state = await agreed(
      world,
      NODES.map((id) => world.begin(id)),
    );
    expect([...state.resources.keys()].sort()).toEqual(['cache:web/carts', 'stream:late', 'stream:orders']);
  });

  test.each(SCENES)('%s: doctor finds no damage, and changes nothing', async (scene) => {
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    unpack(readFixture(release, scene), path);
    const before = filesOf(path);
    for (const id of [...NODES, ...BROKERS]) {
      const { code, out, note } = await runCli(['doctor', join(path, id)]);
      expect([code, note]).toEqual([0, '']);
      expect(out.includes('the next start migrates it')).toBe(release === '3a7cf9e');
    }
    expect(filesOf(path)).toEqual(before);
  });

  test('its export is read whole', () => {
    const text = readFileSync(fixturePath(release, 'export.json'), 'utf8');
    const exported = JSON.parse(text, (key, value: unknown) =>
      /^(moved|phase|phaseOf)$/.test(key) ? undefined : value,
    );
    expect(parseClusterFile(text)).toMatchObject(exported);
  });
});
