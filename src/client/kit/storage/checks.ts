import { deepStrictEqual, ok } from 'node:assert';
import { createSystemClock } from '../../../platform/clock.ts';
import { within } from '../../../platform/waits.ts';
import { withEpochs } from './shard-logs.ts';
import type {
  Awaitable,
  BrokerStorage,
  FoundLog,
  LogId,
  LogStorage,
  NoteName,
  StoredRecord,
} from './storage.ts';

/** A second `open` that has not ended after this time counts as waiting for the lock, ms. */
const LOCK_WAIT_MS = 5_000;

/** One check of a storage. */
export interface StorageCheck {
  readonly name: string;
  /** Rejects if the storage fails the check. */
  readonly run: () => Promise<void>;
}

/** The options of `storageChecks`. */
export interface StorageCheckOptions {
  /** Prepares an empty place, such as a temporary directory. Returns a function that makes a storage on that place. */
  readonly prepare: () => Awaitable<() => BrokerStorage>;
  /** `false` for a storage that is empty after each restart. */
  readonly durable?: boolean | undefined;
}

/**
 * Returns the checks that a storage must pass, for any test runner. They cannot cut the power, so they do not show that
 * `sync` reaches the disk.
 *
 * @example
 * for (const { name, run } of storageChecks({ prepare })) test(name, run);
 */
export function storageChecks({ prepare, durable = true }: StorageCheckOptions): StorageCheck[] {
  return Object.entries({ ...CHECKS, ...(durable ? DURABLE_CHECKS : VOLATILE_CHECKS) }).map(
    ([name, check]) => ({
      name,
      async run() {
        const trial = new Trial(await prepare());
        await trial.restart();
        try {
          await check(trial);
        } finally {
          await trial.storage.close?.();
        }
      },
    }),
  );
}

/** A storage under test. */
class Trial {
  readonly #make: () => BrokerStorage;
  #isOpen = false;
  storage: BrokerStorage;
  found: readonly FoundLog[] = [];

  constructor(make: () => BrokerStorage) {
    this.#make = make;
    this.storage = make();
  }

  async restart(): Promise<void> {
    if (this.#isOpen) {
      await this.storage.close?.();
      this.storage = this.#make();
    }
    this.found = await this.storage.open((error) => {
      throw error;
    });
    this.#isOpen = true;
  }

  /** Whether a second `open` of the same place fails or waits. */
  async isLocked(): Promise<boolean> {
    const openSecond = async (): Promise<BrokerStorage> => {
      const second = this.#make();
      await second.open(() => {});
      return second;
    };
    const opening = openSecond();
    // An `open` that waits gets the lock when the check ends, so that second storage must be closed too.
    const closed = opening.then((second) => second.close?.()).catch(() => {});
    const isLocked = await within(
      createSystemClock(),
      LOCK_WAIT_MS,
      opening.then(
        () => false,
        () => true,
      ),
      () => true,
    );
    if (!isLocked) await closed;
    return isLocked;
  }

  async filled(id: LogId, records: readonly StoredRecord[]): Promise<LogStorage> {
    const log = await this.storage.create(id);
    await append(log, records);
    return log;
  }

  /**
   * Restarts the storage, and compares its non-empty logs with the expected ones, which must be sorted by
   * shard.
   */
  async expectAfterRestart(...expected: (readonly [LogId, readonly StoredRecord[]])[]): Promise<void> {
    await this.restart();
    const found = this.found.filter(({ end }) => end > 0).sort((a, b) => (a.shard < b.shard ? -1 : 1));
    deepStrictEqual(
      found.map(({ shard, resourceRevision, end }) => ({ shard, resourceRevision, end })),
      expected.map(([id, records]) => ({ ...id, end: records.length })),
    );
    for (const [i, { epochs, ...rest }] of found.entries()) {
      await expectRecords(rest.log, 0, expected[i]?.[1] ?? []);
      if (epochs !== undefined) deepStrictEqual(epochs, (await withEpochs(rest)).epochs);
    }
  }
}

type Checks = Readonly<Record<string, (trial: Trial) => Promise<void>>>;

const A: LogId = { shard: 'stream:orders/1', resourceRevision: 7 };
const B: LogId = { shard: 'stream:orders/10', resourceRevision: 7 };
/** Shard ids that a careless mapping to file names would confuse, or could not read back. */
const AWKWARD = [
  'cache:a/b/0',
  'stream:A/b/0',
  'stream:a.b/0',
  'stream:a/b/0',
  'stream:a/b@2/0',
  'stream:a_b/0',
];

const CHECKS: Checks = {
  async 'a new storage has no logs, and has seen nothing'({ storage, found }) {
    deepStrictEqual([found.length, (await storage.load('seen')) ?? null], [0, null]);
  },
  async 'a read returns the records of a range, in order, with their epochs'(trial) {
    const all = [...some(300, 1), ...some(5, 4)];
    const log = await trial.filled(A, all.slice(0, 9));
    await append(log, all.slice(9));
    await expectRecords(log, 0, all);
    await expectRecords(log, 8, all.slice(8, 11));
    await expectRecords(log, 304, all.slice(304));
  },
  async 'records may be empty, large or binary'(trial) {
    await expectRecords(await trial.filled(A, unusual()), 0, unusual());
  },
  async 'an append continues where a truncation has cut'(trial) {
    const log = await trial.filled(A, some(5, 1));
    await truncate(log, 2);
    await append(log, some(1, 2));
    await expectRecords(log, 0, [...some(2, 1), ...some(1, 2)]);
    await truncate(log, 0);
    await append(log, some(2, 3));
    await expectRecords(log, 0, some(2, 3));
  },
  async 'logs that change at the same time stay apart'(trial) {
    const logs = await Promise.all(AWKWARD.map((shard, i) => trial.filled({ ...A, shard }, some(3, i + 1))));
    for (const [i, log] of logs.entries()) await expectRecords(log, 0, some(3, i + 1));
  },
  async 'a read during an append returns the earlier records'(trial) {
    const log = await trial.filled(A, some(3, 1));
    await Promise.all([append(log, some(100, 2)), expectRecords(log, 0, some(3, 1))]);
  },
  async 'a log that is created after a drop is empty, and other logs stay'(trial) {
    const other = await trial.filled(B, some(2, 1));
    await (await trial.filled(A, some(3, 1))).drop(false);
    await (await trial.storage.create(A)).drop(false);
    await expectRecords(await trial.filled(A, some(1, 2)), 0, some(1, 2));
    await expectRecords(other, 0, some(2, 1));
  },
  async 'a log that is listed as dropped can be restored'(trial) {
    await (await trial.filled(A, some(3, 1))).drop(false);
    if (!trial.storage.dropped?.length || trial.storage.restore === undefined) return;
    const found = await trial.storage.restore(A);
    deepStrictEqual(
      { end: found?.end, dropped: trial.storage.dropped.length },
      { end: 3, dropped: 0 },
      'restore must return the whole log, and take it off the list `dropped`',
    );
    if (found) await expectRecords(found.log, 0, some(3, 1));
  },
  async 'a storage that says which dropped logs it keeps says so of the right ones'(trial) {
    await (await trial.filled(A, some(3, 1))).drop(false);
    await (await trial.filled(B, some(2, 1))).drop(true);
    for (const { shard, kept } of trial.storage.dropped ?? [])
      if (kept !== undefined) deepStrictEqual([shard, kept], [shard, shard === B.shard]);
  },
  async 'a trim, if the log has one, leaves the other records at their offsets'(trial) {
    await trimmedLogs(trial);
  },
};

/** Trims one log, and makes another begin at a late offset. Returns whether the storage can trim. */
async function trimmedLogs(trial: Trial): Promise<boolean> {
  const log = await trial.filled(A, some(40, 1));
  if (log.trim === undefined) return false;
  await log.trim(25);
  await truncate(log, 30);
  await append(log, some(2, 2));
  await expectRecords(log, 25, [...some(30, 1).slice(25), ...some(2, 2)]);
  const late = await trial.storage.create(B);
  await late.trim?.(5_000);
  await append(late, some(3, 1));
  await expectRecords(late, 5_000, some(3, 1));
  return true;
}

const DURABLE_CHECKS: Checks = {
  async 'a storage that is open cannot be opened a second time'(trial) {
    // A storage without `close` is not checked. Its lock would last until the process ends, and no other
    // check could restart it.
    if (trial.storage.close === undefined) return;
    ok(
      await trial.isLocked(),
      'open must lock the storage: two brokers on one storage would overwrite each other',
    );
  },
  async 'a restart finds where a trimmed log begins'(trial) {
    if (!(await trimmedLogs(trial))) return;
    await trial.restart();
    const [a, b] = [A, B].map((id) => trial.found.find(({ shard }) => shard === id.shard));
    // A storage that deletes whole files may still have earlier records.
    const start = Math.min(a?.start ?? 0, 25);
    deepStrictEqual(
      [a?.start ?? 0, a?.end, b?.start, b?.end],
      [start, 32, 5_000, 5_003],
      'open must return the start and the end of each trimmed log, as offsets',
    );
    if (a) await expectRecords(a.log, start, [...some(30, 1).slice(start), ...some(2, 2)]);
    if (b) await expectRecords(b.log, 5_000, some(3, 1));
  },
  async 'a restart finds every log under its id, and an append continues it'(trial) {
    const logs = AWKWARD.map(
      (shard, i) => [{ shard, resourceRevision: 2 ** 40 + i }, some(i + 1, 1)] as const,
    );
    for (const [id, records] of logs) await trial.filled(id, records);
    await trial.expectAfterRestart(...logs);
    for (const { log } of trial.found) await append(log, unusual());
    await trial.expectAfterRestart(...logs.map(([id, records]) => [id, [...records, ...unusual()]] as const));
  },
  async 'truncated records do not return after a restart'(trial) {
    const log = await trial.filled(A, [...some(2, 1), ...some(4, 2)]);
    await truncate(log, 1);
    await append(log, some(1, 3));
    await truncate(await trial.filled(B, some(2, 1)), 0);
    await trial.expectAfterRestart([A, [...some(1, 1), ...some(1, 3)]]);
  },
  async 'dropped logs do not return after a restart'(trial) {
    const again = { ...A, resourceRevision: 9 };
    await (await trial.filled(A, some(3, 1))).drop(false);
    await (await trial.filled(B, some(3, 1))).drop(true);
    await trial.filled(again, some(1, 2));
    await trial.expectAfterRestart([again, some(1, 2)]);
  },
  async 'a restart finds the last text of each note'(trial) {
    for (const count of [1_000, 1])
      for (const [name, text] of notes(count)) await trial.storage.save(name, text);
    await trial.restart();
    for (const [name, text] of notes(1)) deepStrictEqual(await trial.storage.load(name), text);
  },
  async 'a staged note is stored with the next change'(trial) {
    if (trial.storage.stage === undefined) return;
    const text = JSON.stringify({ lineage: 1, position: { revision: 5 } });
    trial.storage.stage('seen', text);
    await trial.filled(A, some(1, 1));
    await trial.restart();
    deepStrictEqual(await trial.storage.load('seen'), text);
  },
};

const VOLATILE_CHECKS: Checks = {
  async 'a storage that forgets its records also forgets its identity'(trial) {
    for (const [name, text] of notes(1)) await trial.storage.save(name, text);
    await trial.filled(A, some(1, 1));
    await trial.expectAfterRestart();
    deepStrictEqual((await trial.storage.load('identity')) ?? null, null);
  },
};

function some(count: number, epoch: number): StoredRecord[] {
  return Array.from({ length: count }, (_, i) => ({ epoch, payload: Buffer.from(`${epoch} ${i}`) }));
}

function unusual(): StoredRecord[] {
  const everyByte = Uint8Array.from({ length: 256 }, (_, i) => i);
  const payloads = [new Uint8Array(0), everyByte, everyByte.subarray(10, 20), Buffer.alloc(1024 * 1024, 'x')];
  return payloads.map((payload) => ({ epoch: Number.MAX_SAFE_INTEGER, payload }));
}

function notes(count: number): (readonly [NoteName, string])[] {
  return [
    ['identity', JSON.stringify({ clusterId: 'test', broker: 'b1', storeId: 'ab', starts: count })],
    ['seen', JSON.stringify({ lineage: 1, position: { revision: count } })],
    ['catalog', JSON.stringify({ formatVersion: 1, brokers: [`b${count}`], resources: [] })],
  ];
}

async function append(log: LogStorage, records: readonly StoredRecord[]): Promise<void> {
  await log.append(records);
  await log.sync?.();
}

async function truncate(log: LogStorage, end: number): Promise<void> {
  await log.truncate(end);
  await log.sync?.();
}

async function expectRecords(
  log: LogStorage,
  from: number,
  expected: readonly StoredRecord[],
): Promise<void> {
  const plain = ({ epoch, payload }: StoredRecord): object => ({ epoch, payload: Buffer.from(payload) });
  deepStrictEqual((await log.read(from, expected.length)).map(plain), expected.map(plain));
  const first = (await log.readSome?.(from, expected.length, 100)) ?? [];
  deepStrictEqual(first.map(plain), expected.slice(0, first.length).map(plain));
}
