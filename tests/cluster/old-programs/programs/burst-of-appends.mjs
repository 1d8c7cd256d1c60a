// A program of release 0.4.0 that starts 32 MiB of appends and only then awaits them.
import { startBroker } from 'evenkeel/client';
import { startTestCluster } from 'evenkeel/testing';

const SHARD = 'stream:orders/0';
const APPENDS = 2_000;
const RECORD_BYTES = 16_384;

const records = [];
const storage = {
  open: () => [],
  create: () => ({
    append: (more) => records.push(...more),
    read: (from, count) => records.slice(from, from + count),
    truncate: (end) => records.splice(end),
    drop: () => records.splice(0),
  }),
  load: () => null,
  save: () => {},
};

// The long lease outlasts the pauses of a busy machine.
const cluster = await startTestCluster({ leaseMs: 30_000, timeoutMs: 120_000 });
const { clusterId } = await cluster.admin.call('cluster.status');
const log = { info: () => {}, warn: () => {} };
const broker = await startBroker({ id: 'b1', clusterId, endpoints: cluster.endpoints, storage, log });
await cluster.admin.call('resource.create', { name: 'orders', shards: 1, replicationFactor: 1 });
while (broker.shards().length === 0) await new Promise((resolve) => setTimeout(resolve, 25));

const results = await Promise.allSettled(
  Array.from({ length: APPENDS }, (_, n) =>
    broker.append(SHARD, [Buffer.from(String(n).padStart(RECORD_BYTES))]),
  ),
);
const refusals = results.filter(({ status }) => status === 'rejected').map(({ reason }) => reason.code);
console.log('refused:', refusals.length, ...new Set(refusals));
console.log('stored:', records.length);
console.log(
  'in order:',
  records.every(({ payload }, n) => Number(Buffer.from(payload).toString()) === n),
);

await cluster.admin.call('resource.delete', { name: 'orders' });
await broker.close();
await cluster.close();
