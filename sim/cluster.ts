import type { Message } from '../raft/index.ts';
import { COPY_PATH } from '../src/broker/index.ts';
import { EvenkeelError } from '../src/errors.ts';
import { AppendChecks } from './checks/appends.ts';
import { CopyChecks, type RunningBroker, type StoredCopies } from './checks/copies.ts';
import { hasQuorum } from './checks/members.ts';
import { RaftChecks } from './checks/raft.ts';
import { RecordChecks } from './checks/records.ts';
import { ServiceChecks } from './checks/service.ts';
import { ANY_FOLLOWER, ANY_LEADER, minInSyncOf, type HostSelector, type Scenario } from './scenario.ts';
import type { CrashPoint, Tap } from './targets/taps.ts';
import type { BootContext, Member, PlacementView, SimTarget } from './targets/target.ts';
import { quietLine, type BrokerLine } from './world/broker-net.ts';
import { HEALTHY_DISK, isSimulatedFailure, SimDisk } from './world/disk.ts';
import { HEALTHY_LINK, SimNetwork } from './world/net.ts';
import type { SimRandom } from './world/random.ts';
import { guarded, SimProcess, type SimWorld } from './world/world.ts';

/** On these paths between nodes frames may be lost, doubled and reordered. */
const LOSSY_PATHS = ['/peer', '/peer/log'];
const PEER_PATHS = [...LOSSY_PATHS, '/peer/calls', '/peer/brokers', '/peer/snapshots'];
/** How long a supervisor waits before it restarts a process that exited by itself. */
const SUPERVISOR_MS = 500;

/** The hosts of one run, and everything that can be done to them. */
export class VirtualCluster {
  readonly world: SimWorld;
  readonly plan: Scenario;
  readonly network: SimNetwork;
  checks: RaftChecks;
  readonly records = new RecordChecks();
  readonly copies: CopyChecks;
  readonly service: ServiceChecks;
  /** Messages between nodes since the start, by sender. */
  readonly sent = new Map<string, number>();
  /** By host: handles an exit of its process, and returns whether that was the expected one. */
  readonly expectedExits = new Map<string, (error: Error) => boolean>();
  readonly #appends = new AppendChecks((from, to) => this.network.keepsOrder(from, to));
  /** A node that lost its disk and does not vote yet. Only one at a time may be without its data. */
  lostMember: string | null = null;
  readonly #hosts = new Map<string, Host>();
  readonly #target: SimTarget;
  readonly #random: SimRandom;

  constructor(world: SimWorld, plan: Scenario, target: SimTarget) {
    this.world = world;
    this.plan = plan;
    this.#target = target;
    this.#random = world.random('cluster');
    this.network = new SimNetwork(world, { lossyPaths: LOSSY_PATHS });
    this.checks = new RaftChecks(plan.members, this.#founders);
    this.service = new ServiceChecks(minInSyncOf(plan));
    this.copies = new CopyChecks(this.records, () => this.#runningBrokers());
    for (const id of this.hosts) this.#hosts.set(id, newHost(world, id));
    this.healLinks();
    this.healDisks();
  }

  /** Nodes and brokers. */
  get hosts(): readonly string[] {
    return [...this.plan.members, ...this.plan.brokers];
  }

  get #founders(): readonly string[] {
    return this.plan.members.filter((id) => id !== this.plan.newcomer);
  }

  /**
   * Starts new checks after a restore has made a new group, whose log begins with a snapshot at this index.
   */
  beginGroup(founder: string, index: number): void {
    this.checks = new RaftChecks(this.plan.members, [founder], index);
  }

  /** Returns a process for an operator's command on a host. */
  tool(id: string): SimProcess {
    const host = this.#host(id);
    host.lives++;
    return this.#process(host);
  }

  startAll(): void {
    for (const host of this.#hosts.values()) this.#start(host);
  }

  disk(id: string): SimDisk {
    return this.#host(id).disk;
  }

  line(id: string): BrokerLine {
    return this.#host(id).line;
  }

  process(id: string): SimProcess | null {
    return this.#host(id).process;
  }

  /** A running node. `null` while it is down or starting. */
  member(id: string): Member | null {
    return this.#host(id).member;
  }

  /** The state of all hosts, and the shards without service, as text for a failure message. */
  describe(): string {
    const hosts = [...this.#hosts.values()].map(({ id, process, member, broker }) => {
      const state = process === null ? 'down' : process.stalled ? 'stalled' : 'up';
      return `${id} ${state}: ${(member ?? broker)?.description ?? 'not serving'}`;
    });
    const leader = this.leader === null ? null : this.member(this.leader);
    return [...hosts, ...(leader?.placement?.troubles ?? [])].join('\n  ');
  }

  get leader(): string | null {
    let best: { id: string; term: number } | null = null;
    for (const { id, member } of this.#hosts.values()) {
      if (member?.leads === true && member.term > (best?.term ?? -1)) best = { id, term: member.term };
    }
    return best?.id ?? null;
  }

  /** Resolves a target to a host. Without a leader, any member stands for it. */
  resolve(target: HostSelector): string {
    const { members } = this.plan;
    if (target !== ANY_LEADER && target !== ANY_FOLLOWER) return target;
    const { leader } = this;
    if (leader === null) return this.#random.pick(members);
    return target === ANY_LEADER ? leader : this.#random.pick(members.filter((id) => id !== leader));
  }

  kill(id: string, options: { powerCut: boolean; downMs: number }): void {
    const host = this.#host(id);
    if (host.process?.alive !== true) return;
    this.world.trace.text(`kill ${id}`);
    if (options.powerCut) this.network.setPower(id, false);
    else if (host.process.random.chance(0.5)) host.process.beginExit('a bug');
    host.process.kill();
    host.disk.settle(options.powerCut);
    host.process = null;
    host.member = null;
    host.broker = null;
    host.armed = null;
    this.world.schedule(options.downMs, `start ${id}`, () => this.start(id));
  }

  /** Starts a host that is down. */
  start(id: string): void {
    const host = this.#host(id);
    if (host.process === null && !host.banned) this.#start(host);
  }

  /** Keeps a host down for the rest of the run. */
  ban(id: string): void {
    this.#host(id).banned = true;
    this.kill(id, { powerCut: false, downMs: 0 });
  }

  arm(id: string, crash: { point: CrashPoint; skip: number; powerCut: boolean; downMs: number }): void {
    this.#host(id).armed = { ...crash };
  }

  /** Flips a bit on the disk of a host that is down. */
  flipBit(id: string): void {
    const host = this.#host(id);
    if (host.process === null) host.rotten ||= host.disk.flipBit();
  }

  /** Removes the newest writes from the disk of a broker that is down. */
  loseTail(id: string, writes: number): void {
    const host = this.#host(id);
    if (host.process === null) host.rotten ||= host.disk.loseTail(writes);
  }

  /** Whether a leader has healthy links to a quorum of running members with healthy disks. */
  get quorumIsHealthy(): boolean {
    const { leader } = this;
    const member = leader === null ? null : this.member(leader);
    if (leader === null || member === null || !this.#runs(leader)) return false;
    return hasQuorum(
      member.configuration,
      (id) =>
        id !== this.lostMember && this.#runs(id) && this.#isLinked(leader, id) && this.disk(id).isHealthy,
    );
  }

  /** Whether a broker could lead: it runs, is registered, has a healthy disk and reaches every node. */
  isHealthy(broker: string): boolean {
    const { broker: running, line, disk } = this.#host(broker);
    if (!this.#runs(broker) || running?.isRegistered !== true) return false;
    return (
      this.isHeardOf(broker) &&
      line.answersToLose === 0 &&
      disk.isHealthy &&
      this.plan.members.every((id) => this.#isLinked(broker, id))
    );
  }

  /** Whether the broker sends more than heartbeats to the nodes. */
  isHeardOf(broker: string): boolean {
    return this.#host(broker).line.swallowed.size === 0;
  }

  #runs(id: string): boolean {
    return this.#host(id).process?.stalled === false;
  }

  #isLinked(a: string, b: string): boolean {
    return a === b || (this.network.isHealthy(a, b) && this.network.isHealthy(b, a));
  }

  /**
   * Whether every shard that the broker has in sync is in sync elsewhere too, by the newest state of any
   * running node.
   */
  isSpare(broker: string): boolean {
    return this.newestPlacement?.isSpare(broker) ?? false;
  }

  /** The view of the node that has applied the most. */
  get newestPlacement(): PlacementView | null {
    const members = this.plan.members.map((id) => this.#host(id).member);
    const newest = members.find((member) => member?.appliedIndex === this.checks.committedIndex);
    return newest?.placement ?? null;
  }

  /** Makes a member send chunks of snapshots with a wrong bit, and then right ones again. */
  lying(id: string): [begin: () => void, end: () => void] {
    const host = this.#host(id);
    return [() => void (host.lies = true), () => void (host.lies = false)];
  }

  failDisk(id: string, full: boolean, forMs: number): void {
    const host = this.#host(id);
    if (!full) host.disk.failNextWrite();
    else {
      host.disk.faults.full = true;
      this.world.schedule(forMs, `room on ${id}`, () => (host.disk.faults.full = false));
    }
  }

  healLinks(): void {
    const { delayMinMs, delayMaxMs } = this.plan.settings;
    for (const from of this.hosts) {
      for (const to of this.hosts) {
        if (from === to) continue;
        this.network.setCut(from, to, false);
        Object.assign(this.network.link(from, to), { ...HEALTHY_LINK, delayMinMs, delayMaxMs });
      }
    }
    for (const id of this.plan.brokers) this.network.setRefused(id, COPY_PATH, false);
    for (const id of this.plan.members) this.setPeersRefused(id, false);
    this.network.breakHeldUp(this.world.nowMs + 2 * delayMaxMs);
  }

  /** Breaks the sockets between a node and its peers, and refuses new ones. */
  setPeersRefused(id: string, refused: boolean): void {
    for (const path of PEER_PATHS) this.network.setRefused(id, path, refused);
  }

  healDisks(): void {
    const { syncMaxMs } = this.plan.settings;
    for (const { disk, line } of this.#hosts.values()) {
      disk.heal({ ...HEALTHY_DISK, syncMaxMs });
      Object.assign(line, quietLine());
    }
  }

  /** Cancels crashes that have not happened yet, and ends lies. */
  disarm(): void {
    for (const host of this.#hosts.values()) Object.assign(host, { armed: null, lies: false });
  }

  /** Returns the brokers that can answer, which leaves out those that are down or stalled. */
  #runningBrokers(): ReadonlyMap<string, RunningBroker> {
    const running = new Map<string, RunningBroker>();
    for (const id of this.plan.brokers) {
      const { process, broker } = this.#host(id);
      if (broker !== null && process?.stalled === false) running.set(id, broker);
    }
    return running;
  }

  /** Stops all brokers for good and reads their disks. */
  async storedCopies(): Promise<StoredCopies> {
    const stored = new Map<string, ReadonlyMap<string, readonly string[]>>();
    for (const id of this.plan.brokers) {
      this.ban(id);
      const host = this.#host(id);
      const values = await this.#target.broker?.stored(this.#context(host, this.#process(host)));
      if (values !== undefined) stored.set(id, values);
    }
    return stored;
  }

  #process({ id, lives }: Host): SimProcess {
    const { driftPart, wallOffsetMs } = this.plan.settings;
    return new SimProcess(this.world, id, {
      life: lives,
      driftPart: driftPart[id] ?? 0,
      wallOffsetMs: wallOffsetMs[id] ?? 0,
    });
  }

  #start(host: Host): void {
    const { id } = host;
    this.network.setPower(id, true);
    host.lives++;
    const process = this.#process(host);
    host.process = process;
    this.#boot(host, this.#context(host, process)).catch((error: unknown) =>
      this.#ended(host, process, error instanceof Error ? error : new Error(String(error))),
    );
  }

  #context(host: Host, process: SimProcess): BootContext {
    const { id } = host;
    const { settings, members } = this.plan;
    return {
      id,
      members,
      founders: this.#founders,
      settings,
      maxShards: this.plan.maxShards,
      process,
      net: this.network.netOf(process),
      disk: host.disk.diskOf(process),
      tap: this.#tap(host, process),
      copyChecks: this.copies,
      line: host.line,
      replicationFactor: this.plan.replicationFactor,
      minInSync: minInSyncOf(this.plan),
      onFatal: (error) => this.#ended(host, process, error),
    };
  }

  async #boot(host: Host, context: BootContext): Promise<void> {
    if (!this.plan.brokers.includes(host.id)) {
      const member = await this.#target.member(context);
      if (context.process.alive) host.member = member;
    } else if (this.#target.broker !== null) {
      const broker = await this.#target.broker.boot(context);
      if (context.process.alive) host.broker = broker;
    }
  }

  /**
   * Handles a process that has exited by itself. That is correct after a disk failure or the member's
   * removal, and an internal error otherwise.
   */
  #ended(host: Host, process: SimProcess, error: Error): void {
    if (!process.alive || this.expectedExits.get(host.id)?.(error) === true) return;
    if (host.rotten && error instanceof EvenkeelError && error.code === 'corrupt') {
      if (this.plan.brokers.includes(host.id)) this.#replaceDisk(host);
      else this.ban(host.id);
      return;
    }
    if (error instanceof EvenkeelError && error.code === 'member_removed') {
      this.ban(host.id);
      return;
    }
    if (!isSimulatedFailure(error)) {
      this.world.fail(new Error(`${host.id} stopped itself: ${error.message}`, { cause: error }));
      return;
    }
    this.kill(host.id, { powerCut: false, downMs: SUPERVISOR_MS });
  }

  /** Replaces a broker's damaged disk with an empty one, as an operator would. */
  #replaceDisk(host: Host): void {
    this.kill(host.id, { powerCut: false, downMs: SUPERVISOR_MS });
    host.disk.wipe();
    host.rotten = false;
    this.copies.wiped(host.id);
  }

  #tap(host: Host, process: SimProcess): Tap {
    return {
      id: host.id,
      process,
      checks: this.checks,
      reached: (point: CrashPoint) => {
        const { armed } = host;
        if (armed?.point !== point || host.process !== process) return;
        if (armed.skip-- <= 0) this.kill(host.id, armed);
      },
      served: (chunk) => (host.lies ? chunk.map((byte, at) => (at === 0 ? byte ^ 1 : byte)) : chunk),
      sent: (messages: readonly Message[]) => {
        this.sent.set(host.id, (this.sent.get(host.id) ?? 0) + messages.length);
        guarded(this.world, () => this.#appends.sent(host.id, messages, this.world.nowMs));
      },
    };
  }

  #host(id: string): Host {
    const host = this.#hosts.get(id);
    if (host === undefined) throw new Error(`no host ${id}`);
    return host;
  }
}

/** A machine with one disk, on which a node or a broker runs. */
interface Host {
  readonly id: string;
  readonly disk: SimDisk;
  readonly line: BrokerLine;
  lives: number;
  process: SimProcess | null;
  member: Member | null;
  broker: RunningBroker | null;
  /** The process is killed after passing the point `skip` more times. */
  armed: { point: CrashPoint; skip: number; powerCut: boolean; downMs: number } | null;
  /** Whether the snapshot chunks that this host sends have a wrong bit. */
  lies: boolean;
  /** Whether a bit of its disk was flipped, so that it may refuse to start. */
  rotten: boolean;
  /** Whether the host must stay down. */
  banned: boolean;
}

function newHost(world: SimWorld, id: string): Host {
  return {
    id,
    disk: new SimDisk(world, id),
    line: quietLine(),
    lives: 0,
    process: null,
    member: null,
    broker: null,
    armed: null,
    lies: false,
    rotten: false,
    banned: false,
  };
}
