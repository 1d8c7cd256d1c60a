// Holds the figures of docs/reference/limits.md for the size of a volume, on a real LevelDB.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { DirectoryStorage } from '../../../../src/broker/store/directory-storage.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { createLevelDisk } from '../../../../src/platform/disk/leveldb-disk.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { createSystemRandom } from '../../../../src/platform/random.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

const MIB = 2 ** 20;
/** Each run trims more than its volume has free, so it ends only if that space comes back. */
const TRIMMED_MIB = 400;
const RECORD = { epoch: 1, payload: new Uint8Array(MIB / 16) };
const SYSTEM_CLOCK = createSystemClock();
/** Time stands still and long timers take an hour, so that the limit on a wait for space cannot pass on a slow machine. */
const PATIENT_CLOCK: typeof SYSTEM_CLOCK = {
  ...SYSTEM_CLOCK,
  now: () => 0,
  setTimeout: (callback, ms) => SYSTEM_CLOCK.setTimeout(callback, ms < 5_000 ? ms : 3_600_000),
};

it.each([
  [40, 80, 2.6 * 80 + 100],
  [1, 40, 2.6 * 40 + 100],
  [40, 400, 400 + 350],
])(
  '%i shards keep %i MiB on a volume of %i MiB, and no append is refused',
  async (shards, liveMib, volumeMib) => {
    const { path, remove } = await temporaryDirectory();
    const [real, volumeBytes] = [createLevelDisk(), volumeMib * MIB];
    const storage = new DirectoryStorage({
      disk: { ...real, freeBytes: async (directory) => volumeBytes - (await real.usedBytes(directory)) },
      ...{ dataDir: path, id: 'b1', clusterId: 'c', random: createSystemRandom(), log: SILENT_LOGGER },
      clock: PATIENT_CLOCK,
    });
    await storage.open((error) => expect.unreachable(error.message));
    onTestFinished(() => storage.close().then(remove));
    const logs = Array.from({ length: shards }, (_, n) =>
      storage.create({ shard: `s/${n}`, resourceRevision: 1 }),
    );
    const [kept, batch] = [(16 * liveMib) / shards, Array.from({ length: 80 / shards }, () => RECORD)];
    const trimmed = (16 * TRIMMED_MIB) / shards;
    for (let end = batch.length; end <= kept + trimmed; end += batch.length) {
      await storage.upkeep();
      do expect(['ok', 'low']).toContain(storage.space());
      while (storage.freeing() !== null && (await sleep(20, true)));
      await Promise.all(logs.map(async (log) => log.append(batch)));
      if (end > kept) await Promise.all(logs.map(async (log) => log.trim!(end - kept)));
    }
  },
);
