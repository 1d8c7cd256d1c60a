import { ReplicatedBroker, type ReplicatedBrokerOptions } from '../client/kit/index.ts';
import { unawaited } from '../platform/unawaited.ts';
import { seed } from './seed.ts';
import { DirectoryStorage, type DirectoryStorageOptions } from './store/directory-storage.ts';
import { Retention } from './retention.ts';

/** How one reference broker runs: its registration, its addresses, its data directory and what it runs on. */
export interface ReferenceBrokerOptions
  extends
    Omit<ReplicatedBrokerOptions, 'storage' | 'dataApi' | 'confirmsReads' | 'onOpenedEmpty'>,
    DirectoryStorageOptions {
  /** Records appended to a shard that opens empty, so that a demonstration has something to copy; 0 for none. */
  readonly seedRecords: number;
  /** Trims each copy to about this many bytes of records. By default it keeps all. */
  readonly maxShardBytes?: number | undefined;
}

/** The reference broker: the kit for replicated brokers, with its records in a data directory. */
export class ReferenceBroker extends ReplicatedBroker {
  constructor(options: ReferenceBrokerOptions) {
    const { maxShardBytes } = options;
    const storage = new DirectoryStorage(options);
    const retention = maxShardBytes === undefined ? null : new Retention(storage, maxShardBytes);
    super({
      ...options,
      storage,
      onLease: () => {
        options.onLease?.();
        retention?.enforce(this);
      },
      dataApi: true,
      // Its only API is the kit's, which confirms every read.
      confirmsReads: true,
      onOpenedEmpty: (opened) => unawaited(seed(opened, options.seedRecords)),
    });
  }
}
