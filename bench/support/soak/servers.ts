/** The nodes and brokers of the soak, from their start to the removal of their directories. */
import { rmSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { Cluster, freePorts, type Process } from '../../../tests/support/processes/cluster.ts';

export const BROKER_FLAGS: readonly string[] = ['--max-shard-size', '4MiB', '--keep-dropped', '30s'];
const PROBE = new URL('heap-probe.mjs', import.meta.url).href;
const ENV = { NODE_OPTIONS: `--expose-gc --import=${PROBE}` };

export interface Server {
  readonly id: string;
  readonly kind: 'node' | 'broker';
  readonly address: string;
  readonly directory: string;
  readonly process: Process;
}

export interface Servers {
  readonly cluster: Cluster;
  readonly all: readonly Server[];
}

/** The clean-up is synchronous and runs on `exit`, so it also covers an uncaught error and a signal during the start. */
function removeOnExit(cluster: Cluster): void {
  process.on('exit', () => {
    for (const started of [...cluster.others, ...cluster.nodes]) started?.child.kill('SIGKILL');
    // A killed process may still finish creating a file, which makes the first attempt fail.
    rmSync(cluster.directory, { recursive: true, force: true, maxRetries: 5 });
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
}

async function startNode(cluster: Cluster, node: number): Promise<Server> {
  const id = `n${node + 1}`;
  const place = { address: cluster.address(node), directory: join(cluster.directory, id) };
  return { id, kind: 'node', ...place, process: await cluster.startNode(node) };
}

async function startBroker(cluster: Cluster, id: string, port: number): Promise<Server> {
  const [address, directory] = [`127.0.0.1:${port}`, join(cluster.directory, id)];
  const flags = ['--id', id, '--cluster-id', cluster.clusterId, '--data-dir', directory, '--listen', address];
  const process = cluster.run(['broker', 'run', ...flags, ...BROKER_FLAGS], ENV);
  await process.line(/^ready /);
  return { id, kind: 'broker', address, directory, process };
}

/** Starts three nodes and three reference brokers, which end with this process. */
export async function startServers(): Promise<Servers> {
  // The servers and the clients would take settings from these variables, which the output does not name.
  for (const name of Object.keys(process.env)) if (name.startsWith('EVENKEEL_')) delete process.env[name];
  const cluster = new Cluster({ env: () => ENV });
  removeOnExit(cluster);
  await cluster.reservePorts();
  const nodes = await Promise.all([0, 1, 2].map((node) => startNode(cluster, node)));
  await cluster.leader();
  const ports = await freePorts(3);
  const brokers = await Promise.all(ports.map((port, n) => startBroker(cluster, `b${n + 1}`, port)));
  return { cluster, all: [...nodes, ...brokers] };
}
