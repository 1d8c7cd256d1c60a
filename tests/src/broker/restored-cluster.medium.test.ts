import { describe, expect, it } from 'vitest';
import { inspectBrokerDirectory, undropCopies } from '../../../src/broker/index.ts';
import { exportCluster, recoverCluster } from '../../../src/cluster-file/index.ts';
import { recordElections } from '../../../src/node/index.ts';
import { historyChecks } from '../../../src/health/history.ts';
import { drained } from '../../support/drained.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';
import type { LocalQuorum } from '../../support/fakes/local-control-plane.ts';
import { RawBroker } from '../../support/clients/raw-broker.ts';
import { resource } from '../../support/rows.ts';
import { importOf } from '../apply/harness.ts';

const BROKERS = ['b1', 'b2'];
const DAY_MS = 24 * 3_600_000;

async function append(w: LoadedWorld, shard: string): Promise<void> {
  await w.until('a leader', () => w.state.assignments.get(shard)?.state === 'active');
  await w.advance(500);
  expect(await w.outcome(w.request('append', shard, { records: ['a', 'b', 'c'] }))).toMatchObject({
    offset: 0,
  });
}

/** Two brokers with a stream from before a backup of the nodes, and one from after it on each broker. */
async function withBackup() {
  const w = await LoadedWorld.start(2, { shards: 1 }, { settleMs: 0 });
  w.quorum.wallNow = () => 1 + Math.floor(w.world.nowMs);
  await append(w, 'stream:s/0');
  await w.write({ type: 'rebalance' });
  const restore = w.quorum.backup();
  await w.write({ type: 'createResource', resource: resource('newer', 2) });
  await append(w, 'stream:newer/0');
  await append(w, 'stream:newer/1');
  return { w, restore };
}

/** Replaces the nodes. Before any broker reaches them, they write that many revisions. */
async function replaceNodes(w: LoadedWorld, quorum: LocalQuorum, revisions = 0): Promise<void> {
  await w.loseQuorum(quorum);
  const election = { type: 'noteGroup', event: 'leader_elected', member: 'n1', term: quorum.term } as const;
  for (let i = 0; i < revisions; i++)
    quorum.write(i === 0 ? election : { type: 'rebalance' }, { deadlineMs: 1 });
  recordElections(quorum.leader!);
}

async function stores(w: LoadedWorld) {
  await w.outcome(Promise.all(BROKERS.map((id) => w.of(id).broker.stop())));
  const read = async (id: string) => {
    const process = w.process(id);
    const found = await inspectBrokerDirectory(w.disk(id).diskOf(process), 'data', process.random);
    return { id, content: await found!.check() };
  };
  return w.outcome(Promise.all(BROKERS.map(read)));
}

async function counts(w: LoadedWorld): Promise<{ kept: number; dropped: number }> {
  const contents = (await stores(w)).map(({ content }) => content);
  return {
    kept: contents.reduce((sum, { records }) => sum + records, 0),
    dropped: contents.flatMap(({ dropped }) => dropped).reduce((sum, { end }) => sum + end, 0),
  };
}

const health = (w: LoadedWorld) => w.outcome(historyChecks(w.quorum.leader!, 1_000));

describe('brokers of a cluster that went back in time', () => {
  it.each([
    ['run', 0, 'revision'],
    ['run', 200, 'that is not the one in this cluster'],
    ['restart', 0, 'revision'],
    ['restart', 200, 'that is not the one in this cluster'],
  ])(
    'keep their records if they %s and it has %i new revisions, and health says so',
    async (how, revisions, why) => {
      const { w, restore } = await withBackup();
      if (how === 'restart') for (const id of BROKERS) w.of(id).process.kill();
      await replaceNodes(w, restore(), revisions);
      if (how === 'restart') for (const id of BROKERS) w.add(id);
      await w.advance(20_000);
      expect(BROKERS.flatMap((id) => w.of(id).broker.serving)).toEqual([]);
      const [check] = await health(w);
      expect(check).toMatchObject({ name: 'history', ok: false });
      expect(check!.detail).toMatch(new RegExp(`b1 has seen .*${why}.*; b2 has seen .*import --stores`));
      expect(await counts(w)).toEqual({ kept: 9, dropped: 0 });
    },
  );

  it('serve again by themselves once the nodes have their newest disks', async () => {
    const { w, restore } = await withBackup();
    const newest = w.quorum.backup();
    await replaceNodes(w, restore());
    await w.advance(20_000);
    await replaceNodes(w, newest());
    await w.until('all serve', () => BROKERS.flatMap((id) => w.of(id).broker.serving).length === 3);
    expect(await health(w)).toEqual([]);
    expect(await counts(w)).toEqual({ kept: 9, dropped: 0 });
  });

  it('are taken over by a recovery, whose revisions begin again, and restart in it', async () => {
    const { w, restore } = await withBackup();
    const file = drained(exportCluster(w.state, 0));
    await replaceNodes(w, restore());
    await w.advance(5_000);
    const { brokers, resources, assignments, policy, recovers } = recoverCluster(file, await stores(w));
    await w.loseQuorum();
    for (const command of importOf({ brokers, resources, assignments }, { policy, recovers }))
      await w.write(command);
    for (let start = 0; start < 2; start++) {
      for (const id of BROKERS) w.add(id);
      await w.until('all serve', () => BROKERS.flatMap((id) => w.of(id).broker.serving).length === 3);
      expect(await counts(w)).toEqual({ kept: 9, dropped: 0 });
    }
  });
});

describe('brokers with records and no lineage', () => {
  it('are refused by a cluster that has only an export, and accepted by their own', async () => {
    const { w } = await withBackup();
    const { brokers, resources, assignments, policy } = drained(exportCluster(w.state, 0));
    await stores(w);
    const own = w.quorum.backup();
    for (const id of BROKERS) {
      const disk = w.disk(id).diskOf(w.process(id));
      const bytes = await w.outcome(disk.readFile('data/broker.json'));
      const { lineage: _lineage, ...identity } = JSON.parse(Buffer.from(bytes!).toString());
      await w.outcome(disk.replaceFile('data/broker.json', Buffer.from(JSON.stringify(identity))));
    }
    await w.loseQuorum();
    for (const command of importOf({ brokers, resources, assignments }, { policy })) await w.write(command);
    for (const id of BROKERS) w.add(id);
    await w.advance(5_000);
    expect((await health(w))[0]!.detail).toContain('b1 has records, but names no lineage');
    expect(await counts(w)).toEqual({ kept: 9, dropped: 0 });
    await replaceNodes(w, own());
    for (const id of BROKERS) w.add(id);
    await w.until('all serve', () => BROKERS.flatMap((id) => w.of(id).broker.serving).length === 3);
  });

  it.each([
    [{ storeId: 'used', starts: null }, {}, false],
    [{ storeId: 'used', starts: 4 }, {}, false],
    [{ storeId: 'new', starts: 1 }, {}, true],
    [{ storeId: null, starts: null }, {}, true],
    [{ storeId: 'used', starts: null }, { recovers: 0 }, true],
  ])('that only send %o are judged by it after an import with %o', async (store, options, isAccepted) => {
    const w = await LoadedWorld.start(1, { shards: 1 });
    const { brokers, resources, assignments, policy } = drained(exportCluster(w.state, 0));
    const { id, addresses, labels, zone, maxShards, weight } = w.row('b1');
    w.of('b1').process.kill();
    await w.loseQuorum();
    for (const command of importOf({ brokers, resources, assignments }, { policy, ...options }))
      await w.write(command);
    const broker = { id, addresses, labels, zone, maxShards, weight, ...store };
    const outcome = await w.ask('broker.register', { broker, incarnation: null }).then(
      () => 'accepted',
      (error) => error.data.reason,
    );
    expect(outcome).toBe(isAccepted ? 'accepted' : 'unknown_store');
  });
});

it('a broker that only names its store gets the copies of a file in which it never ran', async () => {
  const w = await LoadedWorld.start(1, { shards: 1 });
  const { brokers, resources, assignments, policy } = drained(exportCluster(w.state, 0));
  w.of('b1').process.kill();
  await w.loseQuorum();
  const written = { brokers: brokers.map((row) => ({ ...row, incarnation: 0 })), resources, assignments };
  for (const command of importOf(written, { policy })) await w.write(command);
  const broker = await RawBroker.open(w, 'n1');
  await broker.register('b1');
  expect(w.row('b1').imported).toBe(false);
});

describe('a copy that the cluster takes away', () => {
  async function withDeletedStream(): Promise<LoadedWorld> {
    const { w } = await withBackup();
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'newer', expectedRevision: null });
    await w.advance(3_000);
    return w;
  }

  it('stays on disk through restarts, until its time is over', async () => {
    const w = await withDeletedStream();
    expect(await counts(w)).toEqual({ kept: 3, dropped: 6 });
    for (const [keepDroppedMs, dropped] of [
      [DAY_MS, 6],
      [5_000, 0],
    ]) {
      const started = BROKERS.map((id) => w.broker(id, { keepDroppedMs }).broker);
      await w.advance(8_000);
      await w.outcome(Promise.all(started.map((broker) => broker.stop())));
      expect(await counts(w)).toEqual({ kept: 3, dropped });
    }
  });

  it('can be put back while the broker is stopped', async () => {
    const w = await withDeletedStream();
    await stores(w);
    const undrop = (id: string) => {
      const process = w.process(id);
      return undropCopies(w.disk(id).diskOf(process), 'data', process.random);
    };
    const shards = await w.outcome(Promise.all(BROKERS.map(undrop)));
    expect(shards.flat().sort()).toEqual(['stream:newer/0', 'stream:newer/1']);
    expect(await counts(w)).toEqual({ kept: 9, dropped: 0 });
  });
});
