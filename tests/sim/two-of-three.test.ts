import { afterEach, describe, expect, it, vi } from 'vitest';
import { Server } from '../../sim/copies/engine.ts';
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

/** Kills the servers of a host, and each that it opens, for 3 s. */
async function failEngine({ layer, world }, start = async () => {}, host = 'b2') {
  const { servers } = layer;
  const end = (server) => server.host === host && server.process.kill();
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

  it('is forgotten if it opens again with fewer writes than it has shown', () =>
    play(async (site) => {
      await failEngine(site, async () => {
        await site.world.pause(3_000);
        changeLogs(site, 'b2', (log) => log.slice(0, 10));
        await site.end('b1', 'kill');
      });
      await site.powerOn('b3');
      await site.world.pause(60_000);
      await site.powerOn('b1');
      await expectWhole(site);
    }));
});

it('an eligible copy whose disk has gone back is compared with a leader whose engine failed for a while', () =>
  play(async (site) => {
    await kill(site, 'b2');
    changeLogs(site, 'b2', (log) => log.slice(0, 10));
    await failEngine(site, () => site.powerOn('b2'), 'b1');
    await expectWhole(site);
  }));

it('an eligible copy takes a lapsed witness if the engine of the leader fails for good', () =>
  play(async (site) => {
    await kill(site, 'b2');
    const start = async () => {
      await site.world.pause(3_000);
      for (const id of ['b2', 'b3']) await site.powerOn(id);
      await site.expectServed(30_000, 'two copies have returned');
      await site.verify();
    };
    await failEngine(site, start, 'b1');
  }));

describe('the copies that return to a leader which has restarted', () => {
  const keepers = (site) => site.ids.filter((id) => site.layer.keepsAside(id));

  async function returnAll(site) {
    await kill(site, 'b2', 'b1');
    site.layer.snapshotMs = 20_000;
    await site.powerOn('b1');
    await site.world.pause(3_000);
    for (const id of ['b2', 'b3']) await site.powerOn(id);
    await site.world.pause(5_000);
  }

  /** Lets `lead` store its epoch, as Valkey's does. The position of a leader that went back then looks ahead. */
  function storeEpochs(site) {
    const { lead, position } = Object.getOwnPropertyDescriptors(Server.prototype);
    const ledIn = new WeakMap();
    vi.spyOn(Server.prototype, 'lead').mockImplementation(function (epoch) {
      ledIn.set((this.log = [...this.log]), epoch);
      return lead.value.call(this);
    });
    vi.spyOn(Server.prototype, 'position').mockImplementation(async function (peer) {
      const { epoch, end } = await position.value.call(this, peer);
      const { log } = peer === undefined ? this : site.layer.servers.get(peer.address);
      return { epoch: Math.max(epoch, ledIn.get(log) ?? 0), end };
    });
  }

  afterEach(() => vi.restoreAllMocks());

  it('keep their files, and serve the shard if the leader then loses its disk', () =>
    play(async (site) => {
      await returnAll(site);
      expect(keepers(site)).toEqual([]);
      await site.end('b1', 'kill');
      site.layer.wipe('b1');
      await expectWhole(site);
    }));

  it('keep their files if the leader has stored its new epoch', () =>
    play(async (site) => {
      storeEpochs(site);
      await returnAll(site);
      expect(keepers(site)).toEqual([]);
    }));

  it.each([
    { starts: 1, keepsNotes: true },
    { starts: 2, keepsNotes: true },
    { starts: 1, keepsNotes: false },
    { starts: 2, keepsNotes: false },
  ])('take over if the leader has gone back in time: %o', ({ starts, keepsNotes }) =>
    play(async (site) => {
      storeEpochs(site);
      const putBack = site.layer.snapshot('b1');
      await site.world.pause(10_000);
      await kill(site, 'b2', 'b1');
      putBack({ keepsNotes });
      for (let start = 1; start <= starts; start++) {
        await site.powerOn('b1');
        await site.world.pause(3_000);
        if (start < starts) await kill(site, 'b1');
      }
      await site.powerOn('b2');
      await expectWhole(site);
    }),
  );
});
