import { describe, expect, it } from 'vitest';
import { hasReachedFloor } from '../../../placement/model/features.ts';
import { CLUSTER_VERSIONS } from '../../../src/version.ts';
import { NODES, readFixture, RELEASES } from '../../support/fixtures.ts';
import type { ServerWorld } from '../../support/worlds/server-world.ts';
import { agreed, expectRows, worldOf } from './fixture-world.ts';

const { min: FLOOR, max: NEWEST } = CLUSTER_VERSIONS;
const HOLD_FILE = 'data/version-hold.json';

const diskOf = (world: ServerWorld, id: string) => world.disk(id).diskOf(world.process(id));

function writeHold(world: ServerWorld, id: string, version: number, held = true): Promise<void> {
  const hold = JSON.stringify({ version, held, serial: 1 });
  return world.outcome(diskOf(world, id).replaceFile(HOLD_FILE, Buffer.from(hold)));
}

it.each(RELEASES)(
  'data of %s reaches the floor with two of three nodes, and rises further with all',
  async (release) => {
    const world = await worldOf(release, 'snapshot');
    const two = ['n1', 'n3'].map((id) => world.begin(id));
    const state = await agreed(world, two);
    expect(hasReachedFloor(state)).toBe(true);
    expectRows(state, readFixture(release, 'snapshot'));
    const all = [...two, world.begin('n2')];
    await world.until('the rise', () => all.every(({ node }) => node?.node.state.clusterVersion === NEWEST));
    await agreed(world, all);
  },
);

it('the rise to the floor is the first command that a new leader applies', async () => {
  const world = await worldOf('0.7.0', 'snapshot');
  const lives = ['n1', 'n2'].map((id) => world.begin(id));
  await world.until('they serve', () => lives.every(({ node }) => node !== null));
  const versions = lives.map(async ({ running: { node } }) => {
    await node.propose({ type: 'openSession' }, { deadlineMs: 30_000 });
    await node.readBarrier(30_000);
    return node.state.clusterVersion;
  });
  expect(await world.outcome(Promise.all(versions))).toEqual([FLOOR, FLOOR]);
});

it('a write that runs out of time before the floor may be retried', async () => {
  const world = await worldOf('0.7.0', 'snapshot');
  const lives = ['n1', 'n2'].map((id) => world.begin(id));
  await world.until('they serve', () => lives.every(({ node }) => node !== null));
  const { node } = lives[0]!.running;
  const codes = new Set<string>();
  while (!hasReachedFloor(node.state)) {
    node.propose({ type: 'openSession' }, { deadlineMs: 15 }).catch(({ code }) => codes.add(code));
    await world.advance(5);
  }
  await world.advance(100);
  expect([...codes]).toContain('no_leader');
  expect([...codes]).not.toContain('upgrade_required');
});

describe('a hold below the floor', () => {
  const refusal = {
    code: 'upgrade_required',
    message: expect.stringMatching(/held at version 6.*needs version 10.*delete version-hold.json/),
  };

  it('keeps a node from starting, and loses no row', async () => {
    const world = await worldOf('0.7.0', 'snapshot');
    for (const id of NODES) await writeHold(world, id, 6);
    const refused = NODES.map((id) => world.begin(id));
    await world.until('the refusals', () => refused.every((life) => life.refused !== null));
    for (const life of refused) expect(life.refused).toMatchObject(refusal);
    for (const id of NODES) await writeHold(world, id, 6, false);
    const lives = NODES.map((id) => world.begin(id));
    expectRows(await agreed(world, lives), readFixture('0.7.0', 'snapshot'));
  });

  it('is refused as a flag too, and is then not stored', async () => {
    const world = await worldOf('0.7.0', 'snapshot');
    const life = world.begin('n1', { holdClusterVersion: 6 });
    await world.until('the refusal', () => life.refused !== null);
    expect(life.refused).toMatchObject(refusal);
    expect(await world.outcome(diskOf(world, 'n1').readFile(HOLD_FILE))).toBeNull();
  });

  it.each([
    ['the cluster has passed it', 3, true],
    ['it was released', 6, false],
  ])('is ignored if %s', async (_, version, held) => {
    const world = await worldOf('0.7.0', 'snapshot');
    for (const id of NODES) await writeHold(world, id, version, held);
    const lives = NODES.map((id) => world.begin(id));
    await world.until('the rise', () =>
      lives.every(({ node }) => node?.node.state.clusterVersion === NEWEST),
    );
  });
});
