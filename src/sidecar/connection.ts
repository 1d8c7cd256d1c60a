// One connection to the program.
import { Agent } from 'node:http';
import { Socket } from 'node:net';
import { PROGRAM_HOST } from './contract.ts';

/** gunicorn reads this much at a time. */
const ONE_READ_BYTES = 8_192;

/** An agent that has one connection in its life. */
export class Connection extends Agent {
  freedAtMs = 0;
  readonly #port: number;
  readonly #onLife: () => void;
  #socket: ProgramSocket | null = null;

  /** @param onLife - called when the program has sent bytes */
  constructor(port: number, onLife = (): void => {}) {
    super({ keepAlive: true, maxSockets: 1 });
    this.#port = port;
    this.#onLife = onLife;
  }

  /** Whether the connection can take a further request. */
  get isFree(): boolean {
    return this.#socket?.writable === true && Object.keys(this.freeSockets).length > 0;
  }

  /** Returns a function that tells whether all that is sent from now on reaches the server in one read. */
  watchSending(): () => boolean {
    const [writes, bytes] = [this.#socket?.writes ?? 0, this.#socket?.bytesWritten ?? 0];
    return () => this.#socket?.writes === writes + 1 && this.#socket.bytesWritten <= bytes + ONE_READ_BYTES;
  }

  override createConnection(
    _options: unknown,
    fail?: (error: Error, socket: never) => void,
  ): Socket | undefined {
    if (this.#socket === null) {
      this.#socket = new ProgramSocket().setNoDelay().connect(this.#port, PROGRAM_HOST);
      return this.#socket.on('data', this.#onLife);
    }
    fail?.(new Error('the program has closed the connection'), undefined as never);
    return undefined;
  }
}

type Chunks = Parameters<NonNullable<Socket['_writev']>>[0];

/**
 * A socket that goes on reading when a write fails. A server that refuses an upload may answer and close at once, and Node would
 * drop that answer unread. Reading then meets the end of the connection by itself.
 */
class ProgramSocket extends Socket {
  /** How often it has handed bytes to the system. */
  writes = 0;

  override _write(chunk: Buffer | string, encoding: BufferEncoding, done: () => void): void {
    if (chunk.length > 0) this.writes++;
    super._write(chunk, encoding, () => done());
  }

  override _writev(chunks: Chunks, done: () => void): void {
    this.writes++;
    super._writev!(chunks, () => done());
  }
}
