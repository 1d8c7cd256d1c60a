import type { Random } from '../../platform/random.ts';
import type { Disk, KeyValueStore, TrackedFiles } from '../../platform/disk/disk.ts';
import { EvenkeelError } from '../../errors.ts';
import { sealOldStore } from '../../upgrade/3a7cf9e/broker-directory.ts';
import { RecordStore } from './record-store.ts';
import { IdentityFile } from './identity.ts';
import { StoreMark } from './mark.ts';

/** A broker's data directory, opened and locked; its identity matches the broker. */
export interface BrokerDirectory {
  readonly identity: IdentityFile;
  readonly records: RecordStore;
  readonly files: TrackedFiles;
  close(): Promise<void>;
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
  measured = (store: KeyValueStore): KeyValueStore => store,
): Promise<BrokerDirectory> {
  await disk.makeDirectory(path);
  const unlock = await disk.lock(`${path}/lock`);
  try {
    const identity = await IdentityFile.open(disk, `${path}/broker.json`, options);
    const store = await disk.openStore(`${path}/records`, { createIfMissing: !identity.isOld });
    const { records, mark } = await openRecords(disk, path, identity, measured(store)).catch(
      async (error: unknown) => {
        await store.close();
        throw error;
      },
    );
    return {
      identity,
      records,
      files: { store: `${path}/records`, open: [`${path}/mark`], present: [`${path}/broker.json`] },
      async close() {
        await records.close();
        await mark.close();
        await unlock();
      },
    };
  } catch (error) {
    await unlock();
    throw error;
  }
}

/**
 * Opens the record store, checks every record, and checks against the mark file that no write was lost. Only
 * after that is a directory of 0.0.0 migrated.
 */
async function openRecords(
  disk: Disk,
  path: string,
  identity: IdentityFile,
  store: KeyValueStore,
): Promise<{ readonly records: RecordStore; readonly mark: StoreMark }> {
  let records: RecordStore;
  try {
    if (identity.isOld) await sealOldStore(store);
    records = await RecordStore.open(store);
    if (identity.isOld) await identity.save(identity.current);
  } catch (error) {
    if (error instanceof EvenkeelError && error.code === 'corrupt') throw damaged(path, error.message);
    throw error;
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

/**
 * Returns the error for a damaged directory. The broker must not use it, since it may lack acknowledged
 * records. Nothing deletes it, since it may hold the last copy.
 */
function damaged(path: string, what: string): EvenkeelError {
  return new EvenkeelError(
    'corrupt',
    `the data directory ${path} is damaged: ${what}. Move it aside and start the broker with an empty one: it copies ` +
      'its shards again from the other brokers',
  );
}
