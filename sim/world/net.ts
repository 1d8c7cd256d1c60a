import { EvenkeelError } from '../../src/errors.ts';
import type {
  Connection,
  ConnectOptions,
  Handshake,
  Listener,
  ListenOptions,
  Net,
} from '../../src/platform/net/net.ts';
import { SilenceDetector, PING_EVERY_MS } from '../../src/platform/net/silence.ts';
import { copyOf } from './bytes.ts';
import type { SimRandom } from './random.ts';
import type { SimProcess, SimWorld } from './world.ts';
import { SimLifetimes } from './lifetimes.ts';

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
  /** A larger frame never arrives, and holds up all later ones of its connection, as with a wrong MTU. 0: no limit. */
  maxFrameBytes: number;
  /** New connections in this direction are refused. Use `setDialsRefused`, which also breaks the open ones. */
  refusesDials: boolean;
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
  maxFrameBytes: 0,
  refusesDials: false,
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
const HEALTHY_MS = 50;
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
  /** Whether a listener gets the headers of an upgrade. Only then do clients follow the nodes. */
  passesHeaders = false;
  /** By sender, then by receiver. */
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #bindings = new Map<string, Binding>();
  readonly #sockets = new Set<SimSocket>();
  readonly #downHosts = new Set<string>();
  /** `host path` of listeners that refuse all connections. */
  readonly #refused = new Set<string>();
  readonly #lossyPaths: ReadonlySet<string>;
  #nextPort = FIRST_EPHEMERAL_PORT;
  /** The latest arrival time of any frame that keeps its order. */
  #busyUntilMs = 0;
  readonly #lifetimes = new SimLifetimes();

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
      lifetime: this.#lifetimes.of(process),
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
  isHealthy(from: string, to: string): boolean {
    const { cut, delayMaxMs, bytesPerMs, bulkFrameMs, lossPart, resetPart, maxFrameBytes } = this.link(
      from,
      to,
    );
    const isFast = delayMaxMs <= HEALTHY_MS && bytesPerMs === 0 && bulkFrameMs === 0;
    const isSafe = !cut && lossPart === 0 && resetPart === 0 && maxFrameBytes === 0;
    // A link that is fast again is still unhealthy while frames from its slow time are on their way, because
    // all later frames wait behind them.
    const soonMs = this.world.nowMs + HEALTHY_MS;
    if (!isFast || !isSafe) return false;
    if (this.#busyUntilMs <= soonMs) return true;
    for (const { busyUntilMs, process, peer } of this.#sockets)
      if (busyUntilMs > soonMs && process.host === from && peer.process.host === to) return false;
    return true;
  }

  /** Notes that a socket has sent a frame that delays all later ones until this time. */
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

  /** Refuses the connections that one host opens to another, as a firewall does. The other host can still dial. */
  setDialsRefused(from: string, to: string, refused: boolean): void {
    this.link(from, to).refusesDials = refused;
    if (refused) for (const socket of this.#between(from, to)) if (socket.hasDialed) socket.break();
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

  /**
   * Switches the power of a host. Switch it off before you kill the host's processes, and on before you start
   * new ones.
   */
  setPower(host: string, on: boolean): void {
    if (on) this.#downHosts.delete(host);
    else this.#downHosts.add(host);
  }

  /**
   * Handles data that has reached a host without power. The sender's kernel retries until it gets an answer
   * or gives up.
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

  /** Resets a connection that the other kernel does not know, if that kernel's answer gets through. */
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

  /** Accepts or refuses a connection, as the kernel of the called host would. */
  #accept(attempt: Attempt): void {
    const { host, address, process } = attempt;
    if (!this.isUp(host)) return;
    const binding = this.#bindings.get(address);
    const isRefused =
      this.isRefused(host, attempt.options.path) || this.link(process.host, host).refusesDials;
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
      const { headers = {} } = attempt.options;
      if (this.passesHeaders)
        far.handshake = { host: process.host, headers, encrypted: false, certificate: null };
      near.peer = far;
      near.hasDialed = true;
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

/**
 * Completes a connection attempt when the answer to the upgrade arrives. If the caller has given up, the
 * connection is closed.
 */
function settle(attempt: Attempt, connection: SimSocket): void {
  if (attempt.settled) {
    connection.terminate();
    return;
  }
  attempt.settled = true;
  if (attempt.timer !== undefined) attempt.process.clock.clearTimeout(attempt.timer);
  attempt.resolve(connection);
}

/** What the kernel buffers before `bufferedBytes` starts to count. */
const KERNEL_BUFFER_BYTES = 256 * 1024;
/** How long a closing handshake waits for the other end, as in `ws`. */
const CLOSE_TIMEOUT_MS = 30_000;
/**
 * A connection ends after this much silence, in ms. As in `ws-connection.ts`, a ping is sent every 5 s, and
 * something must arrive before the next one.
 */
const SILENCE_MS = 10_000;
/** The close code of a connection that ended without a close frame. */
export const ABNORMAL = 1006;
const TOO_LARGE = 1009;
/** A larger frame counts as bulk. */
const BULK_BYTES = 1024;

type Frame =
  | { readonly type: 'data'; readonly data: string | Uint8Array; readonly bytes: number }
  | { readonly type: 'close'; readonly code: number; readonly reason: string }
  /** The answer to the upgrade, sent before all other frames. */
  | { readonly type: 'accepted'; readonly run: () => void }
  /** The kernel reports the end of the connection. */
  | { readonly type: 'end' };

/**
 * One end of a virtual TCP connection with WebSocket frames. Frames arrive whole and in order, or the
 * connection breaks. A cut link keeps frames until it heals or the sender's kernel gives up.
 */
export class SimSocket implements Connection {
  readonly subprotocol: string;
  readonly remoteAddress: string;
  handshake?: Handshake;
  onMessage: (data: string | Uint8Array) => void = () => {};
  onClose: (code: number, reason: string) => void = () => {};
  /** The other end. It is set once, when both ends exist. */
  peer: SimSocket;
  /** Whether this end has opened the connection. */
  hasDialed = false;
  readonly process: SimProcess;
  readonly path: string;
  readonly #network: SimNetwork;
  readonly #maxPayloadBytes: number;
  #arrivalLabel = '';
  #linkThere: Link | null = null;
  #state: 'open' | 'closing' | 'closed' = 'open';
  #inFlightBytes = 0;
  #framesSent = 0;
  #broken = false;
  /** When the last sent frame arrives. The next frame may not arrive earlier. */
  #lastArrivalMs = 0;
  #lineFreeMs = 0;
  /** The bytes of the frames that have arrived completely. */
  #bytesRead = 0;
  readonly #liveness = new SilenceDetector();
  /** Frames that wait for a cut link, in order. */
  #waiting: Frame[] = [];
  /** The received parts of a text whose last part is still missing. */
  #parts = '';

  constructor(
    network: SimNetwork,
    process: SimProcess,
    options: { path: string; subprotocol: string; remoteAddress: string; maxPayloadBytes: number },
  ) {
    this.#network = network;
    this.process = process;
    this.path = options.path;
    this.subprotocol = options.subprotocol;
    this.remoteAddress = options.remoteAddress;
    this.#maxPayloadBytes = options.maxPayloadBytes;
    this.peer = this;
    process.onEnd(() => this.#processEnded());
  }

  /** The listening end answers the upgrade. */
  accept(run: () => void): void {
    this.#transmit({ type: 'accepted', run }, false);
  }

  get inFlightBytes(): number {
    return this.#inFlightBytes;
  }

  get bufferedBytes(): number {
    return Math.max(0, this.#inFlightBytes - KERNEL_BUFFER_BYTES);
  }

  send(part: string | Uint8Array, more = false): void {
    if (this.#state !== 'open' || !this.process.alive) return;
    if (more) {
      this.#parts += String(part);
      return;
    }
    const data = this.#parts === '' ? part : this.#parts + String(part);
    this.#parts = '';
    const bytes = typeof data === 'string' ? Buffer.byteLength(data) : data.length;
    this.#inFlightBytes += bytes;
    this.#framesSent++;
    this.process.work(bytes);
    const { sentBytes } = this.#network;
    sentBytes.set(this.process.host, (sentBytes.get(this.process.host) ?? 0) + bytes);
    const frame: Frame = { type: 'data', data: typeof data === 'string' ? data : copyOf(data), bytes };
    const link = this.#link;
    const random = this.#network.random;
    const lossy = this.#framesSent > 1 && this.#network.isLossy(this.path);
    if (link.resetPart > 0 && random.chance(link.resetPart)) {
      this.break();
      return;
    }
    if (lossy && link.lossPart > 0 && random.chance(link.lossPart)) {
      this.#inFlightBytes -= bytes;
      return;
    }
    const loose = lossy && link.reorderPart > 0 && random.chance(link.reorderPart);
    this.#transmit(frame, loose);
    if (lossy && link.duplicatePart > 0 && random.chance(link.duplicatePart)) {
      this.#inFlightBytes += bytes;
      // Each receiver of a frame owns its bytes.
      this.#transmit({ ...frame, data: typeof data === 'string' ? data : copyOf(data) }, true);
    }
  }

  close(code: number, reason: string): void {
    if (this.#state !== 'open' || !this.process.alive) return;
    this.#state = 'closing';
    this.#transmit({ type: 'close', code, reason }, false);
    this.process.clock.setTimeout(() => this.#closed(ABNORMAL, ''), CLOSE_TIMEOUT_MS);
  }

  terminate(): void {
    if (this.#state === 'closed' || !this.process.alive) return;
    this.#transmit({ type: 'end' }, false);
    this.process.clock.defer(() => this.#closed(ABNORMAL, ''));
    this.#state = 'closing';
  }

  /**
   * The network breaks the connection. Frames on their way are lost, and each end learns of it separately.
   */
  break(): void {
    for (const end of [this, this.peer]) {
      end.#waiting = [];
      const delayMs = this.#network.random.between(0, this.#link.delayMaxMs * 2);
      end.#broken = true;
      this.#network.world.schedule(delayMs, 'reset', () => end.kernelClosed());
    }
  }

  /**
   * Closes this end, because its kernel has found the connection dead. The other end may have nothing to
   * send, and notices by missing pongs.
   */
  kernelClosed(): void {
    this.process.deliver(() => this.#closed(ABNORMAL, ''));
    const { peer } = this;
    if (peer.#state === 'open') {
      this.#network.world.schedule(SILENCE_MS, 'silence', () => {
        peer.process.deliver(() => peer.#closed(ABNORMAL, ''));
      });
    }
  }

  /** Sends the frames that waited for a cut link, which works again. */
  healed(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const frame of waiting) this.#transmit(frame, false);
  }

  /** Until when sent frames are on their way, delayed by a slow or congested link. */
  get busyUntilMs(): number {
    return this.#lastArrivalMs;
  }

  get #link(): Link {
    return (this.#linkThere ??= this.#network.link(this.process.host, this.peer.process.host));
  }

  #transmit(frame: Frame, loose: boolean): void {
    if (this.#broken) return;
    const { world, random, tcpTimeoutMs } = this.#network;
    const link = this.#link;
    if (link.maxFrameBytes > 0 && frame.type === 'data' && frame.bytes > link.maxFrameBytes) {
      // The pings wait behind the frame too, so the other end soon finds the connection silent.
      this.#broken = true;
      world.schedule(random.between(PING_EVERY_MS, SILENCE_MS), 'silence', () =>
        this.peer.process.deliver(() => this.peer.terminate()),
      );
      world.schedule(tcpTimeoutMs, 'tcp timeout', () => this.kernelClosed());
      return;
    }
    if (link.cut || this.#waiting.length > 0) {
      if (this.#waiting.length === 0) {
        world.schedule(tcpTimeoutMs, 'tcp timeout', () => {
          // The connection times out only if this frame is still the first that waits.
          if (this.#waiting[0] === frame) {
            this.#waiting = [];
            this.#broken = true;
            this.kernelClosed();
          }
        });
      }
      this.#waiting.push(frame);
      return;
    }
    const beginsMs = Math.max(this.#lineFreeMs, world.nowMs);
    const takesMs = lineTimeMs(frame.type === 'data' ? frame.bytes : 0, link);
    this.#lineFreeMs = beginsMs + takesMs;
    if (takesMs > PING_EVERY_MS) this.#trickle(frame, beginsMs, takesMs);
    let arrivalMs = this.#lineFreeMs + random.between(link.delayMinMs, link.delayMaxMs);
    if (loose) arrivalMs += random.between(0, Math.max(link.delayMaxMs * 4, link.lateMs));
    else this.#lastArrivalMs = arrivalMs = Math.max(arrivalMs, this.#lastArrivalMs);
    this.#network.busyUntil(this.#lastArrivalMs);
    this.#arrivalLabel ||= `${this.process.host}>${this.peer.process.host} ${this.path}`;
    world.schedule(arrivalMs - world.nowMs, this.#arrivalLabel, () => this.#arrive(frame));
  }

  /**
   * While a large frame arrives slowly, lets the receiver check repeatedly whether the sender lives, as
   * `ws-connection.ts` does.
   */
  #trickle(frame: Frame, beginsMs: number, takesMs: number): void {
    const { peer } = this;
    const { world } = this.#network;
    const bytes = frame.type === 'data' ? frame.bytes : 0;
    for (let afterMs = PING_EVERY_MS; afterMs < takesMs; afterMs += PING_EVERY_MS) {
      const partBytes = Math.floor((bytes * afterMs) / takesMs);
      world.schedule(beginsMs + afterMs - world.nowMs, 'ping', () =>
        peer.process.deliver(() => {
          if (!this.#broken && peer.#liveness.isSilent(peer.#bytesRead + partBytes)) peer.terminate();
        }),
      );
    }
  }

  /** Delivers a frame to the other end, as its kernel would. */
  #arrive(frame: Frame): void {
    if (this.#broken) return;
    const { peer } = this;
    if (!this.#network.isUp(peer.process.host)) {
      this.#network.lostAtDeadHost(this);
      return;
    }
    if (!peer.process.alive || peer.#state === 'closed') {
      if (frame.type === 'data' || frame.type === 'accepted') this.#network.reset(this);
      return;
    }
    peer.process.deliver(() => peer.#take(frame, this));
  }

  #take(frame: Frame, from: SimSocket): void {
    if (frame.type === 'data') {
      from.#inFlightBytes -= frame.bytes;
      this.#bytesRead += frame.bytes;
      this.process.work(frame.bytes);
    }
    if (this.#state === 'closed') return;
    if (frame.type === 'accepted') {
      frame.run();
    } else if (frame.type === 'end') {
      this.#closed(ABNORMAL, '');
    } else if (frame.type === 'close') {
      if (this.#state === 'open') this.#transmit(frame, false);
      this.#closed(frame.code, frame.reason);
    } else if (frame.bytes > this.#maxPayloadBytes) {
      this.#transmit({ type: 'close', code: TOO_LARGE, reason: 'message too large' }, false);
      this.#closed(TOO_LARGE, 'message too large');
    } else {
      const { trace } = this.#network.world;
      if (typeof frame.data === 'string') trace.text(frame.data);
      else trace.bytes(frame.data);
      this.onMessage(frame.data);
    }
  }

  #closed(code: number, reason: string): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#network.forget(this);
    this.onClose(code, reason);
  }

  /**
   * After kill -9 the kernel ends the connection behind what was already sent. After a power cut it sends
   * nothing.
   */
  #processEnded(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    if (this.#network.isUp(this.process.host)) this.#transmit({ type: 'end' }, false);
    this.#network.forget(this);
  }
}

/** How long a frame occupies its connection's link. */
function lineTimeMs(bytes: number, { bytesPerMs, bulkFrameMs }: Link): number {
  if (bulkFrameMs > 0 && bytes > BULK_BYTES) return bulkFrameMs;
  return bytesPerMs > 0 ? bytes / bytesPerMs : 0;
}
