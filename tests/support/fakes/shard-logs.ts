import type { RecordStore } from '../../../src/broker/store/record-store.ts';
import { ShardLogs } from '../../../src/client/kit/index.ts';

const known = new WeakMap<RecordStore, ShardLogs>();

/** The logs of a record store, as the kit uses them. */
export function logsOf(store: RecordStore): ShardLogs {
  const logs = known.get(store) ?? new ShardLogs(store, store.found);
  known.set(store, logs);
  return logs;
}
