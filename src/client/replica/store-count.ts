import type { BrokerClient } from '../session/broker-client.ts';
import type { StoreCount } from '../session/store-count.ts';
import type { StoreIdentity } from './identity.ts';
import type { Seen } from './seen.ts';

export interface CountedStore {
  readonly identity: StoreIdentity;
  readonly seen: Seen;
  readonly records: { readonly hasRecords: boolean };
}

/** How a store lists and keeps its copies for a restored cluster, or for one in which another process has its id. */
export type Restoring = Pick<StoreCount, 'inventory' | 'keep' | 'replaced'>;

/** Adapts a store to the `StoreCount` with which the broker registers. */
export function adaptStoreCount({ identity, seen, records }: CountedStore, restoring: Restoring): StoreCount {
  return {
    ...restoring,
    get storeId() {
      return identity.storeId;
    },
    get lineage() {
      return identity.lineage;
    },
    get seen() {
      return seen.in(identity.lineage);
    },
    get hasRecords() {
      return records.hasRecords;
    },
    count: (registered) => identity.count(registered),
    takeBack: () => identity.takeBack(),
    join: (lineage) => identity.join(lineage),
    see(position) {
      if (identity.lineage !== null) seen.see({ lineage: identity.lineage, position });
    },
  };
}

/**
 * Returns a function to call with each new view. It renews the store id and registers again if the cluster has recorded none. That
 * means that the store was rolled back or cloned, so none of its copies counts as in sync. With the new id, what the broker copies
 * from now on counts again.
 */
export function storeIdCheck(
  id: string,
  client: BrokerClient,
  identity: StoreIdentity,
  onFailure: (error: unknown) => void,
): () => void {
  let renewedAfter = 0;
  return () => {
    const row = client.view.brokers.get(id);
    if (row === undefined || row.incarnation !== client.incarnation || row.storeId !== null) return;
    if (row.incarnation === renewedAfter) return;
    renewedAfter = row.incarnation;
    identity.renew().then(() => client.registerAgain(), onFailure);
  };
}
