import { Agent, type Server } from 'node:http';
import { LATENCY_MS, SimSocket } from '../stores/http.ts';
import type { SimProcess, SimWorld } from '../world/world.ts';

const RECHECK_MS = 50;

/** The HTTP connections between workers. Their bytes wait for a stalled process, and they end with a killed one. */
export class WorkerNetwork {
  /** The host whose connections deliver nothing for now. */
  held: string | null = null;
  readonly #world: SimWorld;
  readonly #hosts = new Map<string, { readonly process: SimProcess; readonly server: Server }>();
  readonly #sockets = new Set<SimSocket>();

  constructor(world: SimWorld) {
    this.#world = world;
  }

  /** Lets a process take connections, and returns the agent with which it makes them. */
  attach(process: SimProcess, server: Server): Agent {
    const agent = new Agent();
    this.#hosts.set(process.host, { process, server });
    agent.createConnection = ({ host }) => {
      const other = this.#hosts.get(host ?? '')!;
      const [near, far] = [this.#socket(process, other.process), this.#socket(other.process, process)];
      [near.peer, far.peer] = [far, near];
      if (other.process.alive) other.server.emit('connection', far);
      else far.destroy();
      return near;
    };
    return agent;
  }

  /** Breaks all connections, and loses the bytes that are on their way. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #socket(from: SimProcess, to: SimProcess): SimSocket {
    const onTheWay: (() => void)[] = [];
    const deliver = (): void => {
      if (this.held === from.host || this.held === to.host) this.#world.schedule(RECHECK_MS, 'http', deliver);
      else to.deliver(onTheWay.shift()!);
    };
    const socket = new SimSocket((arrive) => {
      onTheWay.push(arrive);
      this.#world.schedule(LATENCY_MS, 'http', deliver);
    });
    this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
    from.onEnd(() => socket.destroy());
    return socket;
  }
}
