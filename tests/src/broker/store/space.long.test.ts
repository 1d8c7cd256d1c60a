import { afterEach, beforeEach, expect, it } from 'vitest';
import { DirectoryStorage } from '../../../../src/broker/store/directory-storage.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import type { Disk } from '../../../../src/platform/disk/disk.ts';
import { createLevelDisk } from '../../../../src/platform/disk/leveldb-disk.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';
import { until } from '../../../support/processes/cluster.ts';
import { QUIET } from '../../../support/worlds/broker-world.ts';

const MIB = 2 ** 20;
const real = createLevelDisk();
const clock = createSystemClock();
/** A disk that is never asked for space, like that of an earlier release. */
const hoarding: Disk = {
  ...real,
  openStore: async (...args) => ({
    ...new SyncTimes(clock).measured(await real.openStore(...args)),
    reclaim() {},
  }),
};
let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let storage: DirectoryStorage;

beforeEach(async () => void (directory = await temporaryDirectory()));
afterEach(async () => {
  await storage.close();
  await directory.remove();
});

async function open(disk = real) {
  const owner = { id: 'b1', clusterId: 'test', random: { nextUint32: () => 1 } };
  storage = new DirectoryStorage({
    ...owner,
    disk,
    dataDir: directory.path,
    keepDroppedMs: 0,
    clock,
    log: QUIET,
  });
  return storage.open((error) => expect.unreachable(error.message));
}

/** Writes 128 MiB, in records of 4 KiB that the logs take in turns. */
async function fill(shards: number) {
  const logs = Array.from({ length: shards }, (_, n) =>
    storage.create({ shard: `stream:s/${n}`, resourceRevision: 1 }),
  );
  const records = Array.from({ length: 16 }, () => ({ epoch: 1, payload: new Uint8Array(4096) }));
  for (let round = 0; round < 2048 / shards; round++)
    await Promise.all(logs.map(async (log) => log.append(records)));
  return { logs, end: 32_768 / shards };
}

const usedMib = async (): Promise<number> => (await real.usedBytes(directory.path)) / MIB;
const shrinks = () => until('the directory to shrink', async () => (await usedMib()) < 32, 300_000);

it.each([2, 512])(
  '%i trimmed logs give their space back without further writes, and keep their last records',
  async (shards) => {
    await open();
    const { logs, end } = await fill(shards);
    await Promise.all(logs.map(async (log) => log.trim?.(end - 2)));
    await shrinks();
    for (const log of logs) expect(await log.read(end - 2, 2)).toHaveLength(2);
  },
);

it('deleted logs give their space back', async () => {
  await open();
  await Promise.all((await fill(8)).logs.map(async (log) => log.drop(false)));
  await storage.upkeep();
  await expect(shrinks()).resolves.toBe(true);
});

it('a directory that has kept trimmed and deleted records shrinks after a start', async () => {
  await open(hoarding);
  const { logs, end } = await fill(4);
  await Promise.all(logs.map(async (log, n) => (n % 2 === 0 ? log.trim?.(end - 2) : log.drop(false))));
  await storage.upkeep();
  await storage.close();
  expect(await usedMib()).toBeGreaterThan(100);
  expect(await open()).toMatchObject(Array.from({ length: 2 }, () => ({ start: end - 2, end })));
  await shrinks();
});

it("a log's size is within a tenth of what its small records take on disk", async () => {
  await open();
  const log = storage.create({ shard: 'stream:s/0', resourceRevision: 1 });
  for (let n = 0; n < 100; n++)
    await log.append(Array.from({ length: 1_000 }, () => ({ epoch: 1, payload: new Uint8Array(10) })));
  await storage.close();
  const [found] = await open();
  expect(found!.log.sizeBytes! / ((await usedMib()) * MIB)).toBeCloseTo(1, 0.7);
});
