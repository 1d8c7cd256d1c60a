/**
 * A replicated broker that keeps its records in memory. It joins the cluster of `evenkeel dev`:
 *
 *     node examples/memory-broker.ts m1
 *
 * After a restart it is empty, and copies its shards again from the other brokers.
 */
import { createInterface } from 'node:readline';
import { startBroker, type BrokerStorage, type StoredRecord } from 'evenkeel/client';

const storage: BrokerStorage = {
  open: () => [],
  create() {
    const records: StoredRecord[] = [];
    return {
      append: (more) => records.push(...more),
      read: (from, count) => records.slice(from, from + count),
      truncate: (end) => records.splice(end),
      drop: () => records.splice(0),
    };
  },
  // The notes must be lost with the records: the cluster then knows that this store is a new one.
  load: () => null,
  save: () => {},
};

const [id = process.env['EVENKEEL_ID'] ?? 'm1', clusterId = 'dev'] = process.argv.slice(2);
// `dataApi` serves `evenkeel broker append` and `broker read`. An API of your own calls `broker.append` and `broker.read`.
// Nothing here answers from `storage` itself, so `confirmsReads` holds, and a failover need not wait for the lease.
const broker = await startBroker({ id, clusterId, storage, dataApi: true, confirmsReads: true });

// `evenkeel broker check` asks what it serves.
if (process.env['EVENKEEL_CHECK'])
  createInterface(process.stdin).on('line', () => {
    console.log('serving', ...broker.shards().map(({ shard, epoch }) => `${shard}=${epoch}`));
  });

const stop = (): void => void broker.close();
process.once('SIGINT', stop).once('SIGTERM', stop);
console.log(`${id} has joined`);
process.exit((await broker.stopped) === null ? 0 : 1);
