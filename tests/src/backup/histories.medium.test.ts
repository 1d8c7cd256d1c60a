// Each way back, with what a user must see afterwards (docs/internals/histories.md).
import { describe, expect, it } from 'vitest';
import { hasFeature } from '../../../placement/model/features.ts';
import { continues, decodeBackup, readDescent, isRestoredFrom } from '../../../src/backup/index.ts';
import { withRecords } from '../../../src/broker/index.ts';
import { historyChecks } from '../../../src/health/history.ts';
import { resource } from '../../support/rows.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';
import { RestoredWorld } from './restored-world.ts';

const SHARD = 'stream:orders/0';
const MAY_EXIT = { onStopped() {} };

class World extends RestoredWorld {
  static async with(brokers: readonly string[], settings = {}): Promise<World> {
    const w = await World.start(brokers);
    const orders = resource('orders', 1, { replicationFactor: brokers.length, ...settings });
    await w.write({ type: 'createResource', resource: orders });
    await w.calm();
    await w.append();
    return w;
  }

  get row() {
    return this.state.assignments.get(SHARD)!;
  }

  /** The failing checks about records that no shard serves, by name. */
  async findings(): Promise<Record<string, string>> {
    const checks = await this.outcome(historyChecks(this.node, 1_000));
    return Object.fromEntries(checks.map(({ name, detail }) => [name, detail]));
  }

  async restartNode(snapshot = this.disk('n1').copy()): Promise<void> {
    this.kill(this.life);
    this.disk('n1').restore(snapshot);
    await this.startNode();
  }

  async keptOn(id: string): Promise<string[]> {
    await this.stopBrokers(id);
    const { disk, random } = this.place(id);
    const records = await this.outcome(
      withRecords({ disk, random, path: 'data' }, (store) =>
        Promise.all(
          store.dropped.filter(({ kept }) => kept).map((log) => store.readDropped(log, 0, log.end)),
        ),
      ),
    );
    return records.flat().map(({ payload }) => Buffer.from(payload).toString());
  }

  /** Lets the follower lead without the last record, which the old leader then keeps aside. */
  async displace(): Promise<string> {
    const [full, behind] = [this.row.leader, this.row.replicas.find((id) => id !== this.row.leader)!];
    await this.stopBrokers(behind);
    await this.until('one copy in sync', () => this.row.inSync.length === 1, 60_000);
    await this.append();
    await this.stopBrokers(full);
    this.startBroker(behind);
    await this.advance(20_000);
    const params = {
      shard: SHARD,
      from: behind,
      expectedGeneration: null,
      dryRun: false,
      request: null,
      by: 'test',
    };
    await this.outcome(this.node.askLeader('shard.adopt', params, 10_000));
    this.startBroker(full);
    await this.until('the report', () => this.state.brokers.get(full)?.kept !== undefined);
    await this.calm();
    return full;
  }
}

const descent = (file: Buffer) => readDescent(decodeBackup(file, 'the file').state);

describe('an epoch', () => {
  it('is above all earlier ones after the node has gone back to a snapshot', async () => {
    const w = await World.with(['b1', 'b2']);
    const [first, second] = [w.row.leader, w.row.replicas.find((id) => id !== w.row.leader)!];
    const snapshot = w.disk('n1').copy();
    await w.stopBrokers(first);
    await w.until('a failover', () => w.row.leader === second && w.row.state === 'active');
    const { epoch } = w.row;
    await w.stopBrokers(second);
    await w.restartNode(snapshot);
    w.startBroker(first);
    await w.until('a new leadership', () => w.state.brokers.get(first)!.incarnation === 2);
    await w.calm();
    expect(w.row.epoch).toBeGreaterThan(epoch);
  });

  it('is above all earlier ones in a cluster that has formed empty', async () => {
    const w = await World.with(['b1']);
    const { epoch } = w.row;
    await w.stopBrokers('b1');
    await w.formEmpty();
    w.startBroker('b2');
    await w.create('orders', 1);
    expect(w.row.epoch).toBeGreaterThan(epoch);
  });
});

it('the leader of a new cluster takes up its duties only once epochs come from the clock', async () => {
  const w = new ServerWorld();
  const lives = ['n1', 'n2', 'n3'].map((id) => w.begin(id));
  await w.until('a leader', () => w.leader(lives) !== undefined);
  expect(hasFeature(w.leader(lives)!.running.node.state, 'clockEpochs')).toBe(true);
});

it('a broker keeps what it has acknowledged from two copies that have gone back together', async () => {
  const w = await World.with(['b1', 'b2', 'b3']);
  const full = w.row.leader;
  const snapshots = w.row.replicas.filter((id) => id !== full).map((id) => [id, w.disk(id).copy()] as const);
  await w.append();
  await w.advance(3_000);
  await w.stopBrokers('b1', 'b2', 'b3');
  for (const [id, snapshot] of snapshots) {
    w.disk(id).restore(snapshot);
    w.startBroker(id);
  }
  await w.until('a failover', () => w.row.leader !== full && w.row.state === 'active', 60_000);
  w.startBroker(full);
  await w.until('three copies in sync', () => w.row.inSync.length === 3);
  await w.advance(3_000);
  expect((await w.findings())['kept']).toContain(`${full} keeps 1 copy with 2 records`);
  expect(await w.keptOn(full)).toEqual(w.acknowledged.get(SHARD));
});

describe('a backup', () => {
  it('is continued by later ones, also across restores, and by no earlier one', async () => {
    const w = await World.with(['b1']);
    const first = await w.backup();
    await w.create('more', 1);
    const second = await w.backup();
    await w.restore(second);
    await w.restore(await w.backup());
    const third = descent(await w.backup());
    expect([first, second].map((file) => continues(third, descent(file)))).toEqual([true, true]);
    expect(continues(descent(second), descent(first))).toBe(true);
    expect(continues(descent(first), descent(second))).toBe(false);
  });

  it('is not continued by an empty cluster, however many brokers and revisions that has', async () => {
    const w = await World.with(['b1']);
    const good = descent(await w.backup());
    await w.stopBrokers('b1');
    await w.formEmpty();
    w.startBroker('b2');
    for (const name of ['orders', 'a', 'b', 'c']) await w.create(name, 2);
    const empty = descent(await w.backup());
    expect(empty.revision).toBeGreaterThan(good.revision);
    expect([continues(empty, good), isRestoredFrom(empty, good)]).toEqual([false, false]);
  });

  it('is not continued by nodes that have gone back, nor by the restore of an earlier file', async () => {
    const w = await World.with(['b1']);
    const [snapshot, earlier] = [w.disk('n1').copy(), await w.backup()];
    await w.create('more', 1);
    const good = descent(await w.backup());
    await w.stopBrokers('b1');
    await w.restartNode(snapshot);
    for (let i = 0; i < 20; i++) await w.write({ type: 'createResource', resource: resource(`r${i}`, 1) });
    const goneBack = descent(await w.backup());
    expect(goneBack.revision).toBeGreaterThan(good.revision);
    expect([continues(goneBack, good), isRestoredFrom(goneBack, good)]).toEqual([false, false]);
    await w.restore(earlier);
    const restored = descent(await w.backup());
    expect([continues(restored, good), isRestoredFrom(restored, good)]).toEqual([false, true]);
  });
});

describe('health', () => {
  it('names a refused broker that has exited, across restarts and new brokers, until it is dismissed', async () => {
    const w = await World.with(['b1']);
    await w.stopBrokers('b1');
    await w.formEmpty();
    w.startBroker('b1', MAY_EXIT);
    w.startBroker('b2');
    await w.advance(5_000);
    await w.restartNode();
    expect((await w.findings())['history']).toContain('b1 last belonged to another cluster');
    await w.write({ type: 'dismissRecords', broker: 'b1' });
    expect(await w.findings()).toEqual({});
  });

  it('names a broker that ran on while the node lost its disk, until a restore lets it in', async () => {
    const w = await World.with(['b1']);
    await w.stopBrokers('b1');
    w.startBroker('b1', MAY_EXIT);
    await w.advance(10_000);
    await w.formEmpty();
    await w.advance(5_000);
    await w.restartNode();
    expect((await w.findings())['history']).toContain('b1 last belonged to another cluster');
    await w.stopBrokers('b1');
    await w.restore(await w.backup());
    w.startBroker('b1');
    await w.advance(30_000);
    expect([await w.findings(), await w.read()]).toEqual([{}, w.acknowledged]);
  });

  it('names kept copies after their broker has returned on an empty directory', async () => {
    const w = await World.with(['b1', 'b2']);
    const full = await w.displace();
    await w.stopBrokers(full);
    w.startBroker(full, { dataDir: 'another' });
    await w.advance(20_000);
    expect((await w.findings())['kept']).toContain(
      `${full} kept 1 copy with 2 records (${SHARD}) aside in an earlier`,
    );
    await w.write({ type: 'dismissRecords', broker: full });
    expect(await w.findings()).toEqual({});
  });

  it('names kept copies while their broker restarts on an older copy of its directory', async () => {
    const w = await World.with(['b1', 'b2']);
    const older = w.disk(w.row.leader).copy();
    const full = await w.displace();
    await w.stopBrokers(full);
    w.disk(full).restore(older);
    for (let starts = 0; starts < 3; starts++) {
      w.startBroker(full);
      await w.advance(20_000);
      expect((await w.findings())['kept']).toContain(`${full} kept 1 copy with 2 records`);
      await w.stopBrokers(full);
    }
  });

  it('names kept copies after their stream was deleted, and no dismissal hides those of a broker that runs', async () => {
    const w = await World.with(['b1', 'b2']);
    const full = await w.displace();
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'orders', expectedRevision: null });
    await w.advance(5_000);
    await w.write({ type: 'dismissRecords', broker: full }).catch(() => {});
    expect((await w.findings())['kept']).toContain(`${full} keeps 1 copy with 2 records`);
  });

  it('names what a leader has acknowledged while it was cut off and its stream was deleted', async () => {
    const w = await World.with(['b1'], { exclusive: false });
    const cut = (isCut: boolean) => [
      w.network.setCut('b1', 'n1', isCut),
      w.network.setCut('n1', 'b1', isCut),
    ];
    cut(true);
    await w.advance(10_000);
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'orders', expectedRevision: null });
    await w.outcome(w.brokers.get('b1')!.append(SHARD, [Buffer.from('late')]));
    cut(false);
    await w.advance(30_000);
    expect((await w.findings())['kept']).toContain('b1 keeps 1 copy');
    expect(await w.keptOn('b1')).toContain('late');
  });
});

it('a stream that a restore takes from its brokers stays non-exclusive', async () => {
  const w = await World.with(['b1']);
  const file = await w.backup();
  await w.write({ type: 'createResource', resource: resource('later', 1, { exclusive: false }) });
  await w.calm();
  await w.restore(file);
  await w.until('the stream', () => w.state.resources.has('stream:later'), 60_000);
  expect(w.state.resources.get('stream:later')?.exclusive).toBe(false);
});

it('a replaced leader that returns keeps the records that its stream lacks, and health names them', async () => {
  const w = await RestoredWorld.start([]);
  const exits: string[] = [];
  w.startBroker('b1', { onStopped: ({ message }) => exits.push(message) });
  await w.write({ type: 'createResource', resource: resource('orders', 1, { exclusive: false }) });
  await w.calm();
  await w.append();
  const cut = (isCut: boolean) => [w.network.setCut('b1', 'n1', isCut), w.network.setCut('n1', 'b1', isCut)];
  cut(true);
  w.startBroker('spare', { id: 'b1' });
  await w.until('the new disk', () => w.state.assignments.get(SHARD)?.inSync.length === 0);
  await w.write({ type: 'abandonShard', shard: SHARD, expectedGeneration: null });
  await w.calm();
  await w.append();

  cut(false);
  await w.until('the end of the old process', () => exits.length > 0);
  await w.stopBrokers('b1');
  expect(await w.outcome(historyChecks(w.node, 1_000))).toMatchObject([
    { name: 'kept', detail: expect.stringContaining('b1 kept 1 copy with 2 records (stream:orders/0)') },
  ]);
  expect((await w.contentOf('b1')).dropped).toMatchObject([{ shard: SHARD, end: 2, kept: true }]);
});
