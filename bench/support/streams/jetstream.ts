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

/** Runs `use` with a client of the leader of a stream that has three copies in files. */
export async function withJetStream<T>(use: (client: JetStreamClient) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-nats-'));
  const ports = await freePorts(6);
  const servers = [0, 1, 2].map((n) => startServer(n, ports, directory));
  try {
    const first = await until('NATS', () => connect({ port: ports[0]! }));
    const leader = await until('the stream', async () => {
      const { streams } = await first.jetstreamManager();
      await streams.add({ name: NAME, subjects: [NAME], num_replicas: 3 });
      return (await streams.info(NAME)).cluster?.leader;
    });
    await first.close();
    const connection = await connect({ port: ports[Number(leader)]! });
    const result = await use(connection.jetstream());
    await connection.close();
    return result;
  } finally {
    await Promise.all(
      servers.filter((server) => server.kill('SIGKILL')).map((server) => once(server, 'exit')),
    );
    rmSync(directory, { recursive: true, force: true });
  }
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
