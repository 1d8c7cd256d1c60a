import { expect, it, onTestFinished, vi } from 'vitest';
import { Server } from '../../../../sim/copies/engine.ts';
import { backupOfDirectory, decodeBackup, restoreDirectory } from '../../../../src/backup/index.ts';
import { EngineWorld } from '../../../support/worlds/engine-world.ts';

const THREE = ['h1', 'h2', 'h3'];
const asideIn = (world: EngineWorld) =>
  THREE.flatMap((host) => world.filesOf(host).below('data/aside')).filter((path) => path.endsWith('/log'));

it('a follower that cannot resume by itself is told to follow again', async () => {
  const world = await EngineWorld.open(THREE, { shards: 1 });
  const { leader, replicas } = world.row;
  const follower = replicas.find((id) => id !== leader)!;
  world.reconnects = false;
  world.network.setDialsRefused(follower, leader, true);
  await world.until('its exit from the set', () => !world.row.inSync.includes(follower));
  world.network.setDialsRefused(follower, leader, false);
  await world.untilWhole(35_000);
  expect({ damage: await world.findDamage(), aside: asideIn(world) }).toEqual({ damage: [], aside: [] });
});

it('an idle follower in sync is left alone', async () => {
  const world = await EngineWorld.open(THREE, { shards: 1 });
  const follow = vi.spyOn(Server.prototype, 'follow');
  onTestFinished(() => follow.mockRestore());
  world.isWriting = false;
  await world.advance(70_000);
  expect(follow).not.toHaveBeenCalled();
});

/** Replaces the nodes by one that is restored from a backup. `meanwhile` runs while there is none. */
async function restore(world: EngineWorld, meanwhile = async () => {}) {
  const tool = world.process('tool');
  const placeOn = (host: string, directory: string) => {
    const disk = world.disk(host).diskOf(tool);
    return { disk, directory, random: tool.random, snapshotChunkBytes: 65_536, wallMs: tool.clock.wallNow() };
  };
  for (const life of world.nodes) world.kill(life);
  const file = await world.outcome(backupOfDirectory(placeOn('n2', 'data')));
  await meanwhile();
  const founder = { nodeId: 'n1', address: 'n1:7501' };
  await world.outcome(restoreDirectory(decodeBackup(file, 'backup'), founder, placeOn('n1', 'restored')));
  world.begin('n1', { dataDir: 'restored' }, ['n1']);
}

it.each(['run on', 'restart'])('a restore sets no follower aside if the hosts %s', async (what) => {
  const world = await EngineWorld.open(THREE, { shards: 3 });
  await restore(world, async () => {
    if (what === 'restart') for (const host of THREE) world.killHost(host);
  });
  if (what === 'restart') for (const host of THREE) await world.startHost(host);
  await world.advance(15_000);
  expect({ damage: await world.findDamage(), aside: asideIn(world) }).toEqual({ damage: [], aside: [] });
});
