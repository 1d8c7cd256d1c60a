import { describe, expect, it } from 'vitest';
import { CutSite, DROPPED_MS, REFUSED_MS } from '../../../sim/streams/cuts.ts';
import { playOut } from '../../../sim/world/play.ts';
import { SimWorld } from '../../../sim/world/world.ts';

const THREE = { b1: null, b2: null, b3: null };
const TWO = { b1: null, b2: null };

function play(brokers: Record<string, null>, scene: (site: CutSite) => Promise<void>): Promise<void> {
  const site = new CutSite(new SimWorld(1));
  return playOut(
    site.world,
    site.form(brokers).then(() => scene(site)),
    900_000,
  );
}

const ledBy = (site: CutSite, id: string) =>
  site.rows.filter(({ leader }) => leader === id).map(({ shard }) => shard);
const failing = async (site: CutSite) =>
  (await site.admin.call('cluster.health')).checks.filter(({ ok }) => !ok);
const unreachable = (site: CutSite) =>
  [...site.nodes.node.state.brokers.values()].flatMap((row) => (row.unreachable ? row.id : []));

function close(site: CutSite, id: string, how?: 'drop'): void {
  site.cut(site.ids, [id], how);
  site.closed.add(id);
}

/** Lets the appends under way end first, so that all copies are equal. */
async function closeWhileIdle(site: CutSite, id: string, how?: 'drop'): Promise<void> {
  site.closed.add(id);
  await site.world.pause(100);
  close(site, id, how);
}

async function expectServed(site: CutSite, withinMs: number): Promise<void> {
  await site.world.pause(withinMs);
  await site.expectAppends(5_000, 2_000);
  await site.verify();
}

/** The check `links` names the cause, and the conditions of the shards say what clients see. */
async function expectOutOfReach(site: CutSite, fields = {}): Promise<void> {
  const checks = await failing(site);
  expect(checks).toContainEqual(expect.objectContaining({ name: 'links' }));
  expect(checks).toContainEqual(
    expect.objectContaining({
      name: expect.stringMatching(/^(leaders|appends)$/),
      severity: 'outage',
      ...fields,
    }),
  );
}

describe('a broker with a wrong address', () => {
  it.each([1, 3])(
    'beside a replicated stream gets no leadership of a stream with %i copies until it is corrected',
    (replicationFactor) =>
      play(THREE, async (site) => {
        await site.produce({ replicationFactor: 3 });
        await site.join('b4', { advertise: 'b4:1' });
        await site.expectAppends(60_000, 2_000);
        await site.admin.call('resource.create', { name: 'new', shards: 8, replicationFactor });
        await site.world.pause(20_000);
        await site.expectRest(60_000);
        expect({ led: ledBy(site, 'b4'), rows: site.rows.length }).toEqual({ led: [], rows: 14 });
        expect(await failing(site)).toMatchObject([
          {
            name: 'links',
            severity: 'risk',
            detail: expect.stringMatching(
              /^b4 cannot be reached at b4:1 \(b4:1 refused the connection; tried by b1, b2, b3\)/,
            ),
            findings: [{ code: 'broker_unreachable', fields: { broker: 'b4', address: 'b4:1' } }],
          },
        ]);
        expect(site.warnings.filter((line) => line.startsWith('b1:'))).toEqual([
          expect.stringMatching(/cannot copy from b4 .*"address":"b4:1"/),
        ]);

        await site.brokers.get('b4')!.close();
        site.kill('b4');
        await site.join('b4');
        await site.untilWell();
        expect(ledBy(site, 'b4').length).toBeGreaterThanOrEqual(3);
      }),
  );

  it('loses the leaderships that it got with the first stream of a cluster', () =>
    play(TWO, async (site) => {
      await site.join('b3', { advertise: 'b3:1' });
      await site.world.pause(10_000);
      await site.admin.call('resource.create', { name: 's', shards: 6, replicationFactor: 3, minInSync: 2 });
      await site.world.pause(REFUSED_MS);
      expect({ led: ledBy(site, 'b3'), states: site.rows.map(({ state }) => state) }).toEqual({
        led: [],
        states: Array.from({ length: 6 }, () => 'active'),
      });
    }));

  it('is found out if another broker answers there', () =>
    play(THREE, async (site) => {
      await site.produce({ replicationFactor: 3 });
      await site.join('b4', { advertise: 'b1:9001' });
      await site.expectAppends(30_000, 2_000);
      const { items } = await site.admin.call('broker.list');
      expect(items[3]).toMatchObject({ unreachable: true, leaders: 0 });
      expect(items[3]!.brokenLinks![0]).toMatchObject({
        to: 'b4',
        reason: 'it answers "this is the address of broker b1"',
      });
    }));

  it('leads its share of an ephemeral resource, also beside a stream', () =>
    play(THREE, async (site) => {
      await site.admin.call('resource.create', {
        kind: 'cache',
        name: 'old',
        shards: 1,
        replicationFactor: 1,
        durable: false,
      });
      await site.join('b4', { advertise: 'b4:1' });
      await site.world.pause(30_000);
      expect({ failing: await failing(site), warnings: site.warnings }).toEqual({
        failing: [],
        warnings: [],
      });

      await site.admin.call('resource.create', { name: 's', shards: 1, replicationFactor: 2 });
      await site.world.pause(10_000);
      await site.admin.call('resource.create', {
        kind: 'cache',
        name: 'c',
        shards: 8,
        replicationFactor: 2,
        durable: false,
      });
      await site.world.pause(30_000);
      await site.expectRest(60_000);
      expect(unreachable(site)).toEqual(['b4']);
      expect(ledBy(site, 'b4').filter((shard) => shard.startsWith('cache:c/'))).toHaveLength(2);
    }));

  it('gets no shard from a broker that stops before the first check', () =>
    play(THREE, async (site) => {
      await site.produce({ replicationFactor: 3, minInSync: 2 });
      site.closed.add('b1').add('b2').add('b3');
      await site.brokers.get('b1').close();
      site.kill('b1');
      await site.join('b1', { advertise: 'b1:1' });
      while (!site.rows.every(({ inSync }) => inSync.includes('b1'))) await site.world.pause(10);
      await site.brokers.get('b2').close();
      expect(ledBy(site, 'b1')).toEqual([]);
    }));

  it('is the last choice in a failover', () =>
    play(THREE, async (site) => {
      await site.produce({ replicationFactor: 3, minInSync: 2 });
      close(site, 'b3');
      await site.world.pause(30_000);
      await site.admin.call('broker.maintenance', { id: 'b2' });
      await site.world.pause(10_000);
      site.kill('b1');
      for (const each of site.producers) each.start();
      await expectServed(site, 10_000);
      expect(ledBy(site, 'b2')).toHaveLength(6);
    }));
});

it('a sound broker is not marked on the word of the only other one', () =>
  play({ b1: null, b2: null }, async (site) => {
    await site.produce({ replicationFactor: 2 });
    site.cut(['b1'], ['b2']);
    await site.world.pause(30_000);
    expect(unreachable(site)).toEqual([]);
    expect((await failing(site)).find(({ name }) => name === 'links').detail).toContain('b1 cannot reach b2');
  }));

describe('a cluster in which no broker reaches any other', () => {
  const playApart = (scene: (site: CutSite) => Promise<void>) =>
    play(THREE, async (site) => {
      site.cut(['b1', 'b2', 'b3'], ['b1', 'b2', 'b3']);
      for (const id of site.ids) {
        site.kill(id);
        await site.join(id, { zone: `zone-${id}` });
      }
      await site.world.pause(15_000);
      expect({ marked: unreachable(site), warnings: site.warnings }).toEqual({ marked: [], warnings: [] });
      await scene(site);
    });

  it.each([
    [{}, [2, 2, 2]],
    [{ leaderZones: ['zone-b2'] }, [0, 6, 0]],
  ])('places new shards as usual: %j', (settings, leaders) =>
    playApart(async (site) => {
      await site.admin.call('resource.create', { name: 's', shards: 6, replicationFactor: 1, ...settings });
      await site.world.pause(15_000);
      expect(site.ids.map((id) => ledBy(site, id).length)).toEqual(leaders);
    }),
  );

  it('places new shards as usual just after a restart', () =>
    playApart(async (site) => {
      await site.produce({ replicationFactor: 1 });
      await site.brokers.get('b1')!.close();
      site.kill('b1');
      await site.join('b1', { zone: 'zone-b1' });
      while (site.nodes.node.state.brokers.get('b1')!.lifecycle !== 'live') await site.world.pause(10);
      await site.admin.call('resource.create', { name: 'new', shards: 6, replicationFactor: 1 });
      await site.world.pause(15_000);
      expect(site.ids.map((id) => ledBy(site, id).length)).toEqual([4, 4, 4]);
    }));

  it('has a note while a single copy cannot move', () =>
    playApart(async (site) => {
      await site.produce({ replicationFactor: 1 });
      await site.admin.call('broker.drain', { id: 'b1' });
      await site.world.pause(10_000);
      const { checks } = await site.admin.call('cluster.health');
      expect(checks.find(({ name }) => name === 'links')).toMatchObject({
        ok: true,
        detail: expect.stringMatching(/^Note: b[23] cannot reach b1/),
      });
      expect(unreachable(site)).toEqual([]);
    }));

  it('is healthy until a stream has several copies', () =>
    playApart(async (site) => {
      await site.produce({ replicationFactor: 1 });
      expect(await failing(site)).toEqual([]);

      await site.admin.call('resource.create', { name: 'copied', shards: 3, replicationFactor: 3 });
      await site.world.pause(15_000);
      await expectOutOfReach(site);
    }));
});

describe('sites in separate networks', () => {
  const playSites = (scene: (site: CutSite) => Promise<void>) =>
    play({}, async (site) => {
      const ids = ['a1', 'b1', 'c1', 'a2', 'b2', 'c2'];
      for (const id of ids)
        site.cut(
          [id],
          ids.filter((other) => other[0] !== id[0]),
        );
      for (const [n, id] of ids.entries()) await site.join(id, { zone: id[0]!, labels: { host: `h${n}` } });
      for (const name of ['a', 'b', 'c']) {
        const constraints = { zones: [name] };
        await site.admin.call('resource.create', { name, shards: 2, replicationFactor: 2, constraints });
      }
      await site.world.pause(15_000);
      await scene(site);
    });

  it('do not check each other, and can hand their shards over', () =>
    playSites(async (site) => {
      expect({ failing: await failing(site), warnings: site.warnings }).toEqual({
        failing: [],
        warnings: [],
      });
      await site.admin.call('broker.maintenance', { id: 'a1' });
      await site.world.pause(5_000);
      expect(ledBy(site, 'a1')).toEqual([]);
    }));

  it('forget their failed links once no stream spans them', () =>
    playSites(async (site) => {
      const links = async () =>
        (await site.admin.call('cluster.health')).checks.find(({ name }) => name === 'links');
      await site.admin.call('resource.create', { name: 'slip', shards: 6, replicationFactor: 2 });
      await site.world.pause(10_000);
      expect(await links()).toMatchObject({ ok: false });
      await site.admin.call('resource.delete', { name: 'slip' });
      await site.world.pause(5_000);
      expect(await links()).toBeUndefined();
    }));
});

it('the advice for a marked broker also names those that have tried, since they may all be at fault', () =>
  play(THREE, async (site) => {
    await site.produce({ replicationFactor: 3, minInSync: 2 });
    site.cut(['b2', 'b3'], site.ids);
    await site.world.pause(20_000);
    expect((await failing(site)).find(({ name }) => name === 'links')!.detail).toMatch(
      /firewall of b1.* If those are right, check that b1 is not short of CPU, and the outgoing connections of b2, b3 /,
    );
  }));

it('a broker that cannot dial takes no leadership from the others, and both ends are named', () =>
  play(THREE, async (site) => {
    await site.produce({ replicationFactor: 2, minInSync: 2 });
    const before = site.rows.map(({ leader }) => leader);
    site.cut(['b1'], site.ids);
    await site.world.pause(60_000);
    expect({ leaders: site.rows.map(({ leader }) => leader), unreachable: unreachable(site) }).toEqual({
      leaders: before,
      unreachable: [],
    });
    const text = (await failing(site)).map(({ detail }) => detail).join('\n');
    expect(text).toMatch(/b1 cannot reach b[23] at b[23]:9001/);
    expect(text).not.toMatch(/is behind|start missing brokers/);
    const { shard } = site.rows.find(({ inSync }) => inSync.length === 1)!;
    expect((await site.admin.call('shard.explain', { shard })).place).toContainEqual(
      expect.stringMatching(/^b1 cannot reach/),
    );
  }));

describe('a leader whose port is closed', () => {
  it.each([
    { replicationFactor: 3, minInSync: 2 },
    { replicationFactor: 2, minInSync: 2 },
  ])('gives up its idle shards, with %j', (stream) =>
    play(THREE, async (site) => {
      await site.produce(stream);
      await closeWhileIdle(site, 'b1');
      await site.expectAppends(40_000, REFUSED_MS);
      expect(ledBy(site, 'b1')).toEqual([]);
      site.heal();
      await site.untilWell();
      expect(ledBy(site, 'b1')).toHaveLength(2);
      await site.verify();
    }),
  );

  it.each([2, 3])(
    'keeps its idle shards with %i copies and minInSync 1, until maintenance',
    (replicationFactor) =>
      play(THREE, async (site) => {
        await site.produce({ replicationFactor, minInSync: 1 });
        const led = ledBy(site, 'b1');
        await closeWhileIdle(site, 'b1');
        await site.world.pause(40_000);
        expect(ledBy(site, 'b1')).toEqual(led);
        await expectOutOfReach(site);
        await site.admin.call('broker.maintenance', { id: 'b1' });
        await expectServed(site, 5_000);
      }),
  );

  it('gets no leaderships back for a while after the second time', () =>
    play(THREE, async (site) => {
      await site.produce({ replicationFactor: 3, minInSync: 2 });
      const ledAfterCut = async () => {
        close(site, 'b1');
        await site.world.pause(15_000);
        site.heal();
        await site.world.pause(30_000);
        return ledBy(site, 'b1').length;
      };
      expect([await ledAfterCut(), await ledAfterCut()]).toEqual([2, 0]);
      await site.world.pause(120_000);
      expect(ledBy(site, 'b1')).toHaveLength(2);
    }));

  it('does not leave a shard to a copy that has missed a heartbeat', () =>
    play(TWO, async (site) => {
      await site.produce({ replicationFactor: 2, minInSync: 1 });
      const led = ledBy(site, 'b1');
      await closeWhileIdle(site, 'b1');
      await site.world.pause(15_000);
      site.machines.network.setCut('b2', 'n1', true);
      await site.world.pause(2_600);
      await site.admin.call('broker.maintenance', { id: 'b1' });
      await site.world.pause(15_000);
      expect(site.rows.filter(({ shard }) => led.includes(shard))).toMatchObject(
        led.map(() => ({ leader: 'b1', inSync: expect.arrayContaining(['b1']) })),
      );
    }));

  it('keeps a shard whose appends it acknowledges alone, and every way to remove it says so', () =>
    play(THREE, async (site) => {
      await site.produce({ replicationFactor: 3 });
      const led = ledBy(site, 'b1');
      site.cut(site.ids, ['b1']);
      await site.expectAppends(40_000, REFUSED_MS);
      const wayOut =
        /no other copy is known to have every acknowledged record .* correct its --advertise or the firewall/;
      await expect(site.admin.call('broker.evict', { id: 'b1' })).rejects.toThrow(wayOut);
      await site.admin.call('broker.drain', { id: 'b1' });
      site.cut(['b4'], ['b1']);
      await site.join('b4');
      await site.expectAppends(40_000, 3_000);
      expect(ledBy(site, 'b1')).toEqual(led);
      await expectOutOfReach(site, { shards: 2 });
      expect((await site.admin.call('shard.explain', { shard: led[0]! })).waiting).toContainEqual({
        reason: 'unreachable',
        detail: expect.stringMatching(wayOut),
      });
      await site.verify();
      await site.brokers.get('b1')!.close();
      expect(site.warnings).toContainEqual(expect.stringMatching(wayOut));
    }));

  it.each(
    [0, 3_000, 12_000, 60_000].flatMap((afterMs) =>
      [undefined, 'drop' as const].map((how) => ({ afterMs, how })),
    ),
  )('leaves its shards to its only follower when it stops, with %j', ({ afterMs, how }) =>
    play(TWO, async (site) => {
      await site.produce({ replicationFactor: 2 });
      await closeWhileIdle(site, 'b1', how);
      await site.world.pause(afterMs);
      await site.brokers.get('b1')!.close();
      site.kill('b1');
      await expectServed(site, 2_000);
    }),
  );

  it.each(['broker.drain', 'broker.maintenance'] as const)(
    'leaves a shard below minInSync to the copy that it has put out of sync, after %s',
    (method) =>
      play(TWO, async (site) => {
        await site.produce({ replicationFactor: 2, minInSync: 2 });
        site.cut(['b2'], ['b1']);
        await site.world.pause(60_000);
        expect(site.rows.filter(({ inSync }) => inSync.join() === 'b1')).toHaveLength(3);
        await site.admin.call(method, { id: 'b1' });
        await expectServed(site, 5_000);
      }),
  );

  it('can be evicted', () =>
    play({ ...THREE, b4: null }, async (site) => {
      await site.produce({ replicationFactor: 3, minInSync: 2 });
      close(site, 'b1', 'drop');
      await site.world.pause(DROPPED_MS);
      await site.admin.call('broker.evict', { id: 'b1' });
      await expectServed(site, 10_000);
    }));

  it('does not leave a shard to a copy that has come back empty', () =>
    play(TWO, async (site) => {
      await site.produce({ replicationFactor: 2, minInSync: 2 });
      const led = ledBy(site, 'b1');
      site.cut(['b2'], ['b1']);
      await site.world.pause(30_000);
      site.kill('b2');
      site.machines.disk('b2').wipe();
      await site.join('b2');
      await site.world.pause(30_000);
      await site.admin.call('broker.maintenance', { id: 'b1' });
      await site.world.pause(30_000);
      expect(site.rows.filter(({ shard }) => led.includes(shard))).toMatchObject(
        led.map(() => ({ leader: 'b1', inSync: ['b1'] })),
      );
    }));
});

it('a leader keeps its shards while both followers lag because of their disks', () =>
  play(THREE, async (site) => {
    await site.produce({ replicationFactor: 3, minInSync: 2 });
    const led = ledBy(site, 'b1');
    for (const id of ['b2', 'b3'])
      Object.assign(site.machines.disk(id).faults, { syncMinMs: 12_000, syncMaxMs: 15_000 });
    await site.world.pause(40_000);
    expect(ledBy(site, 'b1')).toEqual(expect.arrayContaining(led));
    expect(site.warnings.filter((line) => /cannot (copy|reach)/.test(line))).toEqual([]);
  }));
