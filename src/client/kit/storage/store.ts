import type { Clock } from '../../../platform/clock.ts';
import { Catalog } from './catalog.ts';
import { StoreIdentity, type StoreOwner } from '../../replica/identity.ts';
import { Seen } from '../../replica/seen.ts';
import { ShardLogs, withEpochs } from './shard-logs.ts';
import { StorageTurns } from './storage-turns.ts';
import type { BrokerStorage, FoundLog } from './storage.ts';

/** What the kit keeps in an open storage. */
export interface Store {
  readonly identity: StoreIdentity;
  readonly seen: Seen;
  readonly catalog: Catalog;
  readonly records: ShardLogs;
  /** With `isClean`, the next start trusts the logs as they are. */
  close(how?: { readonly isClean: boolean }): Promise<void>;
}

/**
 * Opens the storage, and loads its notes and logs.
 * @throws What the storage throws, `wrong_directory` or `corrupt`. The storage is then closed.
 */
export async function openStore(
  storage: BrokerStorage,
  owner: StoreOwner & { readonly clock: Clock },
  onFailure: (error: Error) => void,
): Promise<Store> {
  const found = await storage.open(onFailure);
  try {
    const identity = await StoreIdentity.open(storage, owner);
    const seen = new Seen(storage, (await storage.load('seen')) ?? null);
    const logs: Required<FoundLog>[] = [];
    for (const log of found) logs.push(await withEpochs(log));
    const catalog = await Catalog.open(storage);
    const beforeChange = (): Promise<void> | null =>
      catalog.beforeChange()?.then(async () => void (await seen.beforeChange())) ?? seen.beforeChange();
    const records = new ShardLogs(storage, logs, {
      beforeChange,
      onFailure,
      call: new StorageTurns(owner.clock).run,
    });
    const close = async ({ isClean } = { isClean: false }): Promise<void> => {
      await records.close();
      // Without the mark, as on a full disk, the next start only takes the stop for unclean.
      if (isClean) await identity.noteCleanStop().catch(() => {});
      await storage.close?.();
    };
    return { identity, seen, catalog, records, close };
  } catch (error) {
    await storage.close?.();
    throw error;
  }
}
