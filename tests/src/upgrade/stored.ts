import { join } from 'node:path';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import type { Disk } from '../../../src/platform/disk/disk.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { BROKERS, NODES, readFixture, unpack, type FixtureSet } from '../../support/fixtures.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';

/** One data directory, read out of its files. */
export interface Stored {
  readonly files: readonly (readonly [string, Uint8Array])[];
  readonly storeName: string;
  readonly rows: readonly (readonly [Uint8Array, Uint8Array])[];
}

const known = new Map<string, Promise<Record<string, Stored>>>();

/** Returns the directories of a fixture, by the id of their node or broker. */
export function storedOf(release: FixtureSet, scene: string): Promise<Record<string, Stored>> {
  const key = `${release}/${scene}`;
  const found = known.get(key) ?? read(release, scene);
  known.set(key, found);
  return found;
}

async function read(release: FixtureSet, scene: string): Promise<Record<string, Stored>> {
  const fixture = readFixture(release, scene);
  const { path, remove } = await temporaryDirectory();
  unpack(fixture, path);
  const all: Record<string, Stored> = {};
  for (const id of [...NODES, ...BROKERS]) {
    const storeName = id.startsWith('n') ? 'store' : 'records';
    const store = await createLevelDisk().openStore(join(path, id, storeName), { createIfMissing: false });
    const rows = await store.range({ gte: Uint8Array.of(0), lt: Uint8Array.of(255), limit: Infinity });
    await store.close();
    const files = Object.entries(fixture.files).flatMap(([name, content]) => {
      const [owner, file = '', deeper] = name.split('/');
      return owner === id && deeper === undefined ? [[file, Buffer.from(content, 'base64')] as const] : [];
    });
    all[id] = { files, storeName, rows };
  }
  await remove();
  return all;
}

/** Writes the directory to `data` on a disk. */
export async function copyTo(disk: Disk, { files, storeName, rows }: Stored): Promise<void> {
  for (const [name, bytes] of files) await disk.replaceFile(`data/${name}`, new Uint8Array(bytes));
  const store = await disk.openStore(`data/${storeName}`, { createIfMissing: true });
  await store.write(rows.map(([key, value]) => ({ type: 'put', key, value: new Uint8Array(value) })));
  await store.close();
}

export async function inMemory(release: FixtureSet, scene: string, id: string): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await copyTo(disk, (await storedOf(release, scene))[id] as Stored);
  return disk;
}
