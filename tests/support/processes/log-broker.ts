import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from '../../../examples/log-broker/client-server.ts';
import { AdminClient, connectRouter, shardOf, type Router } from '../../../src/client/index.ts';
import { Cluster, Process, until } from './cluster.ts';

export const EXAMPLE = join(import.meta.dirname, '../../../examples/log-broker');
export const PYTHON = process.env['PYTHON'] ?? 'python3';
export const LOGINS = { LOG_SECRET: 'of the brokers', LOG_PASSWORD: 'of-the-clients' };
export const RACKS: Readonly<Record<string, string>> = { h1: 'a', h2: 'a', h3: 'b', h4: 'b', h5: 'c' };
/** This only ends a test that has failed. */
const BOUND_MS = 180_000;

/** A node, agents of the log broker, and the stream `events`. */
export class LogHosts {
  readonly cluster: Cluster;
  readonly router: Router;
  readonly admin: AdminClient;
  /** One key of each shard. */
  readonly keys: string[] = [];
  readonly #agents = new Map<string, Process>();

  private constructor(cluster: Cluster, router: Router) {
    this.cluster = cluster;
    this.router = router;
    this.admin = new AdminClient({ endpoints: cluster.endpoints });
  }

  static async start(): Promise<LogHosts> {
    const cluster = await Cluster.start({ nodes: 1 });
    const options = { endpoints: cluster.endpoints, copies: true, timeoutMs: 60_000, onError: () => {} };
    return new LogHosts(cluster, await connectRouter(options));
  }

  async createStream(ids: readonly string[], shards: number): Promise<void> {
    await this.cli('placement policy settle=1s');
    for (const id of ids) this.startAgent(id);
    await this.until(
      'the agents',
      async () => (await this.admin.call('broker.list')).items.length === ids.length,
    );
    await this.cli(`stream create events --shards ${shards} --zone-policy zone`);
    for (let n = 0; this.keys.length < shards; n++)
      if (shardOf(`key-${n}`, shards) === this.keys.length) this.keys.push(`key-${n}`);
    await this.settled('the creation of the stream');
  }

  startAgent(id: string): void {
    const env = {
      ...LOGINS,
      EVENKEEL_ENDPOINTS: this.cluster.endpoints,
      EVENKEEL_CLUSTER_ID: this.cluster.clusterId,
      EVENKEEL_ID: id,
      EVENKEEL_ZONE: RACKS[id]!,
      EVENKEEL_DATA_DIR: join(this.cluster.directory, id),
    };
    const agent = new Process([], env, join(EXAMPLE, 'agent.ts'));
    this.#agents.set(id, agent);
    this.cluster.others.push(agent);
  }

  agent(id: string): Process {
    return this.#agents.get(id)!;
  }

  /** Returns the id of a host's Python process, and throws unless it has exactly one. */
  brokerOf(id: string): number {
    const { pid } = this.agent(id).child;
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
    if (children.length !== 1) throw new Error(`${id} has ${children.length} processes`);
    return Number(children[0]);
  }

  async cli(command: string): Promise<void> {
    const { code, stderr } = await this.cluster.cli(...command.split(' '));
    if (code !== 0) throw new Error(`${command} ended with ${code}: ${stderr}`);
  }

  async shards() {
    return (await this.admin.call('shard.list')).items;
  }

  /** Waits until nothing moves, and every shard is served with all its copies in sync. */
  async settled(after: string): Promise<void> {
    await this.until(`a settled cluster after ${after}`, async () => {
      const { placement } = await this.cluster.status('linearizable');
      const rows = await this.shards();
      const isWhole = rows.every((row) => row.state === 'active' && row.inSync.length === 3);
      return rows.length > 0 && isWhole && placement.movesInFlight === 0;
    });
  }

  /** Like `until`, but a failure shows the cluster's state and the agents' logs. */
  until<T>(what: string, probe: () => Promise<T | undefined | false>): Promise<T> {
    return until(what, probe, BOUND_MS).catch(async (error: unknown) => {
      const logs = [...this.#agents].map(([id, { stderr }]) => `${id}:\n${stderr.slice(-3_000)}`);
      throw new Error([String(error), await this.cluster.diagnosis(), ...logs].join('\n'));
    });
  }

  /** Sends a request to the leader of the key's shard, once. */
  request(key: string, query: Record<string, string>, init: RequestInit = {}): Promise<Response> {
    const route = this.router.route('events', key);
    if (!route?.addresses['log']) throw new Error(`${key} has no leader`);
    const search = new URLSearchParams({ shard: route.shardId, ...query });
    const headers = { authorization: `Bearer ${LOGINS.LOG_PASSWORD}` };
    return fetch(`http://${route.addresses['log']}/records?${search.toString()}`, { headers, ...init });
  }

  /** Returns the record's offset, and throws unless the record is acknowledged. */
  async append(key: string, value: string): Promise<number> {
    const response = await this.request(key, { key }, { method: 'POST', body: value });
    return (await bodyOf<{ offset: number }>(response)).offset;
  }

  async page(key: string, from: number): Promise<Page> {
    return bodyOf(await this.request(key, { from: String(from) }));
  }

  /** Returns the values of the key's whole shard by offset. */
  async readShard(key: string): Promise<Map<number, string>> {
    const values = new Map<number, string>();
    for (let from = 0; ;) {
      const { records, next, end } = await this.until(`a read of ${key}`, () => this.page(key, from));
      for (const { offset, value } of records) values.set(offset, value);
      if (next >= end) return values;
      from = next;
    }
  }

  async stop(): Promise<void> {
    this.router.close();
    this.admin.close();
    await this.cluster.stop();
  }
}

async function bodyOf<T>(response: Response): Promise<T> {
  if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
  return (await response.json()) as T;
}

interface Ledger {
  readonly key: string;
  /** The offset and the value of each record that an append has acknowledged or a read has shown. */
  readonly promised: [offset: number, value: string][];
  appends: number;
}

/** Appends unique values to every shard, reads the tail of each, and records all answers. */
export class Writers {
  readonly #hosts: LogHosts;
  readonly #ledgers: Ledger[];
  readonly #loops: Promise<void>[];
  #sent = 0;
  #isStopped = false;

  constructor(hosts: LogHosts) {
    this.#hosts = hosts;
    this.#ledgers = hosts.keys.map((key) => ({ key, promised: [], appends: 0 }));
    this.#loops = this.#ledgers.flatMap((ledger) => [this.#write(ledger), this.#read(ledger)]);
  }

  get acknowledged(): number {
    return this.#ledgers.reduce((sum, { appends }) => sum + appends, 0);
  }

  /** Waits until every shard has acknowledged further records. */
  async flow(): Promise<void> {
    const goals = this.#ledgers.map((ledger) => ({ ledger, goal: ledger.appends + 10 }));
    await this.#hosts.until('appends to every shard', async () =>
      goals.every(({ ledger, goal }) => ledger.appends >= goal),
    );
  }

  /** Returns the values that are stored twice, and the promised ones that are not at their offsets. */
  async faults(): Promise<string[]> {
    const faults: string[] = [];
    for (const { key, promised } of this.#ledgers) {
      const expected = [...promised];
      const stored = await this.#hosts.readShard(key);
      if (new Set(stored.values()).size < stored.size) faults.push(`the shard of ${key} has a value twice`);
      for (const [offset, value] of expected)
        if (stored.get(offset) !== value) faults.push(`${value} is not at offset ${offset} of ${key}`);
    }
    return faults;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #write(ledger: Ledger): Promise<void> {
    while (!this.#isStopped) {
      const value = `value-${this.#sent++}`;
      // After a failure the outcome is unknown, so the value may be stored once or not at all.
      const offset = await this.#hosts.append(ledger.key, value).catch(() => null);
      if (offset !== null) {
        ledger.promised.push([offset, value]);
        ledger.appends++;
      }
      await sleep(30);
    }
  }

  async #read({ key, promised }: Ledger): Promise<void> {
    for (let from = 0; !this.#isStopped; await sleep(200)) {
      const page = await this.#hosts.page(key, from).catch(() => null);
      for (const { offset, value } of page?.records ?? []) promised.push([offset, value]);
      from = page?.next ?? from;
    }
  }
}
