import { once } from 'node:events';
import { createServer, Socket, type AddressInfo, type Server } from 'node:net';
import { Transform } from 'node:stream';

/** One direction of a proxied connection: the bytes between two sockets. */
interface Flow {
  readonly bytes: Transform;
  readonly to: Socket;
}

/**
 * The connections from one process to another: a TCP proxy that can hold back every byte without closing
 * anything, or pass the bytes slowly.
 */
export class Link {
  /** The port that it leads to. */
  readonly toPort: number;
  /** In both directions, since it was opened. */
  passedBytes = 0;
  readonly #server: Server;
  readonly #port: number;
  readonly #flows = new Set<Flow>();
  readonly #dialed = new Set<Socket>();
  /** Connections made while the link is cut. They wait, as for a host that does not answer. */
  readonly #waiting = new Set<Socket>();
  #isCut = false;
  #bytesPerMs = Infinity;

  private constructor(server: Server, toPort: number) {
    this.toPort = toPort;
    this.#server = server;
    this.#port = (server.address() as AddressInfo).port;
    server.on('connection', (near) => this.#accept(near, toPort));
  }

  static async open(toPort: number): Promise<Link> {
    const server = createServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new Link(server, toPort);
  }

  get port(): number {
    return this.#port;
  }

  cut(): void {
    this.#isCut = true;
    for (const { bytes, to } of this.#flows) bytes.unpipe(to);
  }

  mend(): void {
    this.#isCut = false;
    this.#bytesPerMs = Infinity;
    for (const socket of this.#waiting) socket.destroy();
    for (const { bytes, to } of this.#flows) bytes.pipe(to);
  }

  /** Limits each connection, in each direction, until `mend`. */
  slowTo(bytesPerS: number): void {
    this.#bytesPerMs = bytesPerS / 1_000;
  }

  /** Closes every connection, as a broken router does. New ones work. */
  reset(): void {
    for (const near of this.#dialed) near.destroy();
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#waiting) socket.destroy();
    this.reset();
  }

  #accept(near: Socket, toPort: number): void {
    near.on('error', () => near.destroy());
    if (this.#isCut) {
      this.#waiting.add(near);
      near.on('close', () => this.#waiting.delete(near));
      return;
    }
    const far = new Socket().connect(toPort, '127.0.0.1');
    far.on('error', () => far.destroy());
    this.#dialed.add(near);
    const flows = [this.#flow(near, far), this.#flow(far, near)];
    for (const socket of [near, far]) {
      socket.on('close', () => {
        for (const flow of flows) this.#flows.delete(flow);
        this.#dialed.delete(near);
        near.destroy();
        far.destroy();
      });
    }
  }

  #flow(from: Socket, to: Socket): Flow {
    const bytes = new Transform({
      transform: (chunk: Buffer, _encoding, done) => {
        this.passedBytes += chunk.byteLength;
        const delayMs = chunk.byteLength / this.#bytesPerMs;
        if (delayMs < 1) done(null, chunk);
        else setTimeout(done, delayMs, null, chunk);
      },
    });
    from.pipe(bytes).pipe(to);
    const flow = { bytes, to };
    this.#flows.add(flow);
    return flow;
  }
}

/** Returns the environment in which a process reaches the ports of these links through them. */
export function throughLinks(links: readonly Link[]): Record<string, string> {
  return {
    NODE_OPTIONS: `--import ${new URL('redirect.mjs', import.meta.url).href}`,
    TEST_LINKS: JSON.stringify(Object.fromEntries(links.map(({ toPort, port }) => [toPort, port]))),
  };
}
