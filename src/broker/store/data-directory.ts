import type { Random } from '../../platform/random.ts';
import type { Disk, KeyValueStore, TrackedFiles } from '../../platform/disk/disk.ts';
import { isDamage, isSystemRefusal } from '../../platform/disk/errors.ts';
import { EvenkeelError } from '../../errors.ts';
import { sealOldStore } from '../../upgrade/3a7cf9e/broker-directory.ts';
import { Checkpoint } from './checkpoint.ts';
import { RecordStore, type RecordStoreOptions } from './record-store.ts';
import { IdentityFile } from './identity.ts';
import { StoreMark } from './mark.ts';

/** A broker's data directory, opened and locked; its identity matches the broker. */
export interface BrokerDirectory {
  readonly identity: IdentityFile;
  readonly records: RecordStore;
  readonly files: TrackedFiles;
  /** Whether all files and records were checked, rather than taken from a checkpoint. */
  readonly isChecked: boolean;
  /** Verifies the store's files, and awaits `rest` after each. */
  readonly checkFiles: (rest: () => Promise<void>) => Promise<void>;
  close(): Promise<void>;
}

interface OpenOptions {
  readonly measured?: (store: KeyValueStore) => KeyValueStore;
  /** Whether the records that the checkpoint covers stay unread. The tools for a stopped broker read them all. */
  readonly trustsCheckpoint?: boolean;
}

/**
 * Opens a broker's data directory, and makes it if it does not exist.
 *
 * @throws `directory_in_use`, `wrong_directory` (it belongs to another broker or cluster), `newer_format` or `corrupt`.
 */
export async function openBrokerDirectory(
  disk: Disk,
  path: string,
  options: { readonly random: Random; readonly clusterId: string; readonly id: string },
  { measured = (store) => store, trustsCheckpoint = false }: OpenOptions = {},
): Promise<BrokerDirectory> {
  await disk.makeDirectory(path);
  const unlock = await disk.lock(`${path}/lock`);
  const checkpoint = new Checkpoint(disk, `${path}/checkpoint`);
  try {
    const identity = await IdentityFile.open(disk, `${path}/broker.json`, options);
    const files = { store: `${path}/records`, open: [`${path}/mark`], present: [`${path}/broker.json`] };
    let summaries = trustsCheckpoint ? await checkpoint.beginStart() : [];
    const isChecked = summaries.length === 0;
    // LevelDB deletes a damaged write-ahead log, so a second start would not see the gap.
    const onGap = async (): Promise<void> => {
      summaries = [];
      await checkpoint.discard();
    };
    const store = await disk.openStore(files.store, {
      createIfMissing: !identity.isOld,
      ...(!isChecked && { onGap }),
    });
    const { records, mark } = await openRecords(disk, path, identity, measured(store), {
      summaries,
      onCounted: checkpoint.count,
    }).catch(async (error: unknown) => {
      await store.close();
      throw error;
    });
    checkpoint.follow(() => [...records.logs.values()].flatMap((log) => log.summarize() ?? []));
    records.onBadRead = async (error) => {
      if (!isSystemRefusal(error)) await checkpoint.discard();
      return withAdvice(path, error);
    };
    return {
      identity,
      records,
      files,
      isChecked,
      checkFiles: (rest) => disk.checkStore(files.store, rest).then(() => checkpoint.endStart()),
      async close() {
        // The checkpoint closes first, because a late read of the closed store fails although nothing is damaged.
        await checkpoint.close();
        if (checkpoint.isInUse && !records.hasFailed) await store.flush?.();
        await records.close();
        await mark.close();
        await unlock();
      },
    };
  } catch (error) {
    if (isDamage(error)) await checkpoint.discard();
    await unlock();
    throw error;
  }
}

/**
 * Opens the record store, checks its records, and checks against the mark file that no write was lost. Only
 * after that is a directory of 0.0.0 migrated.
 */
async function openRecords(
  disk: Disk,
  path: string,
  identity: IdentityFile,
  store: KeyValueStore,
  options: RecordStoreOptions,
): Promise<{ readonly records: RecordStore; readonly mark: StoreMark }> {
  let records: RecordStore;
  try {
    if (identity.isOld) await sealOldStore(store);
    records = await RecordStore.open(store, options);
    if (identity.isOld) await identity.save(identity.current);
  } catch (error) {
    throw withAdvice(path, error);
  }
  const { mark, value } = await StoreMark.open(disk, `${path}/mark`, (error) => records.fail(error));
  records.allowTrims = () => identity.allowTrims();
  records.onWritten = (writes) => mark.raise(writes);
  if (value !== null && records.writes >= value) return { records, mark };
  await mark.close();
  const what =
    value === null
      ? 'its mark file cannot be read'
      : `its store has ${records.writes} writes, and its mark file counts ${value}`;
  throw damaged(path, what);
}

function withAdvice(path: string, error: unknown): unknown {
  return isDamage(error) ? damaged(path, error.message) : error;
}

/**
 * Returns the error for a damaged directory. The broker must not use it, since it may lack acknowledged
 * records. Nothing deletes it, since it may hold the last copy.
 */
function damaged(path: string, what: string): EvenkeelError {
  return new EvenkeelError(
    'corrupt',
    `the data directory ${path} is damaged: ${what}. Move it aside and start the broker with an empty one: it copies ` +
      'its shards again from the other brokers. If it had the only copy in sync of a shard, choose another with `evenkeel shard adopt`',
  );
}
