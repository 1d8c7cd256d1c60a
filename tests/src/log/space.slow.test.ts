import { afterEach, beforeEach, expect, it } from 'vitest';
import type { LogStorage } from '../../../src/log/log-storage.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import type { Disk } from '../../../src/platform/disk/disk.ts';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import { SyncTimes } from '../../../src/platform/disk/sync-times.ts';
import { openTestDirectory, temporaryDirectory } from '../../support/data-directories.ts';
import { until } from '../../support/processes/cluster.ts';
import { wholeSnapshot, writeTo } from '../../support/snapshot-data.ts';

const MIB = 2 ** 20;
const ENTRIES = 8_192;
const real = createLevelDisk();
/** A disk that is never asked for space, like that of an earlier release. */
const hoarding: Disk = {
  ...real,
  openStore: async (...args) => ({
    ...new SyncTimes(createSystemClock()).measured(await real.openStore(...args)),
    reclaim() {},
  }),
};
let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let storage: LogStorage;

beforeEach(async () => void (directory = await temporaryDirectory()));
afterEach(async () => {
  await storage.close();
  await directory.remove();
});

async function open(disk = real) {
  ({ storage } = await openTestDirectory(directory.path, disk));
  return storage.load();
}

/** Writes 128 MiB of entries, and then a small snapshot that covers them. */
async function writeAndCover(): Promise<void> {
  const data = new Uint8Array(16 * 1024);
  for (let first = 1; first <= ENTRIES; first += 256) {
    const entries = Array.from({ length: 256 }, (_, n) => ({
      index: first + n,
      term: 1,
      kind: 'command' as const,
      data,
    }));
    await writeTo(storage, { entries });
  }
  await writeTo(storage, { snapshot: wholeSnapshot(ENTRIES, 1, Uint8Array.of(1)) });
}

const usedMib = async (): Promise<number> => (await real.usedBytes(directory.path)) / MIB;

it('the entries that a snapshot covers give their space back without further writes', async () => {
  await open();
  await writeAndCover();
  await expect(
    until('the directory to shrink', async () => (await storage.tidy(), (await usedMib()) < 24)),
  ).resolves.toBe(true);
});

it('a directory that has kept deleted entries shrinks after a start', async () => {
  await open(hoarding);
  await writeAndCover();
  for (let n = 0; n < 2; n++) await storage.tidy();
  await storage.close();
  expect(await usedMib()).toBeGreaterThan(100);
  expect(await open()).toMatchObject({ snapshot: { meta: { index: ENTRIES } }, entries: [] });
  await until('the directory to shrink', async () => (await usedMib()) < 24);
});
