import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { Machine } from '../../../src/apply/index.ts';
import { openBrokerDirectory } from '../../../src/broker/index.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import { decodeCommand } from '../../../src/command/index.ts';
import { inspectDataDirectory, openDataDirectory } from '../../../src/log/index.ts';
import { readGroup } from '../../../src/node/index.ts';
import type { Disk } from '../../../src/platform/disk/disk.ts';
import { encodeStored } from '../../../src/platform/encoding/msgpack.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { upgradeNodeDirectory } from '../../../src/upgrade/index.ts';
import { ChangeRing } from '../../../src/watch/index.ts';
import { SeededRandom } from '../../raft/support/random.ts';
import { applyAll } from '../../support/apply-all.ts';
import { CrashingDisk } from '../../support/fakes/crashing-disk.ts';
import { fixturePath, NODES } from '../../support/fixtures.ts';
import type { MemoryDisk } from '../../support/fakes/memory-disk.ts';
import { inMemory, storedOf, type Stored } from './stored.ts';

const random = new SeededRandom(1);

/** Starts a node as far as its last entry, and returns all that it has found. */
async function openNode(disk: Disk, memberId: string): Promise<object> {
  const options = {
    disk,
    random,
    directory: 'data',
    clusterId: 'test',
    memberId,
    upgrade: upgradeNodeDirectory,
  };
  const { storage, identity } = await openDataDirectory(options);
  const group = await readGroup(disk, 'data/group.json');
  const { hardState, snapshot, entries } = await storage.load();
  const machine = new Machine(new ChangeRing());
  if (snapshot !== null)
    machine.restore((await storage.readChunk(snapshot, 0)) as Uint8Array, snapshot.meta.index);
  applyAll(machine, entries);
  await storage.close();
  return {
    identity,
    group,
    hardState,
    snapshot,
    terms: entries.map(({ term }) => term),
    hash: machine.view.stateHash,
  };
}

async function openBroker(disk: Disk, id: string): Promise<object> {
  const directory = await openBrokerDirectory(disk, 'data', { random, clusterId: 'test', id });
  const { records, identity } = directory;
  const logs = await Promise.all(
    records.found.map(async ({ shard, log, end }) => [shard, await log.read(0, end)]),
  );
  await directory.close();
  return { storeId: identity.current.storeId, logs };
}

const open = (disk: Disk, id: string) => (id.startsWith('n') ? openNode(disk, id) : openBroker(disk, id));
const identityName = (id: string) => (id.startsWith('n') ? 'identity.json' : 'broker.json');
const jsonOf = (disk: MemoryDisk, name: string) =>
  JSON.parse(Buffer.from(disk.files.get(name) ?? []).toString());

function edit(disk: MemoryDisk, name: string, change: object): void {
  disk.files.set(name, Buffer.from(JSON.stringify({ ...jsonOf(disk, name), ...change })));
}

/** The files and rows, by name or key. */
const contentOf = ({ files, rows }: MemoryDisk) =>
  Object.fromEntries(
    [...files, ...rows].map(([name, bytes]) => [name, Buffer.from(bytes).toString('base64')]),
  );

describe('a directory of 0.0.0', () => {
  const cases = [
    ...NODES.map((id) => ['snapshot', id] as const),
    ['log-only', 'n1'],
    ['mid-move', 'b1'],
  ] as const;

  test.each(cases)('%s, %s: after kill -9 at any point, the next start finds the same', async (scene, id) => {
    const counting = new CrashingDisk(await inMemory('0.0.0', scene, id), Infinity, false);
    const expected = await open(counting.asDisk(), id);
    for (let point = 1; point <= counting.calls; point++) {
      for (const done of [false, true]) {
        const disk = await inMemory('0.0.0', scene, id);
        const before = contentOf(disk);
        const crashing = new CrashingDisk(disk, point, done);
        await expect(open(crashing.asDisk(), id)).rejects.toThrow(/crashed|dead/);
        // Until the number is raised, everything that 0.0.0 reads is as it was.
        if (jsonOf(disk, identityName(id)).formatVersion === 1) expect(contentOf(disk)).toMatchObject(before);
        expect(await open(disk, id)).toEqual(expected);
        expect(jsonOf(disk, identityName(id)).formatVersion).toBe(2);
      }
    }
  });

  test.each([
    ['node', 'entry', '65'],
    ['node', 'snapshot', '70'],
    ['node', 'chunk', '73'],
    ['broker', 'record', '72'],
  ])('a %s with a lost or damaged %s is refused, and keeps its format', async (kind, _what, letter) => {
    const hasSuchRow = ([id, { rows }]: [string, Stored]) =>
      id[0] === kind[0] && rows.some(([key]) => key[0]?.toString(16) === letter);
    const [id = ''] = Object.entries(await storedOf('0.0.0', 'mid-move')).find(hasSuchRow) ?? [];
    for (const isLost of [false, true]) {
      const disk = await inMemory('0.0.0', 'mid-move', id);
      const key = [...disk.rows.keys()].sort().findLast((each) => each.startsWith(letter)) ?? '';
      if (isLost) disk.rows.delete(key);
      else
        disk.rows.set(
          key,
          (disk.rows.get(key) as Uint8Array).map((byte, at) => (at === 18 ? byte ^ 1 : byte)),
        );
      await expect(open(disk, id)).rejects.toMatchObject({ code: 'corrupt' });
      expect(jsonOf(disk, identityName(id)).formatVersion).toBe(1);
    }
  });

  test.each(NODES)('of %s is refused if its group.json is damaged', async (id) => {
    const disk = await inMemory('0.0.0', 'snapshot', id);
    disk.files.set('group.json', Buffer.from('{'));
    const options = { disk, random, directory: 'data', upgrade: upgradeNodeDirectory };
    const checked = (await inspectDataDirectory(options))
      ?.check()
      .then(() => readGroup(disk, 'data/group.json'));
    await expect(checked).rejects.toMatchObject({
      code: 'corrupt',
      message: expect.stringContaining('group.json'),
    });
  });

  test.each([
    ['n1', 'n2'],
    ['b1', 'b2'],
  ])('of %s is not migrated by %s', async (owner, other) => {
    const disk = await inMemory('0.0.0', 'snapshot', owner);
    const before = contentOf(disk);
    await expect(open(disk, other)).rejects.toMatchObject({ code: 'wrong_directory' });
    expect(contentOf(disk)).toEqual(before);
  });
});

test.each(['n1', 'b1'])(
  'the directory of %s of 0.1.0 keeps its format, so that release can open it again',
  async (id) => {
    const disk = await inMemory('0.1.0', 'snapshot', id);
    await open(disk, id);
    expect(jsonOf(disk, identityName(id)).formatVersion).toBe(1);
  },
);

describe('data of a newer release are refused as newer', () => {
  const newer = expect.objectContaining({ code: 'newer_format' });

  test.each([
    ['n1', 3],
    ['b1', 4],
  ])('the directory of %s, which stays as it is', async (id, formatVersion) => {
    const disk = await inMemory('0.1.0', 'snapshot', id);
    disk.files.set(identityName(id), Buffer.from(JSON.stringify({ formatVersion, other: 'fields' })));
    const before = contentOf(disk);
    await expect(open(disk, id)).rejects.toEqual(newer);
    expect(contentOf(disk)).toEqual(before);
  });

  test('group.json', async () => {
    const disk = await inMemory('0.1.0', 'snapshot', 'n1');
    edit(disk, 'group.json', { version: 2, more: true });
    await expect(open(disk, 'n1')).rejects.toEqual(newer);
  });

  test('a snapshot, whatever keys it has', () => {
    const data = Uint8Array.of(0x81, ...encodeStored('version'), 99);
    expect(() => decodeSnapshot(data)).toThrow(newer);
  });

  test('an entry', () => {
    expect(() => decodeCommand(encodeStored({ version: 99 }))).toThrow(newer);
  });

  test('a cluster file', () => {
    const file = JSON.parse(readFileSync(fixturePath('0.1.0', 'export.json'), 'utf8'));
    expect(() => parseClusterFile(JSON.stringify({ ...file, version: 3, more: true }))).toThrow(newer);
  });
});
