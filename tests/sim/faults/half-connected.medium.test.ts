import { describe, expect, it } from 'vitest';
import { playUnequalNodes, WorkerSite } from '../../../sim/services/unequal-nodes.ts';
import { CutSite } from '../../../sim/streams/cuts.ts';
import { playOut } from '../../../sim/world/play.ts';
import { SimWorld } from '../../../sim/world/world.ts';
import { OPEN_ACCESS } from '../../../src/access/index.ts';
import { AdminWatch } from '../../../src/client/admin/admin-watch.ts';
import { AdminClient } from '../../../src/client/index.ts';
import { RouteWatch } from '../../../src/client/router/route-watch.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../src/control/index.ts';

const NODES = ['n1', 'n2', 'n3'];
const LONG = { ...DEFAULT_BROKER_TIMINGS, leaseMs: 20_000, expiryMs: 30_000 };

function withWorkers(scene) {
  const world = new SimWorld(1);
  const site = new WorkerSite(world);
  return playOut(
    world,
    site.form().then(() => scene(site, world)),
    3_600_000,
  );
}

function withBrokers(brokers, scene) {
  const site = new CutSite(new SimWorld(1));
  return playOut(
    site.world,
    site.form(brokers).then(() => scene(site, site.world)),
    900_000,
  );
}

const check = async ({ admin }, name) =>
  (await admin.call('cluster.health', { consistency: 'local' })).checks.find((each) => each.name === name);

const clientOf = (site, ids) =>
  new AdminClient({
    endpoints: ids.map((id) => `${id}:7401`),
    ...site.machines.begin(`client-${ids.length}`),
  });

/** Changes the links between a host and some others, in both directions. */
function shape({ machines: { network } }, host, others, link) {
  for (const other of others.filter((id) => id !== host))
    for (const each of [network.link(host, other), network.link(other, host)]) Object.assign(each, link);
}

/** Proposes an entry of more than 1,400 bytes. */
function createLarge({ admin }, name = 'large') {
  const labels = Object.fromEntries(Array.from({ length: 30 }, (_, i) => [`label${i}`, 'x'.repeat(60)]));
  void admin.call('resource.create', { name, shards: 60, replicationFactor: 3, labels }).catch(() => {});
}

describe('nodes with different settings', () => {
  it.each([1, 2])('give no shard two owners, in seed %i', async (seed) => {
    await expect(playUnequalNodes(new SimWorld(seed), seed)).resolves.toBeUndefined();
  });

  it('fail over as quickly as before, once the longer leases are over', () =>
    withWorkers(async (site, world) => {
      const failoverMs = async () => (await site.admin.call('cluster.status')).lease.failoverMs;
      site.nodes.settings.set('n3', { broker: LONG });
      await site.nodes.restart(['n3']);
      await world.pause(3_000);
      await site.admin.call('raft.transfer', { to: 'n3' });
      await world.pause(3_000);
      await site.admin.call('raft.transfer', { to: 'n1' });
      expect(await failoverMs()).toBe(20_705);
      await world.pause(22_000);
      expect(await failoverMs()).toBe(6_500);
    }));

  it('are named at once, and fail health only after a rolling restart would have ended', () =>
    withWorkers(async (site, world) => {
      expect(await check(site, 'configuration')).toBeUndefined();
      site.nodes.settings.set('n3', { broker: LONG, access: { ...OPEN_ACCESS, mode: 'accept' } });
      await site.nodes.restart(['n3']);
      await world.pause(3_000);
      const note = await check(site, 'configuration');
      expect(note.ok).toBe(true);
      expect(note.detail).toContain(
        '--auth is accept on n3, but off on n1 and n2; --lease-ms is 20000 on n3',
      );
      await world.pause(600_000);
      expect(await check(site, 'configuration')).toMatchObject({ ok: false, findings: note.findings });
      site.nodes.settings.clear();
      await site.nodes.restart(['n3']);
      await world.pause(3_000);
      expect(await check(site, 'configuration')).toBeUndefined();
    }));
});

describe('a Raft leader', () => {
  it('whose large messages are lost steps aside, and is named as a follower', () =>
    withWorkers(async (site, world) => {
      const first = site.nodes.node.nodeId;
      shape(site, first, NODES, { maxFrameBytes: 1_400 });
      createLarge(site);
      await world.pause(30_000);
      const { nodeId: second, state } = site.nodes.leader;
      expect(second).not.toBe(first);
      const { term } = site.nodes.leader.leadership();

      createLarge({ admin: clientOf(site, [second]) }, 'later');
      await world.pause(20_000);
      expect((await check(site, 'members')).detail).toContain(`the log of ${first} has stood still`);
      // A worker that stayed on that node would never see the shards of the one that fails.
      site.setCut('a', true);
      await site.untilOwned('a');
      expect(state.resources.has('stream:later')).toBe(true);
      expect(site.nodes.leader.leadership().term).toBe(term);

      shape(site, first, NODES, { maxFrameBytes: 0 });
      await world.pause(20_000);
      expect((await check(site, 'members')).ok).toBe(true);
    }));

  it('stays if the others could elect nobody, and goes on renewing the leases', () =>
    withWorkers(async (site, world) => {
      const leader = site.nodes.node;
      site.machines.kill(NODES.find((id) => id !== leader.nodeId));
      await world.pause(10_000);
      shape(site, leader.nodeId, NODES, { maxFrameBytes: 1_400 });
      const { term } = leader.leadership();
      createLarge(site);
      await world.pause(60_000);
      expect(leader.leadership()).toMatchObject({ term, established: true });
      expect(site.countOwned()).toBe(6);
    }));

  it('stays while the disks of both followers take half a minute for a sync', () =>
    withWorkers(async (site, world) => {
      const leader = site.nodes.node;
      const { term } = leader.leadership();
      for (const id of NODES.filter((each) => each !== leader.nodeId))
        Object.assign(site.machines.disk(id).faults, { syncMinMs: 30_000, syncMaxMs: 30_000 });
      createLarge(site);
      await world.pause(25_000);
      expect((await check(site, 'members')).findings.map(({ code }) => code)).toEqual([
        'log_stands_still',
        'log_stands_still',
      ]);
      await world.pause(60_000);
      expect(leader.leadership()).toMatchObject({ term, established: true });
    }));
});

it('watches leave a follower that is left behind, although nobody reads there', () =>
  withWorkers(async (site, world) => {
    const leader = site.nodes.node.nodeId;
    const behind = NODES.find((id) => id !== leader);
    const connecting = { ...site.machines.begin('watcher'), endpoints: [`${behind}:7401`, `${leader}:7401`] };
    const seen = [];
    void new AdminWatch({ ...connecting, onNotification: (each) => seen.push(each) }).run();
    const first = { nextUint32: () => 0 };
    const { resources } = site.nodes.node.state;
    const router = new RouteWatch({
      ...connecting,
      random: first,
      resources: ['stream:large'],
      onChange() {},
      onError() {},
    });
    await world.pause(2_000);
    shape(site, behind, NODES, { maxFrameBytes: 1_400 });
    createLarge({ admin: clientOf(site, [leader]) });
    await world.pause(60_000);
    expect([resources.has('stream:large'), JSON.stringify(seen).includes('"large"')]).toEqual([true, true]);
    expect(router.routes.has('stream:large')).toBe(true);
  }));

it('a client asks its other endpoints before it says that there is no quorum', () =>
  withWorkers(async (site, world) => {
    site.setCut('n1', true);
    await world.pause(15_000);
    expect((await check({ admin: clientOf(site, ['n1']) }, 'leader')).ok).toBe(false);
    expect((await check({ admin: clientOf(site, NODES) }, 'leader')).ok).toBe(true);
    const { leaderId } = await clientOf(site, ['n1', 'n3']).call('cluster.status', { consistency: 'local' });
    expect(leaderId).toBe(site.nodes.leader.nodeId);
  }));

describe('a broker that is heard but gets no lease', () => {
  const THREE = { b1: null, b2: null, b3: null };
  const leaders = (site) =>
    site.rows.filter(({ shard }) => shard.startsWith('stream:s/')).map(({ leader }) => leader);

  it('loses its shards, is named, and gets its share back once its link works', () =>
    withBrokers(THREE, async (site, world) => {
      await site.produce({ replicationFactor: 3 });
      site.machines.network.link('n1', 'b1').maxFrameBytes = 1_400;
      createLarge(site);
      await world.pause(20_000);
      expect(leaders(site)).not.toContain('b1');
      // The leaders wait for its copies once, before they put them out of sync.
      await world.pause(12_000);
      await site.expectAppends(90_000, 2_000);
      expect(leaders(site)).not.toContain('b1');
      expect((await check(site, 'brokers')).detail).toContain('b1 reaches the nodes, but has got no lease');

      site.machines.network.link('n1', 'b1').maxFrameBytes = 0;
      await site.untilWell();
      expect(leaders(site)).toContain('b1');
      await site.verify();
    }));

  it('is only reported if most brokers share the fault', () =>
    withBrokers(THREE, async (site, world) => {
      await site.produce({ replicationFactor: 3 });
      const before = leaders(site);
      for (const id of site.ids) site.machines.network.link('n1', id).maxFrameBytes = 1_400;
      createLarge(site);
      await world.pause(60_000);
      expect(leaders(site)).toEqual(before);
      expect(
        (await check(site, 'brokers')).findings.filter(({ code }) => code === 'broker_without_lease'),
      ).toHaveLength(3);
    }));
});

describe('health notes', () => {
  const ZONES = { b1: 'eu-1a', b2: 'eu-1a', b3: 'eu-1b', b4: 'eu-1b', b5: 'eu-1c', b6: 'eu-1c' };

  it.each([
    [{ b7: 'EU_1a' }, 'b7 has the zone "EU_1a", which counts as another zone than "eu-1a"'],
    [{ b7: 'eu-1d' }, undefined],
    [{ b7: null }, 'b7 has no zone'],
    [{ B1: 'eu-1a' }, 'the ids B1 and b1 differ only in case'],
    [{ b7: 'eu-1a' }, undefined],
    [{ b7: 'eu-1d', b8: 'eu-1d' }, undefined],
  ])('about %j: %s', (added, text) =>
    withBrokers({ ...ZONES, ...added }, async (site) => {
      expect(await check(site, 'names')).toEqual(
        text && expect.objectContaining({ ok: true, detail: expect.stringContaining(text) }),
      );
    }),
  );

  it('a second process with the id of a connected broker, until it stops', () =>
    withBrokers({ b1: null }, async (site, world) => {
      await site.start('other', () => {}, { id: 'b1' });
      await world.pause(25_000);
      expect((await check(site, 'names')).detail).toMatch(
        /a second process at "other:9001" has been trying to register as b1/,
      );
      site.kill('other');
      await world.pause(20_000);
      expect(await check(site, 'names')).toBeUndefined();
    }));
});
