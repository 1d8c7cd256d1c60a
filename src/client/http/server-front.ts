import type { EventEmitter } from 'node:events';
import { Server, type IncomingMessage, type ServerResponse } from 'node:http';
import { Server as TlsServer } from 'node:https';
import { Server as NetServer } from 'node:net';
import type { Duplex } from 'node:stream';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';
import { TracedEmit } from './traced-emit.ts';
import { closeForRestart, isWebSocket } from './web-socket.ts';

const RECHECK_MS = 50;
/** Under a flood, a server stops listening after this many turns of the event loop, although connections are queued. */
const MAX_ACCEPT_TURNS = 1_000;

/** A request or an upgrade that no listener of the server has seen yet. */
export type Arrival = {
  readonly request: IncomingMessage;
  /** Hands it to the listeners of the server. */
  readonly deliver: () => void;
} & ({ readonly response: ServerResponse } | { readonly socket: Duplex; readonly head: Buffer });

/**
 * Sees the requests of a program's server before its listeners do, and closes that server without cutting one. It wraps
 * `emit`, because libraries such as Socket.IO replace the listeners, perhaps later.
 */
export class ServerFront {
  /** Gets each arrival in place of the listeners. */
  route: ((arrival: Arrival) => void) | null = null;
  readonly #server: Server;
  readonly #clock: Clock;
  /** By open connection: the last that has arrived on it. */
  readonly #last = new Map<Duplex, Arrival>();
  #keepsConnections = true;

  /** @throws {EvenkeelError} `invalid_argument` */
  constructor(owner: string, server: unknown, clock: Clock) {
    if (!(server instanceof Server || server instanceof TlsServer)) {
      const message =
        `${owner}: the server must be one of node:http or node:https, such as what app.listen() of Express returns, or ` +
        'app.server of Fastify. For HTTP/2, let your balancer speak it';
      throw new EvenkeelError('invalid_argument', message);
    }
    this.#server = server;
    this.#clock = clock;
    this.#intercept(server);
  }

  /** From now on each answer closes its connection, so that no request can cross the close of a kept one. */
  stopKeepingConnections(): void {
    this.#keepsConnections = false;
  }

  /** Stops listening, waits for the answers under way, and closes all connections. Returns how many answers it has cut. */
  async close(limitMs: number): Promise<number> {
    const endMs = this.#clock.now() + limitMs;
    await this.#acceptQueued();
    // The `close` of HTTP would also cut answers that have ended, and still wait for their readers.
    NetServer.prototype.close.call(this.#server);
    for (const [socket, arrival] of this.#last)
      if ('head' in arrival) closeForRestart(socket, isWebSocket(arrival.request), this.#clock);
    // A connection that has just opened may not have brought its request yet.
    do await sleep(this.#clock, RECHECK_MS);
    while (this.#unanswered() > 0 && this.#clock.now() < endMs);
    const cut = this.#unanswered();
    this.#server.closeAllConnections();
    return cut;
  }

  #intercept(server: Server | TlsServer): void {
    const traced = new TracedEmit(server);
    (server as EventEmitter).emit = (event: string | symbol, ...args: unknown[]): boolean => {
      if (event === 'upgrade') {
        const [request, socket, head] = args as [IncomingMessage, Duplex, Buffer];
        traced.intercept(event, args, (deliver) => this.#take({ request, socket, head, deliver }));
      } else if (event === 'request' || (event === 'checkContinue' && this.route !== null)) {
        const [request, response] = args as [IncomingMessage, ServerResponse];
        // A request that is passed on expects nothing, and the owner's own must not differ.
        if (event === 'checkContinue') response.writeContinue();
        if (!this.#keepsConnections) response.setHeader('connection', 'close');
        traced.intercept('request', args, (deliver) => this.#take({ request, response, deliver }));
      } else return traced.emit(event, args);
      return true;
    };
  }

  #take(arrival: Arrival): void {
    const { socket } = arrival.request;
    if (!this.#last.has(socket)) this.#forgetAtClose(socket);
    this.#last.set(socket, arrival);
    if (this.route === null) arrival.deliver();
    else this.route(arrival);
  }

  #forgetAtClose(socket: Duplex): void {
    socket.once('close', () => this.#last.delete(socket));
  }

  #unanswered(): number {
    return [...this.#last.values()].filter((last) => 'response' in last && !last.response.writableFinished)
      .length;
  }

  /** The system resets the connections that are queued when a server closes, so this waits for a turn without a new one. */
  async #acceptQueued(): Promise<void> {
    let quietTurns = 0;
    const accepted = (): void => void (quietTurns = 0);
    this.#server.on('connection', accepted);
    for (let turns = 0; quietTurns < 2 && turns < MAX_ACCEPT_TURNS; turns++, quietTurns++)
      await new Promise<void>((resolve) => this.#clock.defer(resolve));
    this.#server.off('connection', accepted);
  }
}
