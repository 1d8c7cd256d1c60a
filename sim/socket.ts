import type { Connection } from '../src/platform/net/net.ts';
import { Liveness, PING_EVERY_MS } from '../src/platform/net/silence.ts';
import { copyOf } from './bytes.ts';
import type { Link, SimNetwork } from './net.ts';
import type { SimProcess } from './world.ts';

/** What the kernel buffers before `bufferedBytes` starts to count. */
const KERNEL_BUFFER_BYTES = 256 * 1024;
/** How long a closing handshake waits for the other end, as in `ws`. */
const CLOSE_TIMEOUT_MS = 30_000;
/** As in `net-ws.ts`: a ping every 5 s, and the connection ends if nothing arrives until the next one. */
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
  onMessage: (data: string | Uint8Array) => void = () => {};
  onClose: (code: number, reason: string) => void = () => {};
  /** Set once, when both ends exist. */
  peer: SimSocket;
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
  /** Counts only complete frames. */
  #bytesRead = 0;
  readonly #liveness = new Liveness();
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
   * The kernel found the connection dead. The other end may have nothing to send, and notices by missing
   * pongs.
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

  /** The link works again, and TCP sends what it kept. */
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
    if (link.cut || this.#waiting.length > 0) {
      if (this.#waiting.length === 0) {
        world.schedule(tcpTimeoutMs, 'tcp timeout', () => {
          // No waiting frame has been sent since.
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
   * While a large frame arrives slowly, the receiver checks repeatedly whether the sender lives, as
   * `net-ws.ts` does.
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

  /** Runs in the other end's kernel. */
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
