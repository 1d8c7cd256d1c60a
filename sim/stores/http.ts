// Carries the real `node:http` over connections in virtual time.
import { Agent, type Server } from 'node:http';
import { Duplex } from 'node:stream';
import type { SimWorld } from '../world/world.ts';

export const LATENCY_MS = 1;

/**
 * One end of a simulated connection. It has only the few members of a socket that `node:http` and a worker
 * use.
 */
export class SimSocket extends Duplex {
  peer: SimSocket | null = null;
  bytesWritten = 0;
  readonly #carry: (arrive: () => void) => void;

  /** @param carry Calls back when bytes that are sent now arrive. */
  constructor(carry: (arrive: () => void) => void) {
    super();
    this.#carry = carry;
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.bytesWritten += chunk.length;
    this.#send(chunk);
    done();
  }

  override _final(done: () => void): void {
    this.#send(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#send(null);
    done(error);
  }

  #send(chunk: Buffer | null): void {
    this.#carry(() => this.peer?.push(chunk));
  }
}

/** The HTTP servers of a site. */
export class HttpNetwork {
  /** The servers, by host. */
  readonly servers = new Map<string, Server>();
  /** Reaches those servers, with a new connection for each request. */
  readonly agent = new Agent();

  constructor(world: SimWorld) {
    const carry = (arrive: () => void): void => void world.schedule(LATENCY_MS, 'http', arrive);
    this.agent.createConnection = ({ host }) => {
      const [near, far] = [new SimSocket(carry), new SimSocket(carry)];
      [near.peer, far.peer] = [far, near];
      this.servers.get(host ?? '')?.emit('connection', far);
      return near;
    };
  }
}
