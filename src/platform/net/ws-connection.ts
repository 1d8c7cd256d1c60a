import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { RawData, WebSocket } from 'ws';
import { handshakeOf } from './handshake.ts';
import type { Connection, Handshake } from './net.ts';
import type { ReadTurns } from './limits/read-turns.ts';
import { SilenceDetector, PING_EVERY_MS } from './silence.ts';
import { CLOSE } from './close-codes.ts';

/** How long a peer may take to reply to a close before its socket is dropped. */
export const CLOSE_GRACE_MS = 1_000;
const MAX_REASON_BYTES = 123;

/** What a listener sets for the connections that it accepts. */
interface Accepted {
  readonly turns?: ReadTurns;
  readonly maxSilenceMs?: number | undefined;
}

/**
 * A `Connection` over a WebSocket. Events that arrive before its owner can set the handlers are delayed until
 * the end of that turn.
 */
export class WebSocketConnection implements Connection {
  onMessage: (data: string | Uint8Array) => void = () => {};
  onClose: (code: number, reason: string) => void = () => {};
  readonly remoteAddress: string;
  readonly handshake: Handshake;
  readonly #turns: ReadTurns | undefined;
  #endPace: (() => void) | undefined;
  readonly #socket: WebSocket;
  readonly #stream: Socket;
  readonly #pings: NodeJS.Timeout;
  #early: (() => void)[] | null = [];
  readonly #silence = new SilenceDetector();
  readonly #maxSilenceMs: number | undefined;
  #silentMs = 0;
  #gathering = false;

  constructor(socket: WebSocket, upgrade: IncomingMessage, remoteAddress: string, accepted: Accepted = {}) {
    this.#turns = accepted.turns;
    this.#maxSilenceMs = accepted.maxSilenceMs;
    this.#socket = socket;
    this.#stream = upgrade.socket;
    this.handshake = handshakeOf(upgrade);
    this.remoteAddress = remoteAddress;
    this.#pings = setInterval(() => this.#ping(), PING_EVERY_MS);
    this.#pings.unref();
    socket.on('message', (data, isBinary) => {
      const owned = isBinary ? ownBytes(data) : bytesOf(data).toString('utf8');
      this.#emit(() => this.onMessage(owned));
    });
    // The `close` event follows and carries the reason: an oversized or malformed frame, or a reset.
    socket.on('error', () => {});
    socket.once('close', (code, reason) => {
      clearInterval(this.#pings);
      this.#emit(() => this.onClose(code, reason.toString('utf8')));
    });
    setImmediate(() => {
      const early = this.#early ?? [];
      this.#early = null;
      for (const event of early) event();
    });
  }

  get subprotocol(): string {
    return this.#socket.protocol;
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedAmount;
  }

  send(data: string | Uint8Array, more = false): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    // A `close` event follows a failed send.
    this.#socket.send(data, { binary: typeof data !== 'string', fin: !more });
    this.gather();
  }

  gather(): void {
    if (this.#gathering) return;
    this.#gathering = true;
    this.#stream.cork();
    process.nextTick(() => {
      this.#gathering = false;
      this.#stream.uncork();
    });
  }

  flush(): void {
    if (this.#gathering) this.#stream.uncork();
  }

  close(code: number, reason: string): void {
    this.#socket.close(code, clipped(reason));
    const drop = setTimeout(() => this.#socket.terminate(), CLOSE_GRACE_MS);
    drop.unref();
    this.#socket.once('close', () => clearTimeout(drop));
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  terminate(): void {
    this.#socket.terminate();
  }

  limitInput(maxBytes: number): () => void {
    let left = maxBytes;
    const count = ({ length }: Buffer): void => {
      left -= length;
      if (left < 0) this.terminate();
    };
    this.#stream.on('data', count);
    this.#endPace ??= this.#turns?.pace(this.#stream, () => this.#socket.isPaused);
    return () => {
      this.#stream.off('data', count);
      this.#endPace?.();
      this.#endPace = undefined;
    };
  }

  #emit(event: () => void): void {
    if (this.#early === null) event();
    else this.#early.push(event);
  }

  /**
   * Checks for silence after reading the waiting input, so that a stall of this process does not count
   * against the peer.
   */
  #ping(): void {
    setImmediate(() => {
      this.#silentMs = this.#silence.isSilent(this.#stream.bytesRead) ? this.#silentMs + PING_EVERY_MS : 0;
      if (this.#silentMs < (this.#maxSilenceMs ?? PING_EVERY_MS)) {
        if (this.#socket.readyState === this.#socket.OPEN) this.#socket.ping();
      } else if (this.#maxSilenceMs === undefined) {
        this.terminate();
      } else {
        this.close(
          CLOSE.tryLater,
          `no message and no reply to a ping for ${this.#silentMs / 1_000} s: connect again`,
        );
      }
    });
  }
}

/**
 * Shortens a close reason to the 123 bytes that the protocol allows. A character takes at most four bytes.
 */
function clipped(reason: string): string {
  return Buffer.byteLength(reason) > MAX_REASON_BYTES ? reason.slice(0, MAX_REASON_BYTES / 4) : reason;
}

/**
 * Returns the bytes of a message in a buffer of their own. `ws` returns views of a shared read buffer, and
 * such a view would keep the whole buffer in memory.
 */
function ownBytes(data: RawData): Uint8Array {
  const bytes = bytesOf(data);
  if (bytes.byteLength === bytes.buffer.byteLength) return bytes;
  return new Uint8Array(bytes);
}

function bytesOf(data: RawData): Buffer {
  if (Array.isArray(data)) return Buffer.concat(data);
  return data instanceof ArrayBuffer ? Buffer.from(data) : data;
}
