import { expect, test } from 'vitest';
import { Applier } from '../../../raft/node/applier.ts';
import { checkedLimits } from '../../../raft/index.ts';
import { Snapshots } from '../../../raft/node/snapshots.ts';
import type { Transport } from '../../../raft/transport.ts';
import { storeData, wholeSnapshot } from '../../support/snapshot-data.ts';
import { diskOf } from '../support/core-cluster.ts';
import { bytes, HeldStorage, ListMachine } from '../support/node-cluster.ts';
import { OneCore, snapshotAt } from '../support/one-core.ts';
import { flush, Gate, outcomeOf } from '../support/outcome.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

/** A follower with two committed entries. A snapshot is due after each. `calls` has what it did to the data. */
async function member() {
  const { core } = new OneCore({ disk: diskOf([1, 1], 1, 2) });
  const [storage, clock, disk, end] = [new HeldStorage(), new VirtualClock(), new Gate(), new Gate()];
  await storage.load();
  const calls: string[] = [];
  const create = storage.createSnapshot.bind(storage);
  storage.createSnapshot = async (meta) => {
    calls.push(`create ${meta.index}`);
    const writer = await create(meta);
    return {
      offset: 0,
      append: (chunk) => (calls.push('append'), disk.pass().then(() => writer.append(chunk))),
      finish: () => (calls.push('finish'), end.pass().then(() => writer.finish())),
      discard: () => (calls.push('discard'), writer.discard()),
    };
  };
  const limits = checkedLimits({ snapshotEveryEntries: 1, trailingEntries: 0, snapshotChunkBytes: 6 });
  const applier = new Applier({
    core,
    stateMachine: new ListMachine(),
    storage,
    clock,
    limits,
    onApplied: () => {},
  });
  const failures: unknown[] = [];
  const transport = {
    fetchChunk: () => (calls.push('fetch'), new Promise(() => {})),
  } as unknown as Transport;
  const snapshots = new Snapshots({
    ...{ core, applier, storage, transport, clock, limits, durableIndex: 0 },
    input: (change) => (calls.push('input'), change()),
    onFailed: (error) => failures.push(String(error)),
  });
  const turn = async (): Promise<void> => {
    applier.applySlice();
    snapshots.turn(0);
    await flush();
    await clock.settle();
    await flush();
  };
  return { core, applier, storage, clock, disk, end, calls, failures, snapshots, turn };
}

test('the next snapshot starts only when the last one is complete and on disk', async () => {
  const { disk, calls, snapshots, turn } = await member();
  const created = (): string[] => calls.filter((call) => call.startsWith('create'));
  disk.close();
  await turn();
  await turn();
  await disk.open();
  await turn();
  await turn();
  expect([created(), calls.at(-1)]).toEqual([['create 1'], 'input']);
  snapshots.written(1);
  await turn();
  expect(created()).toEqual(['create 1', 'create 2']);
});

test("a snapshot that a peer's snapshot overtakes is stored no further, and deleted", async () => {
  const { core, disk, calls, turn } = await member();
  disk.close();
  await turn();
  core.snapshotFetched(snapshotAt(9));
  await disk.open();
  expect(calls).toEqual(['create 1', 'append', 'discard']);
});

test('a node that stops uses its storage and its peers no more, and rejects those who wait for a snapshot', async () => {
  const { clock, disk, calls, snapshots, turn } = await member();
  disk.close();
  await turn();
  const asked = outcomeOf(snapshots.now());
  snapshots.fetch({ from: 'a', snapshot: snapshotAt(9) });
  snapshots.stop();
  await disk.open();
  await clock.settle();
  expect([calls, asked.now]).toEqual([['create 1', 'append', 'input'], 'stopped']);
});

test('a failure to take, restore or read a snapshot stops the node', async () => {
  const { storage, failures, snapshots, turn } = await member();
  storage.beforeChunk = () => Promise.reject(new Error('cannot write'));
  storage.readChunk = () => Promise.reject(new Error('cannot read'));
  await turn();
  snapshots.restore(snapshotAt(9));
  await expect(snapshots.chunkFor('c', snapshotAt(9), 0)).rejects.toThrow('cannot read');
  await flush();
  expect(failures).toEqual(['Error: cannot write', 'Error: cannot read', 'Error: cannot read']);
});

test('the node is woken when a restore has ended', async () => {
  const { storage, calls, snapshots } = await member();
  snapshots.restore(await storeData(storage, wholeSnapshot(9, 1, bytes('[]'))));
  await flush();
  expect(calls.at(-1)).toBe('input');
});

test('only a chunk that a peer gets counts as progress of its transfer', async () => {
  const { core, storage, snapshots } = await member();
  const progressed: string[] = [];
  core.chunkSent = (peer) => void progressed.push(peer);
  await snapshots.chunkFor('a', snapshotAt(8), 0);
  await snapshots.chunkFor('c', await storeData(storage, wholeSnapshot(9, 1, bytes('[]'))), 0);
  expect(progressed).toEqual(['c']);
});

test("a snapshot that a peer's snapshot overtakes while it is finished is deleted, and not adopted", async () => {
  const { core, end, calls, turn } = await member();
  end.close();
  await turn();
  core.snapshotFetched(snapshotAt(9));
  await end.open();
  expect(calls.slice(-2)).toEqual(['finish', 'discard']);
});

test('a snapshot waits for the next turn after each part of the state', async () => {
  const { applier, calls, snapshots } = await member();
  applier.applySlice();
  snapshots.turn(0);
  await flush();
  expect(calls).toEqual(['create 1', 'append']);
});
