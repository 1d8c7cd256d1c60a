import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Valkey } from 'iovalkey';
import { AdminClient, connectRouter, shardOf, type Router } from '../../../src/client/index.ts';
import { Cluster, Process, until } from './cluster.ts';
import { findProgram } from './installed.ts';
import { ValkeyLinks } from './valkey-links.ts';

export const EXAMPLE = join(import.meta.dirname, '../../../examples/valkey');
export const SERVER =
  process.env['VALKEY_SERVER'] ?? findProgram('valkey-server') ?? findProgram('redis-server');
const SECRET = 'for the test';
export const PASSWORD = 'of the "clients"';
/** The servers of `h1` listen from 9,320 and its gates from 9,520, and so on. That is below `freePorts`, and only one test file uses these ports. */
const PORTS = { first: 9_300, perHost: 20, toGates: 200 };
const firstPortOf = (id: string): number => PORTS.first + PORTS.perHost * Number(id.slice(1));

/** Three nodes, and agents of the Valkey example. */
export class ValkeyHosts {
  readonly cluster: Cluster;
  readonly router: Router;
  /** The links between the hosts that have joined with `throughRelays`. */
  readonly links = new ValkeyLinks();
  readonly #admin: AdminClient;
  readonly #agents = new Map<string, Process>();
  readonly #connections: Valkey[] = [];

  private constructor(cluster: Cluster, router: Router) {
    this.cluster = cluster;
    this.router = router;
    this.#admin = new AdminClient({ endpoints: cluster.endpoints });
  }

  static async start(): Promise<ValkeyHosts> {
    const cluster = await Cluster.start();
    const options = { endpoints: cluster.endpoints, copies: true, timeoutMs: 60_000, onError: () => {} };
    return new ValkeyHosts(cluster, await connectRouter(options));
  }

  /** Starts the first agents, and waits until they have registered. */
  async join(ids: readonly string[], { throughRelays = false } = {}): Promise<void> {
    const { directory } = this.cluster;
    for (const id of ids)
      this.startAgent(
        id,
        throughRelays ? await this.links.add(id, firstPortOf(id), SERVER ?? '', directory) : {},
      );
    await this.#until(
      'the agents',
      async () => (await this.#admin.call('broker.list')).items.length === ids.length,
    );
  }

  startAgent(id: string, more = {}): void {
    const env = {
      EVENKEEL_ENDPOINTS: this.cluster.endpoints,
      EVENKEEL_CLUSTER_ID: this.cluster.clusterId,
      EVENKEEL_ID: id,
      EVENKEEL_DATA_DIR: join(this.cluster.directory, id),
      VALKEY_SERVER: SERVER ?? '',
      VALKEY_SECRET: SECRET,
      VALKEY_PASSWORD: PASSWORD,
      VALKEY_PORT: String(firstPortOf(id)),
      GATE_PORT: String(firstPortOf(id) + PORTS.toGates),
      ...more,
    };
    const agent = new Process([], env, join(EXAMPLE, 'agent.ts'));
    this.#agents.set(id, agent);
    this.cluster.others.push(agent);
  }

  agent(id: string): Process {
    const agent = this.#agents.get(id);
    if (agent === undefined) throw new Error(`no agent ${id} was started`);
    return agent;
  }

  /** Returns the process ids of an agent's servers. */
  serversOf(id: string): number[] {
    const { pid } = this.agent(id).child;
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
    return children
      .filter((child) => /redis|valkey/.test(readFileSync(`/proc/${child}/comm`, 'utf8')))
      .map(Number);
  }

  /** Returns the process id of the server that leads shard 0. */
  async leadingServer(resource: string, shards: number): Promise<number> {
    const address = await until(
      'a leader',
      async () => this.router.route(resource, keyOf(0, shards))?.copyAddress,
    );
    return Number(/process_id:(\d+)/.exec(await this.connect(resource, address).info())?.[1]);
  }

  passwordOf(resource: string): string {
    return createHmac('sha256', SECRET)
      .update(`${this.cluster.clusterId} stream:${resource}/0`)
      .digest('hex');
  }

  /** Connects straight to a server of shard 0. */
  connect(resource: string, address: string): Valkey {
    const options = { username: 'agent', password: this.passwordOf(resource), retryStrategy: () => null };
    const connection = new Valkey(address, options).on('error', () => {});
    this.#connections.push(connection);
    return connection;
  }

  async cli(command: string): Promise<void> {
    const { code, stderr } = await this.cluster.cli(...command.trim().split(' '));
    if (code !== 0) throw new Error(`${command} ended with ${code}: ${stderr}`);
  }

  async create(name: string, shards: number, flags = ''): Promise<void> {
    await this.cli(`stream create ${name} --shards ${shards} ${flags}`);
    await this.settled(`the creation of ${name}`);
    await until('the routes', async () => this.router.route(name, 'key')?.followers?.[0]?.copyAddress);
  }

  async shards() {
    return (await this.#admin.call('shard.list')).items;
  }

  /** Waits until nothing moves, and every shard is served with all its copies in sync. */
  async settled(after: string): Promise<void> {
    const isSettled = async (): Promise<boolean> => {
      const { placement } = await this.cluster.status('linearizable');
      const rows = await this.shards();
      const isWhole = rows.every(
        (row) => row.state === 'active' && row.inSync.length === row.replicas.length,
      );
      return rows.length > 0 && isWhole && placement.movesInFlight === 0;
    };
    await this.#until(`a settled cluster after ${after}`, isSettled);
  }

  /** Like `until`, but a failure shows the cluster's state and the agents' logs. */
  async #until(what: string, probe: () => Promise<boolean>): Promise<void> {
    await until(what, probe, 120_000).catch(async (error: unknown) => {
      const logs = [...this.#agents].map(([id, { stderr }]) => `${id}:\n${stderr.slice(-3_000)}`);
      throw new Error([String(error), await this.cluster.diagnosis(), ...logs].join('\n'));
    });
  }

  /** Returns the port of the gate of the key's shard, on its leader. */
  gateOf(key: string): number {
    const route = this.router.route('kv', key);
    const first = route?.addresses['kv'];
    if (!first) throw new Error(`${key} has no leader`);
    return Number(first.split(':')[1]) + route.shard;
  }

  /** Connects a stock client to a gate. It never sends a command again. */
  client(port: number, commandTimeout = 60_000): Valkey {
    const options = {
      password: PASSWORD,
      commandTimeout,
      retryStrategy: () => null,
      enableReadyCheck: false,
    };
    return new Valkey(port, '127.0.0.1', options).on('error', () => {});
  }

  /** Sends a command to the stream `kv`, over a connection of its own. Its second word is the key. */
  async call([verb = '', ...values]: readonly string[]): Promise<unknown> {
    const client = this.client(this.gateOf(values[0] ?? ''));
    return client.call(verb, values).finally(() => client.disconnect());
  }

  async stop(): Promise<void> {
    for (const connection of this.#connections) connection.disconnect();
    this.links.close();
    this.router.close();
    this.#admin.close();
    await this.cluster.stop();
  }
}

function keyOf(shard: number, shards: number): string {
  for (let n = 0; ; n++) if (shardOf(`list-${n}`, shards) === shard) return `list-${n}`;
}

interface List {
  readonly key: string;
  /** For each acknowledged value, the length of the list that its write returned. */
  readonly acknowledged: Map<string, number>;
  acknowledgedAtMs: number;
  /** The greatest length that a write or a read has returned. */
  length: number;
}

/** Appends unique values to one list in each shard, from two writers each, which also read, and records every acknowledgement. */
export class Traffic {
  readonly #hosts: ValkeyHosts;
  readonly #stale: string[] = [];
  readonly #unknown = new Map<string, string>();
  readonly #lists: List[];
  readonly #writers: Promise<void>[];
  #figures = { acknowledged: 0, failed: 0, pauseMs: 0 };
  #sent = 0;
  #isStopped = false;

  constructor(hosts: ValkeyHosts, shards: number) {
    this.#hosts = hosts;
    this.#lists = Array.from({ length: shards }, (_, shard) => ({
      key: keyOf(shard, shards),
      acknowledged: new Map(),
      acknowledgedAtMs: performance.now(),
      length: 0,
    }));
    // One writer gives a frozen agent up, so that writes go on. The other gets that agent's answer when it thaws.
    this.#writers = this.#lists.flatMap((list) => [this.#write(list, 2_000), this.#write(list, 60_000)]);
  }

  /** Waits until every shard has acknowledged further writes. */
  async flows(): Promise<void> {
    const goals = this.#lists.map((list) => ({ list, size: list.acknowledged.size + 10 }));
    const isReached = async (): Promise<boolean> =>
      goals.every(({ list, size }) => list.acknowledged.size >= size);
    await until('writes to every shard', isReached, 120_000);
  }

  /** Returns the values that are stored although their write has failed, since the last call. */
  async takeUnanswered(): Promise<string[]> {
    const failed = [...this.#unknown];
    this.#unknown.clear();
    const found: string[] = [];
    for (const [value, key] of failed)
      if ((await until('a read', async () => [await this.#hosts.call(['LPOS', key, value])]))[0] !== null)
        found.push(value);
    return found;
  }

  /** Returns the stale reads, the values that are stored twice, and the acknowledged ones that are not where their write put them. */
  async faults(): Promise<string[]> {
    const faults = [...this.#stale];
    for (const { key, acknowledged } of this.#lists) {
      const expected = [...acknowledged];
      const read = () => this.#hosts.call(['LRANGE', key, '0', '-1']) as Promise<string[]>;
      const stored = await until(`a read of ${key}`, read);
      const seen = new Set<string>();
      for (const value of stored) {
        if (seen.has(value)) faults.push(`${value} is doubled in ${key}`);
        seen.add(value);
      }
      for (const [value, length] of expected)
        if (stored[length - 1] !== value) faults.push(`${value} is lost from ${key}`);
    }
    return faults;
  }

  /** The longest time between two acknowledgements of one shard since the last `takeFigures`, ms. */
  get longestPauseMs(): number {
    return this.#figures.pauseMs;
  }

  /** Describes the traffic since the last call. */
  takeFigures(): string {
    const { acknowledged, failed, pauseMs } = this.#figures;
    this.#figures = { acknowledged: 0, failed: 0, pauseMs: 0 };
    return `${acknowledged} writes acknowledged, ${failed} failed, longest pause of a shard ${Math.round(pauseMs)} ms`;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  /** A writer stays with its gate until the connection fails, as a stock client does. */
  async #write(list: List, patienceMs: number): Promise<void> {
    let client: Valkey | undefined;
    while (!this.#isStopped) {
      const value = `value-${this.#sent++}`;
      try {
        client ??= this.#hosts.client(this.#hosts.gateOf(list.key), patienceMs);
        const known = list.length;
        const read = await client.llen(list.key);
        if (read < known) this.#stale.push(`a read of ${list.key} has shown ${read} values after ${known}`);
        list.length = Math.max(list.length, read);
        const length = await client.rpush(list.key, value);
        list.acknowledged.set(value, length);
        list.length = Math.max(list.length, length);
        this.#figures.acknowledged++;
        this.#figures.pauseMs = Math.max(this.#figures.pauseMs, performance.now() - list.acknowledgedAtMs);
        list.acknowledgedAtMs = performance.now();
      } catch {
        // The outcome is unknown, so the value may be stored once or not at all.
        this.#figures.failed++;
        this.#unknown.set(value, list.key);
        client?.disconnect();
        client = undefined;
      }
      await sleep(10);
    }
    client?.disconnect();
  }
}
