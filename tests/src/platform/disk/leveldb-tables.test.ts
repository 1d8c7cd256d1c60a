import { execFileSync } from 'node:child_process';
import { open, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createLevelDisk } from '../../../../src/platform/disk/leveldb-disk.ts';
import { findDamagedTable } from '../../../../src/platform/disk/leveldb-tables.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

let directory: { path: string; remove: () => Promise<void> };
let store: string;

/** Overwriting and reopening creates several tables of many blocks. */
beforeEach(async () => {
  directory = await temporaryDirectory();
  store = join(directory.path, 'store');
  const disk = createLevelDisk();
  for (let boot = 0; boot < 3; boot += 1) {
    const opened = await disk.openStore(store, { createIfMissing: true });
    await opened.write(
      Array.from({ length: 300 }, (_, at) => ({
        type: 'put',
        key: Buffer.from(`key ${boot} ${at}`),
        value: new Uint8Array(100).fill(at),
      })),
    );
    await opened.close();
  }
});
afterEach(() => directory.remove());

const tables = async () => (await readdir(store)).filter((name) => name.endsWith('.ldb'));

test('undamaged tables pass the check', async () => {
  expect((await tables()).length).toBeGreaterThan(1);
  expect(await findDamagedTable(store)).toBeNull();
});

test('the check finds a flipped bit in any block, and the store does not open', async () => {
  for (const name of await tables()) {
    const path = join(store, name);
    const bytes = await readFile(path);
    for (let at = 0; at < bytes.length - 48; at += 997) {
      const flipped = Buffer.from(bytes);
      flipped[at] = (flipped[at] ?? 0) ^ 1;
      await writeFile(path, flipped);
      expect(await findDamagedTable(store), `${name} byte ${at}`).toBe(`the checksum of ${name} is wrong`);
    }
    await expect(createLevelDisk().openStore(store, { createIfMissing: false })).rejects.toMatchObject({
      code: 'corrupt',
      message: expect.stringContaining(name),
    });
    await writeFile(path, bytes);
  }
  expect(await findDamagedTable(store)).toBeNull();
});

test('hazard 32: an open store names a table that turned bad', async () => {
  const disk = createLevelDisk();
  const opened = await disk.openStore(store, { createIfMissing: false });
  await disk.checkStore(store);
  const [name = ''] = await tables();
  const path = join(store, name);
  const bytes = await readFile(path);
  bytes[100] = (bytes[100] ?? 0) ^ 1;
  await writeFile(path, bytes);
  await expect(disk.checkStore(store)).rejects.toMatchObject({
    code: 'corrupt',
    message: `the store ${store} is damaged: the checksum of ${name} is wrong`,
  });
  await opened.close();
});

test('a table that LevelDB replaces during the check is not damage', async () => {
  const [name = ''] = await tables();
  await rm(join(store, name));
  execFileSync('mkfifo', [join(store, name)]);
  const checking = findDamagedTable(store);
  // The pipe opens once the check reads the table. From then on the store has no table.
  const pipe = await open(join(store, name), 'w');
  await writeFile(join(store, 'CURRENT'), 'MANIFEST-999999\n');
  await writeFile(join(store, 'MANIFEST-999999'), '');
  await pipe.writeFile('no table');
  await pipe.close();
  expect(await checking).toBeNull();
});

test('the check finds a truncated or missing table and skips tables that are no longer used', async () => {
  const [name = ''] = await tables();
  const path = join(store, name);
  const bytes = await readFile(path);
  await writeFile(path, bytes.subarray(0, 100));
  expect(await findDamagedTable(store)).toMatch(/has 100 bytes/);
  await rm(path);
  expect(await findDamagedTable(store)).toBe(`${name} is missing`);
  await writeFile(path, bytes);
  await writeFile(join(store, '999999.ldb'), 'what a crash left half-written');
  expect(await findDamagedTable(store)).toBeNull();
});

test('the check leaves a missing store and a damaged manifest to LevelDB', async () => {
  expect(await findDamagedTable(join(directory.path, 'none'))).toBeNull();
  const manifest = (await readdir(store)).find((name) => name.startsWith('MANIFEST')) ?? '';
  await writeFile(join(store, manifest), Buffer.from([0, 0, 0, 0, 3, 0, 1, 0xff, 0xff, 0xff]));
  expect(await findDamagedTable(store)).toBeNull();
});
