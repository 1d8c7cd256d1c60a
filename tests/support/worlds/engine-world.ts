// A world for `manageCopies`, whose hosts run the simulator's stand-in for an engine that replicates by itself.
import { HostFiles, Server, type EngineSite } from '../../../sim/copies/engine.ts';
import type { SimProcess } from '../../../sim/index.ts';
import { manageCopiesOn } from '../../../src/client/copies/manage-copies.ts';
import type { CopiesOptions, ManagedCopies, NewCopy } from '../../../src/client/index.ts';
import { sleep } from '../../../src/platform/waits.ts';
import { ServiceWorld } from './service-world.ts';

interface Agent {
  process: SimProcess;
  copies?: ManagedCopies<Server>;
}

/** Three nodes, and hosts that run `manageCopies` on stand-in servers. */
export class EngineWorld extends ServiceWorld implements EngineSite {
  readonly agents = new Map<string, Agent>();
  /** The latest server at each address. */
  readonly servers = new Map<string, Server>();
  readonly acknowledged = new Map<string, number[]>();
  readonly warnings: string[] = [];
  /** For each shard, when a write was last acknowledged, and the longest time without one. */
  readonly pauses = new Map<string, { atMs: number; longestMs: number }>();
  /** The addresses of servers that refuse other hosts. */
  readonly closedPorts = new Set<string>();
  /** With `false`, a follower that has lost its link needs another `follow`, as when its leader has dropped the log that it needs. */
  reconnects = true;
  /** Further options for the hosts that start from now on. */
  options: Partial<Omit<CopiesOptions<Server>, 'open'>> = {};
  loadMs = 50;
  snapshotMs = 200;
  /** Returns the error with which a server fails to start. */
  failsToOpen = (_host: string, _shard: string): string | null => null;
  isWriting = true;
  writeEveryMs = 50;
  readonly #files = new Map<string, HostFiles>();
  #values = 0;

  static async open(hosts: string[], stream: object = {}, seed = 1, options: EngineWorld['options'] = {}) {
    const world = new EngineWorld(seed);
    world.options = options;
    await world.connect();
    await world.call('placement.policy.set', { settleMs: 500, restoreAfterMs: 60_000 });
    for (const host of hosts) await world.startHost(host);
    await world.call('resource.create', { name: 'kv', shards: 2, ...stream });
    await world.untilWhole();
    for (const { shard } of world.rows) world.#write(world.process('client'), shard);
    await world.advance(2_000);
    return world;
  }

  get state() {
    return this.leader(this.lives)!.running.node.state;
  }

  get rows() {
    return this.leader(this.lives) === undefined ? [] : this.state.assignments.list();
  }

  get row() {
    return this.rows[0]!;
  }

  filesOf(host: string) {
    if (!this.#files.has(host)) this.#files.set(host, new HostFiles());
    return this.#files.get(host)!;
  }

  agentOf(host: string) {
    return this.agents.get(host)!.process;
  }

  serverOf(host: string, shard = this.row.shard) {
    return [...this.servers.values()].find(
      (each) => each.process.alive && each.host === host && each.shard === shard,
    );
  }

  /** Returns a function that puts the host's files back as they are now. */
  snapshotOf(host: string) {
    const files = [...this.filesOf(host)];
    return () => {
      this.filesOf(host).clear();
      for (const [path, data] of files) this.filesOf(host).set(path, data);
    };
  }

  loseFilesOfCopy(host: string, shard = this.row.shard) {
    const files = this.filesOf(host);
    this.serverOf(host, shard)?.process.kill();
    for (const path of files.keys())
      if (path.startsWith(`data/copies/${encodeURIComponent(shard)}@`)) files.delete(path);
  }

  async startHost(id: string) {
    const process = this.process(id);
    const agent: Agent = { process };
    this.agents.set(id, agent);
    const open = async (copy: NewCopy) => {
      for (let doneMs = 0; doneMs < this.loadMs; doneMs += 50) {
        await sleep(process.clock, 50);
        copy.signal.throwIfAborted();
        copy.onProgress(doneMs);
      }
      const error = this.failsToOpen(id, copy.shard);
      if (error !== null) throw new Error(error);
      const server = new Server(this, id, copy);
      if (this.servers.get(server.address)?.process.alive) throw new Error('the port is in use');
      process.onEnd(() => server.process.kill());
      this.servers.set(server.address, server);
      return server;
    };
    const log = {
      info() {},
      warn: (_: object, message: string) => void this.warnings.push(`${id}: ${message}`),
    };
    const options = {
      ...this.connection(process),
      id,
      clusterId: 'test',
      directory: 'data',
      open,
      log,
      ...this.options,
    };
    agent.copies = await this.outcome(
      manageCopiesOn(this.filesOf(id).of(process), { ...options, timeoutMs: 50_000 }),
    );
  }

  killHost(id: string) {
    this.agents.get(id)!.process.kill();
  }

  /** Waits until every shard is served with all its copies in sync, and nothing moves. */
  async untilWhole(boundMs = 120_000) {
    const isServed = (shard: string) =>
      [...this.agents.values()].some(
        ({ process, copies }) => process.alive && copies?.shards().some((each) => each.shard === shard),
      );
    const isWhole = () =>
      this.rows.length > 0 &&
      this.rows.every(
        (row) => !row.move && !row.aim && row.inSync.length === row.replicas.length && isServed(row.shard),
      );
    await this.until('whole shards', isWhole, boundMs);
  }

  /** Returns the acknowledged writes that a copy in sync lacks, and the writes that one has twice. */
  async findDamage() {
    await this.untilWhole();
    this.isWriting = false;
    await this.advance(1_000);
    await this.untilWhole();
    return this.rows.flatMap(({ shard, inSync }) =>
      inSync.flatMap((host) => {
        const values = this.serverOf(host, shard)!.log.map(({ value }) => value);
        const held = new Set(values);
        const lost = (this.acknowledged.get(shard) ?? []).filter((value) => !held.has(value));
        return lost.length > 0 || held.size < values.length
          ? `${host} lacks ${lost.length} of ${shard}, and has ${values.length - held.size} twice`
          : [];
      }),
    );
  }

  /** Offers each write to every host, since one that does not lead must refuse it. */
  #write(client: SimProcess, shard: string) {
    client.clock.setTimeout(() => this.#write(client, shard), this.writeEveryMs);
    if (!this.isWriting) return;
    for (const { process, copies } of this.agents.values()) {
      const value = this.#values++;
      const run = () =>
        copies
          ?.run(shard, (server, epoch) => server.write(value, epoch))
          .then(
            () => this.#note(shard, value),
            () => {},
          );
      if (process.alive && !process.stalled) process.clock.setTimeout(() => void run(), 0);
    }
  }

  #note(shard: string, value: number) {
    const { nowMs } = this.world;
    const { atMs = nowMs, longestMs = 0 } = this.pauses.get(shard) ?? {};
    this.pauses.set(shard, { atMs: nowMs, longestMs: Math.max(longestMs, nowMs - atMs) });
    this.acknowledged.set(shard, [...(this.acknowledged.get(shard) ?? []), value]);
  }
}
