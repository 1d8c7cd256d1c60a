import { describe, expect, it } from 'vitest';
import { CopySite } from '../../sim/copies/site.ts';
import { playOut } from '../../sim/world/play.ts';
import { SimWorld } from '../../sim/world/world.ts';

/** Plays a scene under `manageCopies`, in which b3 has gone down first. */
function play(scene) {
  const world = new SimWorld(1);
  const site = new CopySite(world, 'manageCopies', 3);
  const run = async () => {
    await site.form();
    await kill(site, 'b3');
    await scene(site);
  };
  return playOut(world, run(), 900_000);
}

async function kill(site, ...ids) {
  for (const id of ids) {
    await site.end(id, 'kill');
    await site.world.pause(15_000);
  }
}

/** Kills the servers of b2, and each that it opens, for 3 s. */
async function failEngine({ layer, world }, start = async () => {}) {
  const { servers } = layer;
  const end = (server) => server.host === 'b2' && server.process.kill();
  servers.forEach(end);
  servers.set = (address, server) => (end(server), Map.prototype.set.call(servers, address, server));
  await start();
  await world.pause(3_000);
  delete servers.set;
}

function changeLogs({ layer }, id, change) {
  const files = layer.filesOf(id);
  for (const [path, log] of files) if (path.endsWith('/log')) files.set(path, change(log));
}

async function expectWhole(site) {
  await site.expectServed(90_000, 'two copies have returned');
  await site.verify();
}

describe('an eligible copy whose engine fails', () => {
  it('leads if the engine only failed to open for a while', () =>
    play(async (site) => {
      await kill(site, 'b2');
      await site.end('b1', 'kill');
      await site.world.pause(1_000);
      await failEngine(site, () => site.powerOn('b2'));
      await site.powerOn('b3');
      await expectWhole(site);
    }));

  it('leads if the engine died just before its broker', () =>
    play(async (site) => {
      await failEngine(site);
      await kill(site, 'b2', 'b1');
      for (const id of ['b2', 'b3']) await site.powerOn(id);
      await expectWhole(site);
    }));

  it('is forgotten once it turns up empty', () =>
    play(async (site) => {
      await failEngine(site);
      await kill(site, 'b2', 'b1');
      changeLogs(site, 'b2', () => []);
      for (const id of ['b2', 'b3']) await site.powerOn(id);
      await site.world.pause(60_000);
      for (const row of site.rows)
        expect(row).toMatchObject({ leader: 'b1', inSync: ['b1'], lapsed: ['b3'] });
      await site.powerOn('b1');
      await expectWhole(site);
    }));
});
