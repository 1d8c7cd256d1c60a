import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../platform/clock.ts';

/** A close frame with the code 1012, Service Restart. */
const RESTART_FRAME = Uint8Array.of(0x88, 2, 0x03, 0xf4);
/** How long the caller gets to read the end of its connection, ms. */
const LINGER_MS = 1_000;

export function isWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

/** For each caller's end of a tunnel, the function that `beforeRestart` was given. */
const tunnels = new WeakMap<Duplex, () => boolean>();
const closing = new WeakSet<Duplex>();

/** @param detach - stops what writes to the socket, and returns whether that has ended with a whole frame */
export function beforeRestart(socket: Duplex, detach: () => boolean): void {
  tunnels.set(socket, detach);
}

/**
 * Ends an upgraded connection. Nothing that the caller sends from now on reaches the service.
 *
 * @param mayTakeFrame Whether the connection is a WebSocket. The caller then gets the close code 1012, unless a tunnel
 * is in the middle of a frame.
 */
export function closeForRestart(socket: Duplex, mayTakeFrame: boolean, clock: Clock): void {
  if (socket.destroyed || closing.has(socket)) return;
  closing.add(socket);
  const isBetweenFrames = tunnels.get(socket)?.() ?? true;
  // Incoming bytes are read and dropped. Unread bytes would make the kernel reset the connection, and lose
  // the close frame.
  socket.unpipe().removeAllListeners('data').resume();
  if (!socket.writableEnded) socket.end(mayTakeFrame && isBetweenFrames ? RESTART_FRAME : undefined);
  const timer = clock.setTimeout(() => socket.destroy(), LINGER_MS);
  socket.once('close', () => clock.clearTimeout(timer));
}

/** Parses the frames that a WebSocket server sends (RFC 6455, 5.2), only to know where each frame ends. */
export class FrameEnds {
  #header: number[] = [];
  #payloadLeft = 0;

  get isBetweenFrames(): boolean {
    return this.#header.length === 0 && this.#payloadLeft === 0;
  }

  read(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const skipped = Math.min(this.#payloadLeft, chunk.length - at);
      this.#payloadLeft -= skipped;
      at += skipped;
      const byte = chunk[at++];
      if (byte !== undefined) this.#readHeader(byte);
    }
  }

  #readHeader(byte: number): void {
    this.#header.push(byte);
    const [, second, ...more] = this.#header;
    if (second === undefined) return;
    const short = second & 0x7f;
    const lengthBytes = short === 127 ? 8 : short === 126 ? 2 : 0;
    if (more.length < lengthBytes) return;
    this.#payloadLeft = lengthBytes === 0 ? short : more.reduce((length, each) => length * 256 + each);
    this.#header = [];
  }
}
