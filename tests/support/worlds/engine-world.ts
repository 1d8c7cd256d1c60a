// A stand-in for an engine that replicates by itself. It is legal but unkind: it loads slowly, copies by snapshot, hangs, dies,
// loses its files, and goes on while its agent is frozen.
import type { SimProcess } from '../../../sim/index.ts';
import type { Files } from '../../../src/client/copies/files.ts';
import { manageCopiesOn } from '../../../src/client/copies/manage-copies.ts';
import type { Copy, Following, ManagedCopies, NewCopy, Peer } from '../../../src/client/index.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { sleep } from '../../../src/platform/waits.ts';
import { ServiceWorld } from './service-world.ts';

const TICK_MS = 20;

type Write = { epoch: number; value: number };

/** The files of one host, by path. A directory is an empty entry, and a server keeps its log in `<directory>/log`. */
export class HostFiles extends Map<string, Uint8Array | Write[] | null> {
  holder: SimProcess | null = null;

  below(path: string) {
    return [...this.keys()].filter((each) => each === path || each.startsWith(`${path}/`));
  }

  of(process: SimProcess): Files {
    const slowly =
      <A extends unknown[], T>(call: (...args: A) => T) =>
      (...args: A) =>
        sleep(process.clock, 1).then(() => call(...args));
    return {
      makeDirectory: slowly((path) => void this.set(path, null)),
      list: slowly((path) => [
        ...new Set(this.below(path).flatMap((each) => each.slice(path.length + 1).split('/')[0] || [])),
      ]),
      readFile: slowly((path) => (this.get(path) as Uint8Array | undefined) ?? null),
      replaceFile: slowly((path, data) => void this.set(path, data)),
      freeBytes: slowly(() => null),
      remove: slowly((path) => this.below(path).forEach((each) => this.delete(each))),
      move: slowly((from, to) => {
        for (const each of this.below(from)) {
          this.set(to + each.slice(from.length), this.get(each)!);
          this.delete(each);
        }
      }),
      lock: slowly(() => {
        if (this.holder?.alive) throw new EvenkeelError('directory_in_use', 'locked');
        this.holder = process;
        return async () => void (this.holder = null);
      }),
    };
  }
}

export class Server implements Copy {
  readonly address: string;
  readonly host: string;
  readonly shard: string;
  readonly process: SimProcess;
  isLeading = false;
  isHung = false;
  readonly #world: EngineWorld;
  readonly #copy: NewCopy;
  /** Offsets do not survive a restart. */
  readonly #base: number;
  #source: string | null = null;
  /** The server that this one has a link to, and whose history it has. */
  #linked: Server | null = null;
  #snapshot: { from: Server; doneMs: number } | null = null;
  #links = new Map<Server, number>();

  constructor(world: EngineWorld, host: string, copy: NewCopy) {
    this.#world = world;
    this.#copy = copy;
    this.host = host;
    this.shard = copy.shard;
    this.address = `${host}:${copy.slot}`;
    this.process = world.process(`server on ${host}`);
    this.#base = this.process.random.below(3) * 1_000;
    this.#tick();
  }

  get log(): Write[] {
    return (this.#world.filesOf(this.host).get(`${this.#copy.directory}/log`) as Write[] | undefined) ?? [];
  }

  set log(log: Write[]) {
    this.#world.filesOf(this.host).set(`${this.#copy.directory}/log`, log);
  }

  async write(value: number, epoch: number) {
    await this.#answer();
    if (!this.isLeading) throw new Error('the server is read-only');
    this.log = [...this.log, { epoch, value }];
  }

  async position(peer?: Peer) {
    const server = peer === undefined ? this : this.#find(peer.address);
    if (server === undefined) throw new Error('connection refused');
    await server.#answer();
    return { epoch: server.log.at(-1)?.epoch ?? 0, end: server.log.length };
  }

  standBy() {
    return this.#become(false, null);
  }

  lead() {
    return this.#become(true, null);
  }

  async follow({ address }: Peer, { signal, onProgress }: Following) {
    await this.#become(false, address);
    while (this.#linked === null && !signal.aborted) {
      onProgress(this.#snapshot?.doneMs ?? 0);
      await this.#answer(TICK_MS);
    }
  }

  async progress() {
    await this.#answer();
    const links = [...this.#links].filter(
      ([follower]) => follower.process.alive && follower.#linked === this,
    );
    const followers = Object.fromEntries(
      links.map(([follower, end]) => [follower.#copy.name, this.#base + end]),
    );
    return { end: this.#base + this.log.length, followers };
  }

  async close() {
    this.process.kill();
  }

  async #become(isLeading: boolean, source: string | null) {
    await this.#answer();
    [this.isLeading, this.#source, this.#linked, this.#snapshot] = [isLeading, source, null, null];
  }

  /** The answer reaches the agent, so it waits while that is frozen. */
  async #answer(ms = 2) {
    await sleep(this.#world.agents.get(this.host)!.process.clock, ms);
    if (this.isHung) await new Promise(() => {});
    if (!this.process.alive) throw new Error('the server has died');
  }

  #find(address: string | null) {
    const server = this.#world.servers.get(address ?? '');
    return server?.process.alive && server.shard === this.shard ? server : undefined;
  }

  #tick() {
    this.process.clock.setTimeout(() => this.#tick(), this.#source === null ? 100 : TICK_MS);
    const source = this.#find(this.#source);
    if (this.isHung || source?.isHung) return;
    if (!source?.isLeading) return void (this.#linked = this.#snapshot = null);
    const { log } = this;
    const continues =
      source.log[log.length - 1] === log.at(-1) && (log.length > 0 || source.log.length === 0);
    if (this.#linked !== source && !continues) {
      if (this.#snapshot?.from !== source) this.#snapshot = { from: source, doneMs: 0 };
      if ((this.#snapshot.doneMs += TICK_MS) < this.#world.snapshotMs) return;
    }
    // The leader hears of a write one tick after it has arrived.
    if (this.#linked === source) source.#links.set(this, log.length);
    else source.#links.delete(this);
    [this.log, this.#linked, this.#snapshot] = [source.log, source, null];
  }
}

interface Agent {
  process: SimProcess;
  copies?: ManagedCopies<Server>;
}

/** Three nodes, and hosts that run `manageCopies` on stand-in servers. */
export class EngineWorld extends ServiceWorld {
  readonly agents = new Map<string, Agent>();
  /** The latest server at each address. */
  readonly servers = new Map<string, Server>();
  readonly acknowledged = new Map<string, number[]>();
  readonly warnings: string[] = [];
  /** For each shard, when a write was last acknowledged, and the longest time without one. */
  readonly pauses = new Map<string, { atMs: number; longestMs: number }>();
  loadMs = 50;
  snapshotMs = 200;
  /** Returns the error with which a server fails to start. */
  failsToOpen = (_host: string, _shard: string): string | null => null;
  isWriting = true;
  writeEveryMs = 50;
  readonly #files = new Map<string, HostFiles>();
  #values = 0;

  static async open(hosts: string[], stream: object = {}, seed = 1) {
    const world = new EngineWorld(seed);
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
