// Carries the real `node:http` over connections in virtual time.
import { Agent, type Server } from 'node:http';
import { Duplex } from 'node:stream';
import type { SimWorld } from '../world/world.ts';

const LATENCY_MS = 1;

/**
 * One end of a simulated connection. It has only the few members of a socket that `node:http` and a worker
 * use.
 */
class SimSocket extends Duplex {
  peer: SimSocket | null = null;
  bytesWritten = 0;
  readonly #world: SimWorld;

  constructor(world: SimWorld) {
    super();
    this.#world = world;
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
    this.#world.schedule(LATENCY_MS, 'http', () => this.peer?.push(chunk));
  }
}

/** The HTTP servers of a site. */
export class HttpNetwork {
  /** The servers, by host. */
  readonly servers = new Map<string, Server>();
  /** Reaches those servers, with a new connection for each request. */
  readonly agent = new Agent();

  constructor(world: SimWorld) {
    this.agent.createConnection = ({ host }) => {
      const [near, far] = [new SimSocket(world), new SimSocket(world)];
      [near.peer, far.peer] = [far, near];
      this.servers.get(host ?? '')?.emit('connection', far);
      return near;
    };
  }
}
