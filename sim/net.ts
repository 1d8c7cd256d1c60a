import { EvenkeelError } from '../src/errors.ts';
import type { ConnectOptions, Connection, Listener, ListenOptions, Net } from '../src/platform/net/net.ts';
import type { SimRandom } from './random.ts';
import { SimSocket } from './socket.ts';
import type { SimProcess, SimWorld } from './world.ts';

/** One direction between two hosts. The fields named `…Part` are probabilities for each frame. */
export interface Link {
  /** Nothing gets through. TCP keeps the data and retries. */
  cut: boolean;
  delayMinMs: number;
  delayMaxMs: number;
  /** 0: unlimited. A low rate makes a congested link. */
  bytesPerMs: number;
  /**
   * How long each frame of more than 1 KiB takes, whatever its size. Small frames of other connections are
   * not delayed. 0: use `bytesPerMs`.
   */
  bulkFrameMs: number;
  /** The connection breaks and loses what is on its way. */
  resetPart: number;
  /** The next three apply only to lossy paths, whose protocol tolerates them. */
  lossPart: number;
  duplicatePart: number;
  reorderPart: number;
  /** The largest extra delay of a reordered or doubled frame, ms. */
  lateMs: number;
}

export const HEALTHY_LINK: Readonly<Link> = {
  cut: false,
  delayMinMs: 0.2,
  delayMaxMs: 2,
  bytesPerMs: 0,
  bulkFrameMs: 0,
  resetPart: 0,
  lossPart: 0,
  duplicatePart: 0,
  reorderPart: 0,
  lateMs: 0,
};

interface Binding {
  readonly process: SimProcess;
  readonly options: ListenOptions;
}

/** How long a kernel retries unacknowledged data before it closes the connection. */
const TCP_TIMEOUT_MS = 20_000;
/**
 * The longest pause between retries. When a host is back, the sender learns after at most this time that its
 * connection is gone.
 */
const RETRANSMIT_MS = 1_000;
/** A link at most this slow counts as healthy. */
const WELL_MS = 50;
const FIRST_EPHEMERAL_PORT = 40_000;

/**
 * The network of the simulated world. Hosts have names; an address is `host:port`. On a lossy path, frames
 * after the first of a connection may also be lost, doubled and reordered, which is more than TCP does but
 * what the peer transport must tolerate.
 */
export class SimNetwork {
  readonly world: SimWorld;
  readonly random: SimRandom;
  /** Bytes of all frames since the start, by sending host. */
  readonly sentBytes = new Map<string, number>();
  readonly tcpTimeoutMs = TCP_TIMEOUT_MS;
  /** By sender, then by receiver. */
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #bindings = new Map<string, Binding>();
  readonly #sockets = new Set<SimSocket>();
  readonly #downHosts = new Set<string>();
  /** `host path` of listeners that refuse all connections. */
  readonly #refused = new Set<string>();
  readonly #lossyPaths: ReadonlySet<string>;
  #nextPort = FIRST_EPHEMERAL_PORT;
  /** No frame that keeps its order arrives later. */
  #busyUntilMs = 0;

  constructor(world: SimWorld, options: { lossyPaths: readonly string[] }) {
    this.world = world;
    this.random = world.random('network');
    this.#lossyPaths = new Set(options.lossyPaths);
  }

  /** The `Net` that a process gets. */
  netOf(process: SimProcess): Net {
    return {
      connect: (address, options) => this.#connect(process, address, options),
      listen: (address, options) => this.#listen(process, address, options),
    };
  }

  /** The link from one host to another. Change its fields directly, but use `setCut` to cut and heal it. */
  link(from: string, to: string): Link {
    let links = this.#links.get(from);
    if (links === undefined) this.#links.set(from, (links = new Map()));
    let link = links.get(to);
    if (link === undefined) links.set(to, (link = { ...HEALTHY_LINK }));
    return link;
  }

  setCut(from: string, to: string, cut: boolean): void {
    const link = this.link(from, to);
    if (link.cut === cut) return;
    link.cut = cut;
    if (cut) return;
    for (const socket of this.#between(from, to)) socket.healed();
  }

  /** Whether frames on this link arrive, and soon. */
  isWell(from: string, to: string): boolean {
    const { cut, delayMaxMs, bytesPerMs, bulkFrameMs, lossPart, resetPart } = this.link(from, to);
    const isFast = delayMaxMs <= WELL_MS && bytesPerMs === 0 && bulkFrameMs === 0;
    const isSafe = !cut && lossPart === 0 && resetPart === 0;
    // What was sent while the link was slow is still on its way, and everything after it waits.
    const soonMs = this.world.nowMs + WELL_MS;
    if (!isFast || !isSafe) return false;
    if (this.#busyUntilMs <= soonMs) return true;
    for (const { busyUntilMs, process, peer } of this.#sockets)
      if (busyUntilMs > soonMs && process.host === from && peer.process.host === to) return false;
    return true;
  }

  /** A socket has sent a frame that holds up all later ones until this time. */
  busyUntil(arrivalMs: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, arrivalMs);
  }

  /** Bytes that the sockets of a host have sent, and that have not arrived. */
  unreadBytes(host: string): number {
    let bytes = 0;
    for (const socket of this.#sockets) if (socket.process.host === host) bytes += socket.inFlightBytes;
    return bytes;
  }

  /** Whether this link neither reorders nor doubles frames. */
  keepsOrder(from: string, to: string): boolean {
    const { reorderPart, duplicatePart } = this.link(from, to);
    return reorderPart === 0 && duplicatePart === 0;
  }

  /** Breaks every connection between two hosts. */
  breakConnections(a: string, b: string): void {
    for (const socket of this.#between(a, b)) socket.break();
  }

  /**
   * Breaks connections whose frames would still be on their way at that time, so that a healed link has no
   * queue.
   */
  breakHeldUp(untilMs: number): void {
    for (const socket of [...this.#sockets]) if (socket.busyUntilMs > untilMs) socket.break();
  }

  /** Makes a path of a host unreachable: its connections break and new ones are refused. */
  setRefused(host: string, path: string, refused: boolean): void {
    if (!refused) {
      this.#refused.delete(`${host} ${path}`);
      return;
    }
    this.#refused.add(`${host} ${path}`);
    for (const socket of [...this.#sockets]) {
      if (socket.process.host === host && socket.path === path) socket.break();
    }
  }

  isRefused(host: string, path: string): boolean {
    return this.#refused.has(`${host} ${path}`);
  }

  isLossy(path: string): boolean {
    return this.#lossyPaths.has(path);
  }

  isUp(host: string): boolean {
    return !this.#downHosts.has(host);
  }

  /** Switch the power off before you kill the host's processes, and on before you start new ones. */
  setPower(host: string, on: boolean): void {
    if (on) this.#downHosts.delete(host);
    else this.#downHosts.add(host);
  }

  /**
   * For sockets: data reached a host without power. The sender's kernel retries until it gets an answer or
   * gives up.
   */
  lostAtDeadHost(socket: SimSocket): void {
    const host = socket.peer.process.host;
    const givesUpMs = this.world.nowMs + this.tcpTimeoutMs;
    const repeat = (): void => {
      if (this.isUp(host)) this.reset(socket);
      else if (this.world.nowMs >= givesUpMs) socket.kernelClosed();
      else this.world.schedule(RETRANSMIT_MS, 'retransmit', repeat);
    };
    this.world.schedule(RETRANSMIT_MS, 'retransmit', repeat);
  }

  /** For sockets: the other kernel does not know the connection and resets it, if its answer gets through. */
  reset(socket: SimSocket): void {
    const back = this.link(socket.peer.process.host, socket.process.host);
    if (back.cut) return;
    this.world.schedule(this.random.between(back.delayMinMs, back.delayMaxMs), 'rst', () =>
      socket.kernelClosed(),
    );
  }

  forget(socket: SimSocket): void {
    this.#sockets.delete(socket);
  }

  /** All open sockets, for limits on memory. */
  get sockets(): ReadonlySet<SimSocket> {
    return this.#sockets;
  }

  #between(from: string, to: string): SimSocket[] {
    return [...this.#sockets].filter((s) => s.process.host === from && s.peer.process.host === to);
  }

  #listen(process: SimProcess, address: string, options: ListenOptions): Promise<Listener> {
    const bound = address.endsWith(':0') ? `${address.slice(0, -1)}${this.#nextPort++}` : address;
    if (this.#bindings.get(bound)?.process.alive === true) {
      return Promise.reject(new EvenkeelError('address_in_use', `${bound} is in use`));
    }
    this.#bindings.set(bound, { process, options });
    return Promise.resolve({
      address: bound,
      close: () => {
        if (this.#bindings.get(bound)?.process === process) this.#bindings.delete(bound);
        return Promise.resolve();
      },
    });
  }

  #connect(process: SimProcess, address: string, options: ConnectOptions): Promise<Connection> {
    return new Promise((resolve, reject) => {
      if (!process.alive) return;
      const host = address.slice(0, address.lastIndexOf(':'));
      const attempt: Attempt = { process, host, address, options, settled: false, resolve, reject };
      const timer = process.clock.setTimeout(
        () => refuse(attempt, `${address} did not answer within ${options.timeoutMs} ms`),
        options.timeoutMs,
      );
      attempt.timer = timer;
      const there = this.link(process.host, host);
      if (there.cut) return;
      this.world.schedule(this.random.between(there.delayMinMs, there.delayMaxMs), 'syn', () =>
        this.#accept(attempt),
      );
    });
  }

  /** Runs in the kernel of the host that was called. */
  #accept(attempt: Attempt): void {
    const { host, address, process } = attempt;
    if (!this.isUp(host)) return;
    const binding = this.#bindings.get(address);
    const isRefused = this.isRefused(host, attempt.options.path);
    if (binding === undefined || !binding.process.alive || isRefused) {
      this.#answer(attempt, () => refuse(attempt, `${address} refused the connection`));
      return;
    }
    binding.process.deliver(() => {
      const { path, subprotocol = '' } = attempt.options;
      const route = binding.options.routes[path];
      if (route === undefined) {
        this.#answer(attempt, () => refuse(attempt, `${address} answered 404 for ${path}`));
        return;
      }
      if (route.subprotocols.length > 0 && !route.subprotocols.includes(subprotocol)) {
        this.#answer(attempt, () => refuse(attempt, `${address} answered 400: subprotocol ${subprotocol}`));
        return;
      }
      const remoteAddress = `${process.host}:${this.#nextPort++}`;
      const far = new SimSocket(this, binding.process, {
        path,
        subprotocol,
        remoteAddress,
        maxPayloadBytes: route.maxPayloadBytes,
      });
      const near = new SimSocket(this, process, {
        path,
        subprotocol,
        remoteAddress: address,
        maxPayloadBytes: attempt.options.maxPayloadBytes,
      });
      near.peer = far;
      far.peer = near;
      this.#sockets.add(far);
      this.#sockets.add(near);
      far.accept(() => settle(attempt, near));
      route.onConnection(far);
    });
  }

  /** Sends a refusal back. */
  #answer(attempt: Attempt, run: () => void): void {
    const back = this.link(attempt.host, attempt.process.host);
    if (back.cut) return;
    const delayMs = this.random.between(back.delayMinMs, back.delayMaxMs);
    this.world.schedule(delayMs, 'refusal', () => attempt.process.deliver(run));
  }
}

interface Attempt {
  readonly process: SimProcess;
  readonly host: string;
  readonly address: string;
  readonly options: ConnectOptions;
  settled: boolean;
  timer?: object;
  readonly resolve: (connection: Connection) => void;
  readonly reject: (error: Error) => void;
}

function refuse(attempt: Attempt, message: string): void {
  if (attempt.settled) return;
  attempt.settled = true;
  if (attempt.timer !== undefined) attempt.process.clock.clearTimeout(attempt.timer);
  attempt.reject(new EvenkeelError('unreachable', message));
}

/** The answer to the upgrade has arrived. A caller that has given up closes the connection. */
function settle(attempt: Attempt, connection: SimSocket): void {
  if (attempt.settled) {
    connection.terminate();
    return;
  }
  attempt.settled = true;
  if (attempt.timer !== undefined) attempt.process.clock.clearTimeout(attempt.timer);
  attempt.resolve(connection);
}
