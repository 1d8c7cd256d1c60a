// A stand-in for an engine that replicates by itself. It is legal but unkind: it copies by snapshot, hangs, dies, loses its
// files, and goes on while its agent is frozen. It suffers from the cuts and refused dials of the simulated network.
import type { Files } from '../../src/client/copies/files.ts';
import type { Copy, Following, NewCopy, Peer, Position, Progress } from '../../src/client/copies/copy.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { sleep } from '../../src/platform/waits.ts';
import type { SimNetwork } from '../world/net.ts';
import type { SimProcess } from '../world/world.ts';

const TICK_MS = 20;
/** How long a link may be silent before both ends give it up, as with Valkey's `repl-timeout`, ms. */
const SILENT_MS = 60_000;

interface Write {
  readonly epoch: number;
  readonly value: number;
}

/** What the servers of one engine share. */
export interface EngineSite {
  readonly network: SimNetwork;
  /** The latest server at each address. */
  readonly servers: ReadonlyMap<string, Server>;
  /** The addresses of servers that refuse other hosts. */
  readonly closedPorts: ReadonlySet<string>;
  /** The hosts whose servers get nothing from a leader that they are behind, as during a snapshot that takes long. */
  readonly starved?: ReadonlySet<string>;
  /** With `false`, a follower that has lost its link needs another `follow`. */
  readonly reconnects: boolean;
  readonly snapshotMs: number;
  filesOf(host: string): HostFiles;
  /** Begins a process. */
  process(name: string): SimProcess;
  agentOf(host: string): SimProcess;
}

/** The files of one host, by path. A directory is an empty entry, and a server keeps its log in `<directory>/log`. */
export class HostFiles extends Map<string, Uint8Array | Write[] | null> {
  holder: SimProcess | null = null;

  below(path: string): string[] {
    return [...this.keys()].filter((each) => each === path || each.startsWith(`${path}/`));
  }

  of(process: SimProcess): Files {
    const slowly =
      <A extends unknown[], T>(call: (...args: A) => T) =>
      (...args: A): Promise<T> =>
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
  readonly #site: EngineSite;
  readonly #copy: NewCopy;
  /** Offsets do not survive a restart. */
  readonly #base: number;
  #source: string | null = null;
  /** The server that this one has a link to, and whose history it has. */
  #linked: Server | null = null;
  #snapshot: { from: Server; doneMs: number } | null = null;
  #links = new Map<Server, number>();
  #silentMs = 0;
  /** Whether the server has lost a link since its last `follow`. */
  #hasLostLink = false;

  constructor(site: EngineSite, host: string, copy: NewCopy) {
    this.#site = site;
    this.#copy = copy;
    this.host = host;
    this.shard = copy.shard;
    this.address = `${host}:${copy.slot}`;
    this.process = site.process(`server on ${host}`);
    this.#base = this.process.random.below(3) * 1_000;
    this.#tick();
  }

  get log(): Write[] {
    return (this.#site.filesOf(this.host).get(`${this.#copy.directory}/log`) as Write[] | undefined) ?? [];
  }

  set log(log: Write[]) {
    this.#site.filesOf(this.host).set(`${this.#copy.directory}/log`, log);
  }

  async write(value: number, epoch: number): Promise<void> {
    await this.#answer();
    if (!this.isLeading) throw new Error('the server is read-only');
    this.log = [...this.log, { epoch, value }];
  }

  async position(peer?: Peer): Promise<Position> {
    const server = peer === undefined ? this : this.#find(peer.address);
    if (server === undefined) throw new Error('connection refused');
    if (this.#isCut(this, server) || this.#isCut(server, this)) await new Promise(() => {});
    await server.#answer();
    return { epoch: server.log.at(-1)?.epoch ?? 0, end: server.log.length };
  }

  standBy(): Promise<void> {
    return this.#become(false, null);
  }

  lead(): Promise<void> {
    return this.#become(true, null);
  }

  async follow({ address }: Peer, { signal, onProgress }: Following): Promise<void> {
    await this.#become(false, address);
    while (this.#linked === null && !signal.aborted) {
      onProgress(this.#snapshot?.doneMs ?? 0);
      await this.#answer(TICK_MS);
    }
  }

  async progress(): Promise<Progress> {
    await this.#answer();
    const links = [...this.#links].filter(
      ([follower]) => follower.process.alive && follower.#linked === this,
    );
    const followers = Object.fromEntries(
      links.map(([follower, end]) => [follower.#copy.name, this.#base + end]),
    );
    return { end: this.#base + this.log.length, followers };
  }

  async close(): Promise<void> {
    this.process.kill();
  }

  async #become(isLeading: boolean, source: string | null): Promise<void> {
    await this.#answer();
    [this.isLeading, this.#source, this.#linked, this.#snapshot] = [isLeading, source, null, null];
    this.#hasLostLink = false;
  }

  /** The answer reaches the agent, so it waits while that is frozen. */
  async #answer(ms = 2): Promise<void> {
    await sleep(this.#site.agentOf(this.host).clock, ms);
    if (this.isHung) await new Promise(() => {});
    if (!this.process.alive) throw new Error('the server has died');
  }

  #find(address: string | null): Server | undefined {
    const server = this.#site.servers.get(address ?? '');
    if (!server?.process.alive || server.shard !== this.shard) return undefined;
    const { network, closedPorts } = this.#site;
    return network.link(this.host, server.host).refusesDials || closedPorts.has(server.address)
      ? undefined
      : server;
  }

  #isCut(from: Server, to: Server): boolean {
    return from !== to && this.#site.network.link(from.host, to.host).cut;
  }

  #unlink(): void {
    this.#hasLostLink ||= this.#linked !== null;
    this.#linked = this.#snapshot = null;
  }

  #tick(): void {
    this.process.clock.setTimeout(() => this.#tick(), this.#source === null ? 100 : TICK_MS);
    const source = this.#find(this.#source);
    if (this.isHung || source?.isHung) return;
    if (!source?.isLeading) return this.#unlink();
    if (this.#isCut(this, source) || this.#isCut(source, this)) {
      // If only the way back is cut, writes still arrive, and the leader does not learn that.
      if (this.#linked === source && !this.#isCut(source, this)) this.log = source.log;
      if ((this.#silentMs += TICK_MS) >= SILENT_MS) this.#unlink();
      return;
    }
    this.#silentMs = 0;
    if (this.#hasLostLink && !this.#site.reconnects) return;
    const { log } = this;
    if (this.#site.starved?.has(this.host) === true && log.length < source.log.length) return;
    const continues =
      source.log[log.length - 1] === log.at(-1) && (log.length > 0 || source.log.length === 0);
    if (this.#linked !== source && !continues) {
      if (this.#snapshot?.from !== source) this.#snapshot = { from: source, doneMs: 0 };
      if ((this.#snapshot.doneMs += TICK_MS) < this.#site.snapshotMs) return;
    }
    // The leader hears of a write one tick after it has arrived.
    if (this.#linked === source) source.#links.set(this, log.length);
    else source.#links.delete(this);
    [this.log, this.#linked, this.#snapshot] = [source.log, source, null];
  }
}
