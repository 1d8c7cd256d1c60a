import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { Cluster, freePorts, rpc, until, type ClusterOptions, type Process } from './cluster.ts';

export const NODE_PROGRAM = [process.execPath, join(import.meta.dirname, 'sidecar-program.mjs')];
export const VISITS_PY = join(import.meta.dirname, '../../../examples/python/visits.py');
export const SHARDS = 8;
export const SERVICE = ['--resource=visits', `--shards=${SHARDS}`, '--key-pattern=^/visits/([^/?]+)'];

export interface Sidecar {
  readonly process: Process;
  readonly port: number;
}

/** A node, and sidecars of the service `visits`. All end with the test. */
export class Sidecars {
  readonly cluster: Cluster;
  readonly #ports = new Map<string, number>();

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async start(options: ClusterOptions = {}): Promise<Sidecars> {
    const cluster = await Cluster.start({ nodes: 1, ...options });
    onTestFinished(() => cluster.stop());
    return new Sidecars(cluster);
  }

  /** Starts a sidecar, on the port of any earlier one with this id. */
  async launch(id: string, words: readonly string[], env = {}): Promise<Sidecar> {
    const port = this.#ports.get(id) ?? (await freePorts(1))[0]!;
    this.#ports.set(id, port);
    const args = ['sidecar', `--id=${id}`, `--listen=127.0.0.1:${port}`, ...SERVICE, ...words];
    return { process: this.cluster.run(args, env), port };
  }

  /** Like `launch`, and waits until the sidecar listens. */
  async join(id: string, words: readonly string[], env = {}): Promise<Sidecar> {
    const sidecar = await this.launch(id, words, env);
    await sidecar.process.line(/^ready /);
    return sidecar;
  }

  /** Starts a program that no sidecar can end. */
  startAlone([file = '', ...args]: readonly string[], port: number) {
    const env = { ...process.env, PORT: `${port}` };
    const child = spawn(file, args, { env, cwd: this.cluster.directory, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  }

  async owners(): Promise<string[]> {
    type Listed = { items: { leader: string; state: string; move: unknown }[] };
    const { items } = await rpc<Listed>(this.cluster.address(0), 'shard.list');
    return items.map(({ leader, state, move }) => (state === 'active' && !move ? leader : 'moving'));
  }

  /** Waits until exactly these workers own the shards, in even shares. */
  async balancedOver(...ids: string[]): Promise<void> {
    const isBalanced = async () => {
      const owners = await this.owners();
      const counts = ids.map((id) => owners.filter((owner) => owner === id).length);
      const isWhole = owners.length === SHARDS && owners.every((id) => ids.includes(id));
      return isWhole && Math.max(...counts) - Math.min(...counts) <= 1;
    };
    await until(`${ids.join(', ')} to share the shards`, isBalanced, 120_000);
  }
}

/** Sends these bytes, and returns all that comes back until the server closes. */
export function sendRaw(port: number, bytes: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(bytes, 'latin1');
  return text(socket);
}

/** A process that has ended stays listed as a zombie until somebody reaps it. */
export function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}
