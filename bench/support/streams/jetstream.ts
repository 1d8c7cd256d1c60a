import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type JetStreamClient } from 'nats';
import { freePorts, until } from '../../../tests/support/processes/cluster.ts';
import { recordOf } from './producers.ts';

const NAME = 'one';

/** Returns the version of `nats-server`, or `null` if it is not installed. */
export function natsVersion(): string | null {
  const { status, stdout } = spawnSync('nats-server', ['--version'], { encoding: 'utf8' });
  return status === 0 ? (/[\d.]+/.exec(stdout)?.[0] ?? null) : null;
}

/** Three servers. The name of each is its index. */
export interface NatsServers {
  readonly ports: readonly number[];
  readonly processes: readonly ChildProcess[];
  /** Creates a stream with three copies in files, unless it exists, and returns the index of its leader. */
  leaderOf(stream: string): Promise<number>;
}

export async function withNats<T>(use: (servers: NatsServers) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-nats-'));
  const ports = await freePorts(6);
  const processes = [0, 1, 2].map((n) => startServer(n, ports, directory));
  const leaderOf = async (name: string): Promise<number> => {
    const connection = await until('NATS', () => connect({ port: ports[0]! }));
    const leader = await until('the stream', async () => {
      const { streams } = await connection.jetstreamManager();
      await streams.add({ name, subjects: [name], num_replicas: 3 });
      return (await streams.info(name)).cluster?.leader;
    });
    await connection.close();
    return Number(leader);
  };
  try {
    return await use({ ports, processes, leaderOf });
  } finally {
    await Promise.all(
      processes.filter((server) => server.kill('SIGKILL')).map((server) => once(server, 'exit')),
    );
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Runs `use` with a client of the leader of one stream. */
export function withJetStream<T>(use: (client: JetStreamClient) => Promise<T>): Promise<T> {
  return withNats(async (servers) => {
    const connection = await connect({ port: servers.ports[await servers.leaderOf(NAME)]! });
    const result = await use(connection.jetstream());
    await connection.close();
    return result;
  });
}

/** Returns the acknowledged records a second. */
export async function jetStreamRate(
  client: JetStreamClient,
  producers: number,
  recordBytes: number,
  ms: number,
): Promise<number> {
  const end = new AbortController();
  let count = 0;
  const running = Array.from({ length: producers }, async () => {
    for (; !end.signal.aborted; count++) await client.publish(NAME, recordOf(count, recordBytes));
  });
  await sleep(ms);
  const rate = (1_000 * count) / ms;
  end.abort();
  await Promise.all(running);
  return rate;
}

function startServer(n: number, ports: readonly number[], directory: string): ChildProcess {
  const routes = ports.slice(3).map((port) => `nats://127.0.0.1:${port}`);
  const own = ['--name', String(n), '--addr', '127.0.0.1', '--port', String(ports[n])];
  const cluster = ['--cluster_name', 'bench', '--cluster', routes[n]!, '--routes', routes.join()];
  const storage = ['--jetstream', '--store_dir', join(directory, String(n))];
  return spawn('nats-server', [...own, ...cluster, ...storage], { stdio: 'ignore' });
}
