import { ReplicatedBroker, type ReplicatedBrokerOptions } from '../client/kit/index.ts';
import { DirectoryStorage, type DirectoryStorageOptions } from './store/directory-storage.ts';

/** How one reference broker runs: its registration, its addresses, its data directory and what it runs on. */
export interface ReferenceBrokerOptions
  extends Omit<ReplicatedBrokerOptions, 'storage' | 'dataApi'>, DirectoryStorageOptions {}

/** The reference broker: the kit for replicated brokers, with its records in a data directory. */
export class ReferenceBroker extends ReplicatedBroker {
  constructor(options: ReferenceBrokerOptions) {
    super({ ...options, storage: new DirectoryStorage(options), dataApi: true });
  }
}
