// A broker's start from its checkpoint, on a real LevelDB.
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { inspectBrokerDirectory, withRecords } from '../../../../src/broker/index.ts';
import { DirectoryStorage } from '../../../../src/broker/store/directory-storage.ts';
import { encodeJson, recordKey } from '../../../../src/broker/store/record-codec.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { createLevelDisk } from '../../../../src/platform/disk/leveldb-disk.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { createSystemRandom } from '../../../../src/platform/random.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { readFixture, SETS_WITH_CHECKPOINT, unpack } from '../../../support/fixtures.ts';

const COVERED = 9_000;
const TAIL = 10;
const real = createLevelDisk();
const records = (count: number, bytes: number, epoch = 1) =>
  Array.from({ length: count }, () => ({ epoch, payload: Buffer.alloc(bytes, 'x') }));

/** Opens a directory. Its background check takes steps only during `check`, and it closes without a flush, as in a crash. */
async function start(dataDir: string, faults = {}) {
  const clock = new VirtualClock();
  const seen = { recordsRead: 0, lines: [] as string[], failures: [] as Error[] };
  const note = (_: object, line: string) => void seen.lines.push(line);
  const storage = new DirectoryStorage({
    ...{ dataDir, clock, id: 'b1', clusterId: 'test', random: createSystemRandom() },
    log: { info: note, warn: note },
    disk: {
      ...real,
      async openStore(...args) {
        const store = await real.openStore(...args);
        return {
          ...new SyncTimes(clock).measured(store),
          async range(options) {
            const rows = await store.range(options);
            seen.recordsRead += rows.filter(([key]) => key[0] === recordKey(0, 0)[0]).length;
            return rows;
          },
        };
      },
      ...faults,
    },
  });
  const [found] = await storage.open((error) => void seen.failures.push(error));
  const isOver = async () => {
    await clock.advance(5_000);
    return seen.failures.length > 0 || seen.lines.includes('checked all records');
  };
  return {
    ...{ storage, seen, log: found?.log ?? storage.create({ shard: 's/0', resourceRevision: 1 }) },
    check: () => vi.waitUntil(isOver, { timeout: 100_000, interval: 1 }),
  };
}

async function during(
  path: string,
  use: (broker: Awaited<ReturnType<typeof start>>) => unknown,
  faults = {},
) {
  const broker = await start(path, faults);
  try {
    await use(broker);
  } finally {
    await broker.storage.close();
  }
}

/** Like `during`, but the checkpoint stays as it was before the stop. */
async function untilCrash(path: string, use: Parameters<typeof during>[1]) {
  let left = Buffer.alloc(0);
  await during(path, async (broker) => {
    await use(broker);
    left = readFileSync(join(path, 'checkpoint'));
  });
  writeFileSync(join(path, 'checkpoint'), left);
}

async function scratch() {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  return path;
}

/** Makes a directory with small records, then large ones, a checkpoint, and a few more. All are in the write-ahead log. */
async function filled() {
  const path = await scratch();
  await during(path, async ({ log }) => {
    await log.append(records(3_000, 10));
    await log.append([...records(3_000, 10), ...records(3_000, 100)]);
    await log.append(records(TAIL, 1));
  });
  return path;
}

const fileIn = (path: string, ending: string) =>
  join(
    path,
    'records',
    readdirSync(join(path, 'records')).find((name) => name.endsWith(ending))!,
  );

function flipPayload(file: string) {
  const bytes = readFileSync(file);
  bytes[bytes.indexOf('xxxxxxxxxx', 50_000)]! ^= 1;
  writeFileSync(file, bytes);
}

async function deleteRecord(path: string) {
  const store = await real.openStore(join(path, 'records'), { createIfMissing: false });
  await store.write([{ type: 'delete', key: recordKey(1, 500) }]);
  await store.close();
}

describe('a broker with a checkpoint', () => {
  it('starts by reading only the later records, and reads the others in the background', async () => {
    await during(await filled(), async ({ seen, check }) => {
      expect([seen.recordsRead, seen.lines]).toEqual([TAIL, ['checking older records in the background']]);
      await check();
      expect([seen.recordsRead, seen.failures]).toEqual([COVERED + TAIL, []]);
    });
  });

  it('knows at once how far to trim, also if its records differ in size', async () => {
    await during(await filled(), ({ storage }) => {
      const lostBytes = 10 * (storage.offsetOfLast('s/0', 330_000 + TAIL) - 3_000);
      expect(Math.abs(lostBytes)).toBeLessThan(4_096);
    });
  });

  it('reads what has replaced a truncated end, and counts no trimmed record', async () => {
    const path = await filled();
    await untilCrash(path, async ({ log }) => {
      await log.trim!(7_000);
      await log.truncate(8_000);
      await log.append(records(2_000, 1, 2));
    });
    await during(path, ({ seen, log }) => {
      expect(seen.recordsRead).toBe(2_000);
      expect(Math.abs(log.sizeBytes! - (102_000 + 36 * 3_000))).toBeLessThan(4_096);
    });
  });

  it('takes no size of records that those of an earlier epoch have replaced', async () => {
    const path = await filled();
    await during(path, ({ log }) => log.append(records(5_000, 1_000, 3)));
    await untilCrash(path, async ({ log }) => {
      await log.truncate(COVERED + TAIL);
      await log.append(records(2_000, 1, 2));
    });
    await during(path, ({ seen, storage }) =>
      expect([seen.recordsRead, storage.offsetOfLast('s/0', 400_000)]).toEqual([2_000, 0]),
    );
  });

  it('reads a copy that it has taken back once, but not the records that came later', async () => {
    const path = await filled();
    await during(path, async ({ log, storage }) => {
      await log.drop(false);
      await (await storage.restore({ shard: 's/0', resourceRevision: 1 }))!.log.append(records(5_000, 1));
    });
    for (const count of [COVERED + TAIL, 0])
      await during(path, ({ seen }) => expect(seen.recordsRead).toBe(count));
  });

  it('keeps the checkpoint if a read comes after the stop', async () => {
    const path = await filled();
    const { log, storage } = await start(path);
    await storage.close();
    await expect(log.read(0, 1)).rejects.toThrow('not open');
    await during(path, ({ seen }) => expect(seen.recordsRead).toBe(0));
  });

  it('reads every record if the first write-ahead log is gone, and a later one is there', async () => {
    const path = await filled();
    renameSync(fileIn(path, '.log'), join(path, 'records', '000009.log'));
    await during(path, ({ seen }) => expect(seen.recordsRead).toBe(COVERED + TAIL));
  });

  it('counts the records of a trim that the checkpoint has, and the store has not', async () => {
    const [path, later] = [await filled(), await scratch()];
    cpSync(path, later, { recursive: true });
    await during(later, async ({ log }) => {
      await log.trim!(100);
      await log.append(records(COVERED, 1));
    });
    cpSync(join(later, 'checkpoint'), join(path, 'checkpoint'));
    await during(path, async ({ seen, check }) => {
      expect(seen.recordsRead).toBe(100);
      await check();
      expect([seen.recordsRead, seen.failures]).toEqual([COVERED + TAIL, []]);
    });
  });

  it.each(['trim', 'truncate', 'drop'] as const)(
    'takes no %s during its check for damage',
    async (change) => {
      await during(await filled(), async ({ log, seen, check }) => {
        await Promise.all([check(), change === 'drop' ? log.drop(false) : log[change]!(4_500)]);
        expect(seen.failures).toEqual([]);
      });
    },
  );

  it.each([
    ['is missing', (file: string) => rmSync(file)],
    ['is damaged', (file: string) => truncateSync(file, 20)],
    ['has a later format', (file: string) => writeFileSync(file, encodeJson({ formatVersion: 2 }))],
  ])('reads every record once if the checkpoint %s', async (_, change) => {
    const path = await filled();
    change(join(path, 'checkpoint'));
    for (const count of [COVERED + TAIL, 0])
      await during(path, ({ seen }) => expect(seen.recordsRead).toBe(count));
  });

  it.each([
    ['before', [false, false, false, true, false]],
    ['after', [false, false, false, false, false]],
  ])('that keeps dying %s its check reads everything at these starts: %j', async (when, expected) => {
    const [path, readsAll] = [await filled(), [] as boolean[]];
    while (readsAll.length < expected.length)
      await (expected[readsAll.length] ? during : untilCrash)(path, async ({ seen, check }) => {
        readsAll.push(seen.recordsRead > TAIL);
        if (when === 'after') await check();
      });
    expect(readsAll).toEqual(expected);
  });

  it('leaves no write to replay after a clean stop', async () => {
    const path = await scratch();
    await during(path, ({ log }) => log.append(records(COVERED, 1)), { ...real });
    expect(readFileSync(fileIn(path, '.log'))).toHaveLength(0);
    await during(path, ({ seen }) => expect(seen.recordsRead).toBe(0));
  });

  it('starts as quickly after a crash that has torn a write', async () => {
    const path = await filled();
    writeFileSync(fileIn(path, '.log'), Buffer.alloc(70_000, 7), { flag: 'a' });
    await during(path, ({ seen }) => expect(seen.recordsRead).toBe(TAIL));
  });

  it('goes on if it lacks a file handle for the check, or room for the checkpoint', async () => {
    const refuse = (errno: string) => () =>
      Promise.reject(new EvenkeelError('disk_failed', errno, { errno }));
    await during(
      await filled(),
      async ({ log, seen, check }) => {
        await log.append(records(COVERED, 1));
        await check();
        expect([seen.recordsRead, seen.failures]).toEqual([COVERED + TAIL, []]);
      },
      { checkStore: refuse('EMFILE'), replaceFile: refuse('ENOSPC') },
    );
  });

  it.each(SETS_WITH_CHECKPOINT)('starts from the one that %s wrote', async (set) => {
    const path = await scratch();
    unpack(readFixture(set, 'checkpointed'), path);
    await during(join(path, 'b1'), async ({ seen, check }) => {
      expect(seen.recordsRead).toBe(5);
      await check();
      expect([seen.recordsRead, seen.failures]).toEqual([37, []]);
    });
  });
});

describe('damage that a checkpoint covers', () => {
  const corrupt = { code: 'corrupt' };
  const damages = [
    ['a flipped bit in a table', async (path: string) => flipPayload(fileIn(path, '.ldb'))],
    ['a missing record', deleteRecord],
  ] as const;

  async function damaged(damage: (path: string) => unknown) {
    const path = await filled();
    // A start turns the write-ahead log into a table.
    await during(path, () => {});
    await damage(path);
    return path;
  }

  it.each(damages)('stops the broker without any reader, and then its next start: %s', async (_, damage) => {
    const path = await damaged(damage);
    await during(path, async ({ seen, check }) => {
      await check();
      expect(seen.failures).toMatchObject([
        { ...corrupt, message: expect.stringContaining('Move it aside') },
      ]);
    });
    await expect(start(path)).rejects.toMatchObject(corrupt);
  });

  it.each(damages)('is not returned to a reader who comes before the check: %s', async (_, damage) => {
    const path = await damaged(damage);
    await during(path, async ({ log }) => {
      await expect(log.read(0, COVERED)).rejects.toMatchObject(corrupt);
      // The process ends at this point, so the checkpoint must be gone already.
      expect(readFileSync(join(path, 'checkpoint'))).toHaveLength(0);
    });
  });

  it.each(damages)('is found by doctor: %s', async (_, damage) => {
    const inspection = await inspectBrokerDirectory(real, await damaged(damage), createSystemRandom());
    await expect(inspection?.check()).rejects.toMatchObject(corrupt);
  });

  it('refuses the start once a tool has found it', async () => {
    const path = await damaged(deleteRecord);
    await expect(
      withRecords({ disk: real, path, random: createSystemRandom() }, async () => {}),
    ).rejects.toMatchObject(corrupt);
    await expect(start(path)).rejects.toMatchObject(corrupt);
  });

  it('refuses the start if a table is cut short', async () => {
    const path = await damaged((folder) => truncateSync(fileIn(folder, '.ldb'), 1_000));
    await expect(start(path)).rejects.toThrow(/has 1000 bytes instead of/);
  });

  it('refuses every start if LevelDB drops a write from the middle of its log', async () => {
    const path = await filled();
    flipPayload(fileIn(path, '.log'));
    for (let tries = 0; tries < 2; tries++) await expect(start(path)).rejects.toMatchObject(corrupt);
  });
});
