import { describe, expect, it } from 'vitest';
import { restoredState } from '../../../src/apply/index.ts';
import { decodeBackup, recoverDirectory, restoreDirectory } from '../../../src/backup/index.ts';
import { undropCopies, withRecords } from '../../../src/broker/index.ts';
import { joinCluster } from '../../../src/client/index.ts';
import { historyChecks } from '../../../src/health/history.ts';
import { withRestoreWait } from '../../../src/health/restore.ts';
import { twinChecks } from '../../../src/health/twins.ts';
import { resource } from '../../support/rows.ts';
import { RestoredWorld } from './restored-world.ts';

const ORDERS = 'stream:orders/0';
const named = { kind: 'stream', expectedRevision: null } as const;

const health = async (w: RestoredWorld) =>
  Object.fromEntries(
    (await w.outcome(historyChecks(w.node, 1_000))).map(({ name, detail }) => [name, detail]),
  );
const names = (w: RestoredWorld) => [...w.state.resources.values()].map(({ name }) => name).sort();
const rename = (w: RestoredWorld, name: string, to: string) =>
  w.write({ type: 'renameResource', ...named, name, to });
const declare = (w: RestoredWorld, name: string, more = {}) =>
  w.write({ type: 'createResource', resource: resource(name, 1, more) });

function adopt(w: RestoredWorld, from: string) {
  const params = { shard: ORDERS, from, dryRun: false, expectedGeneration: null, request: null };
  return w.outcome(w.node.askLeader('shard.adopt', params, 10_000));
}

function startWorker(w: RestoredWorld, id: string, shards = 1) {
  const process = w.process(id);
  const machine = { net: w.network.netOf(process), clock: process.clock, random: process.random };
  const options = { id, endpoints: ['n1:7401'], resources: { jobs: { shards } }, onError() {} };
  return w.outcome(joinCluster({ ...options, ...machine })).then((worker) => ({ worker, process }));
}

/** `behind` has one record and runs. `full` has three, and is away. */
async function withLostLeader() {
  const w = await RestoredWorld.start(['b1', 'b2']);
  await w.create('orders', 1, 2);
  await w.append();
  const backup = await w.backup();
  const { leader: full, replicas } = w.state.assignments.get(ORDERS)!;
  const behind = replicas.find((id) => id !== full)!;
  await w.stopBrokers(behind);
  await w.advance(15_000);
  await w.append();
  await w.append();
  await w.stopBrokers(full);
  w.startBroker(behind);
  await w.advance(15_000);
  return { w, full, behind, backup };
}

/** Lets the broker run for longer than it keeps a copy that is only dropped. Returns what it has set aside then. */
async function asideAfterReturn(w: RestoredWorld, id: string, options = {}) {
  w.startBroker(id, { keepDroppedMs: 1_000, ...options });
  await w.advance(15_000);
  await w.stopBrokers(id);
  return (await w.contentOf(id)).dropped;
}

describe('records that a decision displaces', () => {
  const kept = [{ shard: ORDERS, end: 3, kept: true }];

  it('are kept after an adoption, logged, and named by health even while their broker is away', async () => {
    const { w, full, behind } = await withLostLeader();
    await adopt(w, behind);
    const warnings: string[] = [];
    const log = { info() {}, warn: (_: object, message: string) => void warnings.push(message) };
    expect(await asideAfterReturn(w, full, { log })).toMatchObject(kept);
    expect(warnings).toEqual([expect.stringContaining('set aside until an operator deletes it')]);
    expect((await w.contentOf(full)).logs).toMatchObject([{ shard: ORDERS, end: 1 }]);
    w.kill(w.life);
    await w.startNode();
    expect((await health(w)).kept).toContain(`${full} keeps 1 copy with 3 records (${ORDERS}) aside`);
    expect(await asideAfterReturn(w, full, { deleteKept: true, log })).toMatchObject(kept);
    expect(warnings.at(-1)).toContain(`evenkeel broker delete-kept data ${ORDERS}`);
    const { disk, random } = w.place(full);
    await w.outcome(
      withRecords({ disk, path: 'data', random }, (store) => store.deleteDropped(store.dropped)),
    );
    expect(await asideAfterReturn(w, full)).toEqual([]);
    expect(await health(w)).toEqual({});
  });

  it('are kept although the shard no longer names their broker, and through an undrop and a deletion', async () => {
    const { w, full, behind } = await withLostLeader();
    await adopt(w, behind);
    w.startBroker('b3');
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: { restoreAfterMs: 1_000 } });
    await w.write({ type: 'setDrain', broker: full, drain: true });
    await w.until('a new copy', () => !w.state.copies.has(full));
    expect(await asideAfterReturn(w, full)).toMatchObject(kept);
    const { disk, random } = w.place(full);
    expect(await w.outcome(undropCopies(disk, 'data', random))).toEqual([ORDERS]);
    await w.write({ type: 'deleteResource', ...named, name: 'orders' });
    expect(await asideAfterReturn(w, full)).toMatchObject(kept);
  });

  it('are kept after an abandonment, even by a broker that runs with --delete-kept', async () => {
    const { w, full } = await withLostLeader();
    await w.write({ type: 'abandonShard', shard: ORDERS, expectedGeneration: null });
    await w.advance(5_000);
    expect(await asideAfterReturn(w, full, { deleteKept: true })).toMatchObject(kept);
  });

  it.each(['adopt', 'evict'])(
    'are kept if their broker returned once after a restore, and then: %s',
    async (way) => {
      const { w, full, behind, backup } = await withLostLeader();
      await w.stopBrokers(behind);
      await w.restore(backup);
      w.startBroker(full);
      await w.advance(10_000);
      await w.stopBrokers(full);
      w.startBroker(behind);
      await w.advance(15_000);
      if (way === 'adopt') await adopt(w, behind);
      else await w.write({ type: 'evictBroker', broker: full, unresponsive: null, force: true, unheard: [] });
      await w.calm();
      if (way === 'evict') await w.write({ type: 'readmitBroker', broker: full });
      expect(await asideAfterReturn(w, full)).toMatchObject(kept);
    },
  );

  it('are kept if a restore has undone the adoption that displaced them', async () => {
    const { w, full, behind, backup } = await withLostLeader();
    await adopt(w, behind);
    await w.calm();
    w.acknowledged.get(ORDERS)!.length = 1;
    await w.append();
    await w.restore(backup);
    await w.advance(5_000);
    expect(await asideAfterReturn(w, full)).toMatchObject(kept);
  });

  it('are deleted by --delete-kept if a restored cluster has gone on without their broker', async () => {
    const { w, full, behind, backup } = await withLostLeader();
    await w.restore(backup);
    await w.advance(27_000);
    await adopt(w, behind);
    await w.calm();
    expect(await asideAfterReturn(w, full)).toMatchObject([{ ...kept[0], unclaimed: true }]);
    expect(await asideAfterReturn(w, full, { deleteKept: true })).toEqual([]);
  });

  it('do not include a copy that merely moves away after a restore', async () => {
    const w = await RestoredWorld.start(['b1']);
    await w.create('orders', 1);
    await w.append();
    await w.restore(await w.backup());
    w.startBroker('b2');
    await w.calm();
    await w.drain('b1');
    expect(await health(w)).toEqual({});
  });
});

it('an adoption is refused while a connected broker has more', async () => {
  const { w, full, behind, backup } = await withLostLeader();
  w.startBroker('b3');
  await w.advance(3_000);
  await w.stopBrokers('b3');
  await w.restore(backup);
  w.startBroker(full);
  await w.advance(27_000);
  await expect(adopt(w, behind)).rejects.toThrow(
    `${full} is connected and has a newer copy of ${ORDERS}, with 3 records`,
  );
  await adopt(w, full);
  await w.calm();
  expect(await w.read()).toEqual(w.acknowledged);
});

describe('a cluster that has formed empty', () => {
  async function formedEmpty() {
    const w = await RestoredWorld.start(['b1']);
    for (const name of ['orders', 'audit']) await w.create(name, 1);
    await w.append();
    await w.stopBrokers('b1');
    await w.formEmpty();
    for (let i = 0; i < 30; i++)
      await w.write({ type: 'setPolicy', expectedRevision: null, patch: { settleMs: i } });
    await declare(w, 'orders', { protected: true });
    return w;
  }

  it('fails a check that names the way out, long after the refused broker has exited', async () => {
    const w = await formedEmpty();
    w.startBroker('b1', { onStopped() {} });
    await w.advance(700_000);
    expect((await health(w)).history).toMatch(/formed empty.*b1 .*evenkeel restore/);
  });

  it.each(['restore', 'recover'])('drops nothing after a %s, even if a worker had joined it', async (way) => {
    const w = await formedEmpty();
    await startWorker(w, 'w1');
    await (way === 'restore' ? w.restore(await w.backup()) : w.recover());
    w.startBroker('b1');
    await w.until('both streams', () => w.state.resources.has('stream:audit'));
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
    expect(w.state.resources.get('stream:orders')).toMatchObject({ protected: true });
  });
});

it('a recovery of nodes that went back in time keeps a stream whose revision they have passed again', async () => {
  const w = await RestoredWorld.start(['b1']);
  w.kill(w.life);
  const image = w.disk('n1').copy();
  await w.startNode();
  await w.create('orders', 1);
  await w.append();
  await w.stopBrokers('b1');
  w.kill(w.life);
  w.disk('n1').restore(image);
  await w.startNode();
  for (let i = 0; i < 50; i++)
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: { settleMs: i } });
  await w.recover();
  w.startBroker('b1');
  await w.until('the stream', () => w.state.resources.size === 1);
  await w.calm();
  expect(await w.read()).toEqual(w.acknowledged);
});

it('a recovery keeps the records of a namesake that the nodes created after they had gone back in time', async () => {
  const w = await RestoredWorld.start(['b1', 'b2']);
  await w.stopBrokers('b2');
  await w.advance(8_000);
  w.kill(w.life);
  const image = w.disk('n1').copy();
  await w.startNode();
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++)
      await w.write({ type: 'setPolicy', expectedRevision: null, patch: { settleMs: i } });
  };
  await write(40);
  await w.create('orders', 1, 1);
  await w.append();
  await w.stopBrokers('b1');
  w.kill(w.life);
  w.disk('n1').restore(image);
  await w.startNode();
  w.acknowledged.clear();
  w.startBroker('b2');
  await w.advance(8_000);
  await w.create('orders', 1, 1);
  await w.append();
  await write(80);
  await w.stopBrokers('b2');
  await w.recover();
  w.startBroker('b1');
  await w.advance(10_000);
  expect(await asideAfterReturn(w, 'b2')).toMatchObject([{ shard: ORDERS, end: 1, kept: true }]);
});

describe('names around a restore', () => {
  it('cannot be given, and no shard added, until the brokers are back', async () => {
    const w = await RestoredWorld.start(['b1']);
    await w.create('orders', 1);
    const backup = await w.backup();
    await w.create('payments', 1);
    await w.append();
    await w.stopBrokers('b1');
    await w.restore(backup);
    const grow = () => w.write({ type: 'alterResource', ...named, name: 'orders', shards: 2 });
    for (const change of [() => declare(w, 'payments'), () => rename(w, 'orders', 'payments'), grow])
      await expect(change()).rejects.toThrow('the cluster waits for b1');
    w.startBroker('b1');
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
    await grow();
  });

  it.each([
    ['b1', 'b2'],
    ['b2', 'b1'],
  ])('are those that the brokers knew last, if %s returns before %s', async (first, second) => {
    const w = await RestoredWorld.start(['b1', 'b2']);
    await w.create('orders', 1);
    await w.append();
    const backup = await w.backup();
    await rename(w, 'orders', 'archive');
    w.acknowledged.set('stream:archive/0', w.acknowledged.get(ORDERS)!).delete(ORDERS);
    await w.create('orders', 1);
    await w.append();
    await w.stopBrokers('b1', 'b2');
    await w.restore(backup);
    w.startBroker(first);
    await w.advance(10_000);
    w.startBroker(second);
    await w.calm();
    expect(names(w)).toEqual(['archive', 'orders']);
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('are on the disk as soon as a record is acknowledged under them', async () => {
    const w = await RestoredWorld.start(['b1']);
    for (const name of ['orders', 'next']) await w.create(name, 1);
    const backup = await w.backup();
    await rename(w, 'orders', 'archive');
    await rename(w, 'next', 'orders');
    await w.advance(20);
    await w.append([ORDERS]);
    await w.stopBrokers('b1');
    await w.restore(backup);
    w.startBroker('b1');
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('stay as the backup has them if the broker had missed the rename', async () => {
    const w = await RestoredWorld.start(['b1']);
    await w.create('orders', 1);
    await w.stopBrokers('b1');
    await rename(w, 'orders', 'archive');
    await w.restore(await w.backup());
    w.startBroker('b1');
    await w.calm();
    expect(names(w)).toEqual(['archive']);
  });
});

it('each restore begins above all earlier ones, whichever backup it has', async () => {
  const w = await RestoredWorld.start(['b1']);
  const { state: first, header } = decodeBackup(await w.backup(), 'the file');
  const at = (old: typeof first, seconds: number) =>
    restoredState(old, header.createdAtMs + 1_000 * seconds, 'a test');
  const second = at(first, 10);
  const ahead = at(at(first, 1_000_000), 20);
  for (const restores of [
    [second, at(second, 20), at(second, 30), at(first, 40)],
    [ahead, at(ahead, 30), at(ahead, 40)],
  ]) {
    const steps = restores.slice(1).map(({ revision }, i) => revision - restores[i]!.revision);
    expect(Math.min(...steps)).toBeGreaterThan(1e6);
  }
});

describe('workers of a restored cluster', () => {
  it('keep no durable shard waiting, and their own shards only briefly', async () => {
    const w = await RestoredWorld.start(['b1']);
    await w.create('orders', 1);
    const { worker: before } = await startWorker(w, 'pod-a');
    await w.calm();
    const backup = await w.backup();
    const { worker: after } = await startWorker(w, 'pod-b');
    const { process: late } = await startWorker(w, 'pod-c');
    await w.outcome(before.close());
    await w.create('events', 4);
    late.kill();
    await w.restore(backup);
    await w.advance(27_000);
    expect(w.brokers.get('b1')!.serving).toHaveLength(5);
    expect(after.shards()).toHaveLength(1);
  });

  it('lose no shard to a worker that the backup knows as down', async () => {
    const w = await RestoredWorld.start([]);
    const { worker } = await startWorker(w, 'alive', 4);
    const { process } = await startWorker(w, 'dead', 4);
    await w.calm();
    process.kill();
    await w.advance(10_000);
    await w.restore(await w.backup());
    expect(w.state.brokers.get('dead')?.lifecycle).toBe('down');
    await w.until('its return', () => worker.shards().length === 4 && worker.state === 'serving');
    for (let second = 0; second < 40; second++) {
      await w.advance(1_000);
      expect(w.state.copies.has('dead')).toBe(false);
    }
  });

  it('are not blamed by health while the cluster lets nobody in', async () => {
    const w = await RestoredWorld.start([]);
    await w.restore(await w.backup());
    const findings = async () =>
      withRestoreWait([], await w.outcome(w.node.askLeader('cluster.concerns', {})));
    expect(await findings()).toMatchObject([
      {
        name: 'restore',
        ok: false,
        detail: expect.stringMatching(/lets brokers and workers in after \d+ s/),
      },
    ]);
    await w.advance(20_000);
    expect(await findings()).toEqual([]);
  });

  it('get no lease while one of the lost cluster can run', async () => {
    const w = await RestoredWorld.start([]);
    const backup = await w.backup();
    await startWorker(w, 'old');
    const lostAtMs = w.world.nowMs;
    await w.restore(backup);
    await w.until('a worker', () => w.state.brokers.size > 0);
    expect(w.world.nowMs - lostAtMs).toBeGreaterThan(19_500);
  });
});

it('two nodes that were restored from one file each name the other', async () => {
  const w = await RestoredWorld.start([]);
  const backup = decodeBackup(await w.backup(), 'the file');
  w.kill(w.life);
  const ids = ['n1', 'n2'];
  for (const nodeId of ids)
    await w.outcome(restoreDirectory(backup, { nodeId, address: `${nodeId}:7501` }, w.place(nodeId, 'twin')));
  const lives = [...ids, 'n3'].map((id) => w.begin(id, { dataDir: 'twin' }));
  await w.advance(5_000);
  const found = await w.outcome(
    Promise.all(lives.slice(0, 2).map(({ running }) => twinChecks(running.node, 1_000))),
  );
  expect(found).toMatchObject([
    [{ ok: false, detail: expect.stringContaining('runs on n2 at n2:7501') }],
    [{ ok: false, detail: expect.stringContaining('runs on n1 at n1:7501') }],
  ]);
});

it('a node whose recovery was interrupted does not start until it is repeated', async () => {
  const w = await RestoredWorld.start([]);
  w.kill(w.life);
  const place = w.place('n1');
  const { disk } = place;
  const replaceFile = disk.replaceFile.bind(disk);
  let groupWrites = 0;
  disk.replaceFile = (path, data) =>
    path.endsWith('group.json') && ++groupWrites === 2
      ? Promise.reject(new Error('killed'))
      : replaceFile(path, data);
  await expect(w.outcome(recoverDirectory('n1:7501', place))).rejects.toThrow('killed');
  await w.startNode();
  expect(String(w.life.refused)).toContain('`evenkeel recover` was interrupted');
  await w.recover();
  expect(w.state.origin.restore).toBeDefined();
});
