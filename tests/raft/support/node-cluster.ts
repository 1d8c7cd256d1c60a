import {
  type Clock,
  type Configuration,
  type Entry,
  type MemberId,
  MemoryStorage,
  type Message,
  newGroup,
  NO_MEMBERS,
  type RaftLimits,
  RaftNode,
  type RaftStorage,
  type Snapshot,
  type SnapshotMeta,
  type SnapshotWriter,
  type StateMachine,
  type StorageWrite,
  type StoredState,
  type Timer,
  type Transport,
  type TransportHandler,
} from '../../../raft/index.ts';
import { SeededRandom } from './random.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

const PART_BYTES = 64;

/** Keeps the entries it applied, so that tests can compare members. Its snapshot is that list. */
export class ListMachine implements StateMachine {
  items: string[] = [];
  /** The largest slice it was given at once. */
  largestSlice = 0;
  failAt: number | null = null;
  partsTaken = 0;

  apply(entries: readonly Entry[]): unknown[] {
    this.largestSlice = Math.max(this.largestSlice, entries.length);
    return entries.map((entry) => {
      if (entry.index === this.failAt) throw new Error(`cannot apply ${entry.index}`);
      const text = entry.kind === 'command' ? new TextDecoder().decode(entry.data) : entry.kind;
      this.items.push(`${entry.index}@${entry.term} ${text}`);
      return `applied ${text}`;
    });
  }

  snapshot(): Uint8Array {
    return new TextEncoder().encode(JSON.stringify(this.items));
  }

  /** Returns a few bytes per turn, of the state at the call. */
  *#parts(data: Uint8Array): Generator<Uint8Array, void> {
    for (let at = 0; at < data.length; at += PART_BYTES) {
      this.partsTaken++;
      yield data.subarray(at, at + PART_BYTES);
    }
  }

  snapshotParts(): Iterator<Uint8Array> {
    return this.#parts(this.snapshot());
  }

  restore(data: Uint8Array): void {
    this.items = JSON.parse(new TextDecoder().decode(data)) as string[];
  }
}

/** A disk whose writes the test can delay or fail, those of the log and of snapshots apart. */
export class HeldStorage implements RaftStorage {
  readonly #inner = new MemoryStorage();
  #waiting: (() => void)[] = [];
  held = false;
  failing = false;
  writes = 0;
  /** Called before each chunk of a snapshot is stored. It may wait or throw. */
  beforeChunk: (offset: number) => Promise<void> | void = () => {};

  load(): Promise<StoredState> {
    return this.#inner.load();
  }

  async write(batch: StorageWrite): Promise<void> {
    this.writes += 1;
    if (this.failing) throw new Error('the disk is gone');
    if (this.held) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    await this.#inner.write(batch);
  }

  async createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#heldWriter(await this.#inner.createSnapshot(meta));
  }

  async receiveSnapshot(snapshot: Snapshot): Promise<SnapshotWriter> {
    return this.#heldWriter(await this.#inner.receiveSnapshot(snapshot));
  }

  #heldWriter(writer: SnapshotWriter): SnapshotWriter {
    return {
      get offset() {
        return writer.offset;
      },
      append: async (chunk) => {
        await this.beforeChunk(writer.offset);
        await writer.append(chunk);
      },
      finish: () => writer.finish(),
      discard: () => writer.discard(),
    };
  }

  readChunk(snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    return this.#inner.readChunk(snapshot, offset);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  release(): void {
    this.held = false;
    for (const resume of this.#waiting.splice(0)) resume();
  }
}

/** The common clock as one process sees it. While the process is stopped, nothing in it runs and due timers wait. */
class ProcessClock implements Clock {
  readonly #base: VirtualClock;
  #stopped = false;
  #waiting: (() => void)[] = [];

  constructor(base: VirtualClock) {
    this.#base = base;
  }

  now(): number {
    return this.#base.now();
  }

  wallNow(): number {
    return this.#base.wallNow();
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    return this.#base.setTimeout(() => this.run(callback), delayMs);
  }

  clearTimeout(timer: Timer): void {
    this.#base.clearTimeout(timer);
  }

  defer(callback: () => void): void {
    this.#base.defer(() => this.run(callback));
  }

  run(callback: () => void): void {
    if (this.#stopped) this.#waiting.push(callback);
    else callback();
  }

  stop(): void {
    this.#stopped = true;
  }

  continue(): void {
    this.#stopped = false;
    for (const callback of this.#waiting.splice(0)) callback();
  }
}

class VirtualTransport implements Transport {
  handler: TransportHandler | null = null;
  configuration: Configuration = NO_MEMBERS;
  readonly #net: NodeCluster;
  readonly #id: MemberId;

  constructor(net: NodeCluster, id: MemberId) {
    this.#net = net;
    this.#id = id;
  }

  bind(handler: TransportHandler): void {
    this.handler = handler;
  }

  configure(configuration: Configuration): void {
    this.configuration = configuration;
  }

  start(): Promise<void> {
    this.#net.connected(this.#id);
    return Promise.resolve();
  }

  send(messages: readonly Message[]): void {
    this.#net.carry(messages);
  }

  fetchChunk(peer: MemberId, snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    return this.#net.fetchChunk(this.#id, peer, { snapshot, offset });
  }

  isConnected(peer: MemberId): boolean {
    return this.#net.linked(this.#id, peer);
  }

  stop(): Promise<void> {
    this.#net.disconnected(this.#id);
    return Promise.resolve();
  }
}

interface AskedChunk {
  readonly snapshot: Snapshot;
  readonly offset: number;
}

interface Member {
  node: RaftNode;
  transport: VirtualTransport;
  storage: HeldStorage;
  machine: ListMachine;
  process: ProcessClock;
}

/** Real nodes in one process, with virtual time and links with a delay of 1 ms. */
export class NodeCluster {
  readonly clock = new VirtualClock();
  readonly members = new Map<MemberId, Member>();
  readonly #ids: readonly MemberId[];
  readonly #limits: Partial<RaftLimits>;
  readonly #cut = new Set<string>();
  #boots = 0;
  /** Called with each message before it is sent. Returning false drops the message. */
  filter: (message: Message) => boolean = () => true;
  /** The chunks of snapshots that members asked for, in order. */
  readonly chunksAsked: (AskedChunk & { readonly from: MemberId; readonly to: MemberId })[] = [];
  /** Changes a chunk on its way. */
  changeChunk: (chunk: Uint8Array | null) => Uint8Array | null | Promise<null> = (chunk) => chunk;

  private constructor(ids: readonly MemberId[], limits: Partial<RaftLimits>) {
    this.#ids = ids;
    this.#limits = limits;
  }

  static async start(ids: readonly MemberId[], limits: Partial<RaftLimits> = {}): Promise<NodeCluster> {
    const cluster = new NodeCluster(ids, limits);
    for (const id of ids) await cluster.boot(id, new HeldStorage());
    return cluster;
  }

  async boot(id: MemberId, storage: HeldStorage): Promise<Member> {
    const places = this.#ids.map((each) => [each, { directory: each, address: each }]);
    const configuration = newGroup(Object.fromEntries(places));
    const transport = new VirtualTransport(this, id);
    const machine = new ListMachine();
    this.#boots += 1;
    const random = new SeededRandom(this.#boots * 7919);
    const process = new ProcessClock(this.clock);
    const member: Member = { transport, storage, machine, process, node: undefined as never };
    this.members.set(id, member);
    member.node = await RaftNode.start({
      id,
      directory: id,
      configuration,
      storage,
      transport,
      stateMachine: machine,
      clock: process,
      random,
      limits: this.#limits,
    });
    return member;
  }

  of(id: MemberId): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }

  node(id: MemberId): RaftNode {
    return this.of(id).node;
  }

  /** Lets time pass until a leader has applied its no-op. Returns the leader. */
  async leader(among: readonly MemberId[] = this.#ids): Promise<MemberId> {
    for (let waitedMs = 0; waitedMs < 20_000; waitedMs += 20) {
      const leaders = among.filter((id) => this.members.has(id) && this.node(id).status().noopApplied);
      const newest = leaders.sort((a, b) => this.node(b).status().term - this.node(a).status().term)[0];
      if (newest !== undefined) return newest;
      await this.clock.advance(20);
    }
    throw new Error('no leader after 20 s');
  }

  linked(a: MemberId, b: MemberId): boolean {
    return (
      this.members.has(a) && this.members.has(b) && !this.#cut.has(`${a} ${b}`) && !this.#cut.has(`${b} ${a}`)
    );
  }

  /** SIGSTOP. Arriving messages wait in the sockets; timers do not fire. */
  freeze(id: MemberId): void {
    this.of(id).process.stop();
  }

  /** SIGCONT. */
  thaw(id: MemberId): void {
    this.of(id).process.continue();
  }

  /** Cuts the link. Its sockets stay open unless `closed`. */
  cut(a: MemberId, b: MemberId, closed = false): void {
    this.#cut.add(`${a} ${b}`);
    if (!closed) return;
    this.members.get(a)?.transport.handler?.onPeerDown(b);
    this.members.get(b)?.transport.handler?.onPeerDown(a);
  }

  isolate(id: MemberId): void {
    for (const other of this.#ids) if (other !== id) this.cut(id, other);
  }

  heal(): void {
    this.#cut.clear();
  }

  connected(id: MemberId): void {
    const boot = `${id}#${this.#boots}`;
    for (const other of this.members.keys()) {
      if (other === id || !this.linked(id, other)) continue;
      this.of(other).transport.handler?.onPeerUp(id, boot);
      this.of(id).transport.handler?.onPeerUp(other, `${other}#0`);
    }
  }

  disconnected(id: MemberId): void {
    for (const [other, member] of this.members) if (other !== id) member.transport.handler?.onPeerDown(id);
  }

  carry(messages: readonly Message[]): void {
    for (const message of messages) {
      if (!this.linked(message.from, message.to) || !this.filter(message)) continue;
      const target = this.members.get(message.to);
      this.clock.setTimeout(() => {
        if (this.linked(message.from, message.to) && this.members.get(message.to) === target) {
          target?.process.run(() => target.transport.handler?.onMessages([message]));
        }
      }, 1);
    }
  }

  /** A request and its answer take 1 ms each. Cutting the link breaks them. */
  async fetchChunk(from: MemberId, to: MemberId, asked: AskedChunk): Promise<Uint8Array | null> {
    const travel = async (): Promise<void> => {
      await new Promise<void>((resolve) => this.clock.setTimeout(resolve, 1));
      if (!this.linked(from, to)) throw new Error(`${from} and ${to} are not linked`);
    };
    await travel();
    this.chunksAsked.push({ from, to, ...asked });
    const chunk = await this.of(to).transport.handler?.onChunkAsked(from, asked.snapshot, asked.offset);
    await travel();
    return this.changeChunk(chunk ?? null);
  }

  /** Kills the process: its peers see their sockets close, and its disk keeps the finished writes. */
  async kill(id: MemberId): Promise<HeldStorage> {
    const { storage, node } = this.of(id);
    this.members.delete(id);
    await node.stop();
    return storage;
  }

  async stop(): Promise<void> {
    for (const { node, storage } of this.members.values()) {
      storage.release();
      await node.stop();
    }
  }
}

export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
