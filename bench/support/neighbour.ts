/**
 * A small service in a process of its own, so that a large one cannot delay its heartbeats. It also limits the nodes' CPU.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type * as Client from '../../src/client/index.ts';
import { until } from '../../tests/support/processes/cluster.ts';
import { CPU_LIMITS, type CpuLimit } from './cpu-limit.ts';

const WORKERS = 20;
const SHARDS = 100;

export interface NeighbourOptions {
  /** The path of the client library. */
  readonly client: string;
  readonly endpoints: string;
  readonly pids: readonly number[];
  readonly cores: number;
  readonly limit: CpuLimit;
}

/** What has happened since the last report. */
export interface NeighbourReport {
  lostShards: number;
  slowestHeartbeatMs: number;
}

const { client, endpoints, pids, cores, limit } = JSON.parse(process.argv[2] ?? '') as NeighbourOptions;
const { joinCluster, BrokerClient } = (await import(pathToFileURL(client).href)) as typeof Client;
let owned = 0;
const NOTHING: NeighbourReport = { lostShards: 0, slowestHeartbeatMs: 0 };
let report = { ...NOTHING };

function onShard({ signal }: { signal: AbortSignal }): void {
  owned++;
  signal.addEventListener('abort', () => {
    owned--;
    report.lostShards++;
  });
}

/** Starts a broker without shards, whose heartbeats go through one node. */
function timeHeartbeats(endpoint: string, n: number): void {
  const onHeartbeat = ({ leaseMs }: { leaseMs: number }): void => {
    report.slowestHeartbeatMs = Math.max(report.slowestHeartbeatMs, leaseMs - broker.leaseLeftMs);
  };
  const registration = { id: `timer-${n}`, addresses: {} };
  const broker = new BrokerClient({ endpoints: endpoint, registration, handlers: { onHeartbeat } });
  broker.start();
}

endpoints.split(',').forEach(timeHeartbeats);
const resources = { neighbour: { shards: SHARDS } };
await Promise.all(
  Array.from({ length: WORKERS }, (_, n) =>
    joinCluster({ endpoints, id: `neighbour-${n}`, resources, onShard, onError: () => {} }),
  ),
);
await until('the shards of the neighbour', async () => owned === SHARDS);
await sleep(3_000);
report = { ...NOTHING };
process.on('message', () => {
  process.send?.(report);
  report = { ...NOTHING };
});
process.on('disconnect', () => {
  for (const pid of pids) process.kill(pid, 'SIGCONT');
  process.exit();
});
if (cores < 1) CPU_LIMITS[limit](pids, cores);
process.send?.('ready');
