// One node with a drawn cluster, its running brokers, and a way to call each interface.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Client from '../../../src/client/index.ts';
import type { CopyStatus } from '../../../src/client/session/copy-states.ts';
import { Cluster, rpc, until, type Process } from '../../../tests/support/processes/cluster.ts';
import { built } from '../built.ts';
import { EmptyBrokers, type Named } from '../empty-brokers.ts';
import { RpcSocket } from '../load.ts';
import { kafkaFiles } from './kafka-files.ts';
import { PROBED, readCommand } from './meter.ts';
import type { ClusterFile } from './shapes.ts';

export const DEADLINE_MS = 60_000;
const BOUND_MS = 600_000;
const STATUS_EVERY_MS = 50;
const BROKERS_AT_ONCE = 100;
/** Rare heartbeats add little to the figures, and long leases outlast a busy machine. */
const FLAGS = '--heartbeat-ms 60s --lease-ms 300s --expiry-ms 450s --max-connections-per-address 9000';
/** Layouts follow at once, and moves stay open although the brokers copy nothing. */
const POLICY = {
  approval: 'rebalance',
  settleMs: 0,
  ephemeralSettleMs: 0,
  loadTolerance: 10,
  fenceTimeoutMs: BOUND_MS,
};
/** `cluster health` and `broker can-stop` give their verdict with this exit code. */
const VERDICT = 10;
const WITHOUT_TIMEOUT = /^(plan|simulate|backup verify|restore|doctor|kafka) /;

export const sdk = await built<typeof Client>('src/client/index.js');

export type Params = Readonly<Record<string, unknown>>;

/** What a case returns. `clientMs` is given if the client is another process. */
export interface Answer {
  readonly bytes?: number;
  readonly clientMs?: number;
}

let serial = 0;

/** Replaces each `$name` in a text or in parameters. `$new` is a name that nothing has yet. */
export function fill<T>(value: T, { resources, brokers }: ClusterFile, { directory }: Cluster): T {
  const [resource, broker] = [resources[0]?.name, brokers[0]?.id];
  const names: Params = {
    resource,
    broker,
    shard: `stream:${resource}/0`,
    dir: directory,
    new: `n${serial++}`,
  };
  return JSON.parse(JSON.stringify(value).replace(/\$(\w+)/g, (_, name: string) => String(names[name]))) as T;
}

export class Lab {
  readonly cluster: Cluster;
  readonly file: ClusterFile;
  readonly brokers: EmptyBrokers;
  readonly connection: { readonly endpoints: string[] };
  readonly admin: Client.AdminClient;
  /** The broker that the cases name. It leads the first shard of the first resource. */
  readonly broker: Named;
  /** What that broker says about its copies. */
  copyStates: CopyStatus[] = [];
  readonly #started: Named[] = [];
  #socket: RpcSocket | undefined;

  private constructor(cluster: Cluster, file: ClusterFile) {
    this.cluster = cluster;
    this.file = file;
    this.broker = file.brokers[0] ?? { id: '' };
    this.connection = { endpoints: [cluster.endpoints] };
    this.brokers = new EmptyBrokers(sdk, { ...this.connection, clusterId: cluster.clusterId });
    this.admin = new sdk.AdminClient({ ...this.connection, timeoutMs: DEADLINE_MS });
  }

  /** Runs `use` once every shard of the file is served. */
  static async with<T>(file: ClusterFile, use: (lab: Lab) => Promise<T>): Promise<T> {
    const lab = new Lab(await Cluster.start({ nodes: 1, flags: FLAGS.split(' '), env: () => PROBED }), file);
    try {
      await lab.#populate();
      return await use(lab);
    } finally {
      lab.#socket?.close();
      lab.admin.close();
      lab.brokers.stop(lab.#started);
      await lab.cluster.stop();
    }
  }

  get node(): Process {
    return this.cluster.nodes[0] as Process;
  }

  fill<T>(value: T): T {
    return fill(value, this.file, this.cluster);
  }

  call<T = Params>(method: string, params: Params = {}): Promise<T> {
    return rpc<T>(
      this.cluster.endpoints,
      method,
      { deadlineMs: DEADLINE_MS, ...this.fill(params) },
      BOUND_MS,
    );
  }

  /** Calls a method over a WebSocket, as the console does. */
  async overSocket(method: string, params: Params = {}): Promise<number> {
    this.#socket ??= await RpcSocket.connect(this.cluster.endpoints);
    const before = this.#socket.bytesRead;
    await this.#socket.call(method, { deadlineMs: DEADLINE_MS, ...this.fill(params) });
    return this.#socket.bytesRead - before;
  }

  async cli(line: string): Promise<Answer> {
    const timeout = WITHOUT_TIMEOUT.test(line) ? [] : ['--timeout', `${DEADLINE_MS}ms`];
    const command = this.cluster.run([...this.fill(line).split(' '), ...timeout], PROBED);
    const limit = setTimeout(() => command.child.kill('SIGKILL'), 2 * DEADLINE_MS);
    const { code, signal } = await command.exited;
    clearTimeout(limit);
    // The cluster would otherwise keep the output of every command.
    this.cluster.others.pop();
    const { cpuMs, messages } = readCommand(command);
    if (code !== 0 && code !== VERDICT) throw new Error(`${code ?? signal}: ${messages}`);
    return { bytes: Buffer.byteLength(command.stdout), clientMs: cpuMs };
  }

  async join(brokers: readonly Named[]): Promise<void> {
    this.#started.push(...brokers);
    for (const named of brokers) {
      // Only brokers with a zone keep copies. The others are workers, which do not watch each other.
      const otherBrokers = named.zone !== undefined;
      this.brokers.start([named], {
        otherBrokers,
        ...(named === this.broker && { copyStates: () => this.copyStates }),
      });
    }
    await until(
      'the brokers',
      async () => brokers.every(({ id }) => this.brokers.clientOf(id).isReady),
      BOUND_MS,
    );
  }

  /** Ends two of three brokers without a goodbye. */
  async loseBrokers(): Promise<void> {
    this.brokers.stop(this.file.brokers.filter((_, n) => n % 3 > 0));
    await sleep(STATUS_EVERY_MS);
  }

  /** Waits until the planner has answered every event. */
  async planned(): Promise<void> {
    const isPlanned = async (): Promise<boolean> => {
      await sleep(STATUS_EVERY_MS);
      const { pending, planningForMs } = await this.call('placement.status');
      return pending === null && !planningForMs;
    };
    await until('a layout', isPlanned, BOUND_MS);
  }

  async #populate(): Promise<void> {
    const { cluster, file } = this;
    await cluster.import({ ...file, policy: { ...POLICY, paused: true } });
    for (let from = 0; from < file.brokers.length; from += BROKERS_AT_ONCE)
      await this.join(file.brokers.slice(from, from + BROKERS_AT_ONCE));
    await until('all shards served', async () => this.brokers.served === file.assignments.length, BOUND_MS);
    await this.call('placement.resume');
    await this.planned();
    const inputs = {
      'resources.json': JSON.stringify({ resources: file.resources }),
      'drain.json': JSON.stringify([{ drain: this.broker.id }]),
      ...kafkaFiles(file),
    };
    for (const [name, text] of Object.entries(inputs)) writeFileSync(join(cluster.directory, name), text);
    await this.cli('backup create $dir/first.backup');
    await this.cli('restore $dir/first.backup --data-dir $dir/restored --force');
  }
}

export async function get(address: string, path: string): Promise<number> {
  const response = await fetch(`http://${address}${path}`);
  const body = Buffer.from(await response.arrayBuffer());
  if (!response.ok) throw new Error(`${response.status}: ${body.toString()}`);
  return body.length;
}
