// The connections to the program. A new one first asks the hook `health` which process it has reached, so no request goes to
// a process that has not opened its shard. A call takes whichever connection is free first. A server with one thread
// therefore works too, although it answers no second connection while the first is open.
import { Agent, type ClientRequest } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { Clock } from '../platform/clock.ts';
import { unawaited } from '../platform/unawaited.ts';
import { PROGRAM_HOST } from './contract.ts';

/** Servers close an idle connection after two seconds or more. A request that met that close would fail. */
const IDLE_MS = 1_500;

/** An agent that has one connection in its life. */
export class Connection extends Agent {
  freedAtMs = 0;
  hasServedCaller = false;
  readonly #port: number;
  #socket: Socket | null = null;

  constructor(port: number) {
    super({ keepAlive: true, maxSockets: 1 });
    this.#port = port;
  }

  /** Whether the connection can take a further request. */
  get isFree(): boolean {
    return this.#socket?.writable === true && Object.keys(this.freeSockets).length > 0;
  }

  override createConnection(
    _options: unknown,
    fail?: (error: Error, socket: never) => void,
  ): Socket | undefined {
    if (this.#socket === null)
      return (this.#socket = connect({ host: PROGRAM_HOST, port: this.#port, noDelay: true }));
    fail?.(new Error('the program has closed the connection'), undefined as never);
    return undefined;
  }
}

/** A request that waits for a connection. */
export interface Call {
  /** Sends the request, or returns `null` if it is no longer wanted. */
  readonly send: (agent: Agent) => ClientRequest | null;
  /** Called in place of `send` if there is no connection. */
  readonly refuse: (error: Error) => void;
  /**
   * A hook takes no connection that has served a caller. A server such as uvicorn closes that one whenever a background task of
   * the caller's request fails, and the hook's save would be lost.
   */
  readonly isHook?: true;
}

export class Connections {
  readonly #port: number;
  readonly #clock: Clock;
  readonly #verify: (agent: Agent) => Promise<void>;
  /** The connection that was freed last is last. */
  readonly #free: Connection[] = [];
  readonly #waiting = new Set<Call>();
  #isGrowing = false;

  /** @param verify - asks over a new connection, and rejects unless the right process answers */
  constructor(port: number, clock: Clock, verify: (agent: Agent) => Promise<void>) {
    this.#port = port;
    this.#clock = clock;
    this.#verify = verify;
  }

  add(call: Call): void {
    this.#waiting.add(call);
    const connection = this.#takeFree();
    if (connection === undefined) unawaited(this.#grow());
    else this.#use(connection);
  }

  /** Verifies the process once more, over a free connection or a new one. */
  async verify(): Promise<void> {
    const connection = this.#takeFree();
    if (connection === undefined) return this.#grow();
    await this.#verify(connection).catch(() => {});
    this.#release(connection);
  }

  #takeFree(): Connection | undefined {
    const staleAtMs = this.#clock.now() - IDLE_MS;
    while ((this.#free[0]?.freedAtMs ?? Infinity) < staleAtMs) this.#free.shift()!.destroy();
    let connection = this.#free.pop();
    while (connection?.isFree === false) connection = this.#free.pop();
    return connection;
  }

  /** Makes one connection at a time, since small servers drop what does not fit their short queue. */
  async #grow(): Promise<void> {
    if (this.#isGrowing) return;
    this.#isGrowing = true;
    do {
      const connection = new Connection(this.#port);
      try {
        await this.#verify(connection);
        // A server that closes each connection gets the request over the next one.
        this.#use(connection.isFree ? connection : new Connection(this.#port));
      } catch (error) {
        connection.destroy();
        const [first] = this.#waiting;
        if (first !== undefined && this.#waiting.delete(first)) first.refuse(error as Error);
      }
    } while (this.#waiting.size > 0);
    this.#isGrowing = false;
  }

  #use(connection: Connection): void {
    for (const call of this.#waiting) {
      if (call.isHook && connection.hasServedCaller) {
        // That also lets a server with one thread accept the new connection.
        connection.destroy();
        return unawaited(this.#grow());
      }
      this.#waiting.delete(call);
      const request = call.send(connection);
      if (request === null) continue;
      connection.hasServedCaller = !call.isHook;
      let hasFailed = false;
      request.on('response', ({ statusCode = 0 }) => (hasFailed = statusCode >= 500));
      // After an error, a server such as uvicorn closes the connection without a word, and the next call would meet that close.
      const afterwards = (): void => (hasFailed ? connection.destroy() : this.#release(connection));
      // The agent takes its socket back just after this event.
      return void request.on('close', () => queueMicrotask(afterwards));
    }
    connection.freedAtMs = this.#clock.now();
    if (connection.isFree) this.#free.push(connection);
  }

  #release(connection: Connection): void {
    if (connection.isFree) this.#use(connection);
  }
}
