// The connections to the program. A new one first asks the hook `health` which process it has reached, so no request goes to
// a process that has not opened its shard. A call takes whichever connection is free first. A server with one thread
// therefore works too, although it answers no second connection while the first is open.
import type { Agent, ClientRequest } from 'node:http';
import type { Clock } from '../platform/clock.ts';
import { unawaited } from '../platform/unawaited.ts';
import { sleep } from '../platform/waits.ts';
import { Connection } from './connection.ts';
import type { Reuse } from './reuse.ts';

/** Servers close an idle connection after two seconds or more. A request that met that close would fail. */
const IDLE_MS = 1_500;
/**
 * How many new connections are checked at once. Small servers drop what does not fit their short queue, so more than one goes
 * only to those that need many.
 */
const MOST_GROWING: Record<Reuse, number> = {
  always: 1,
  'without a body': 1,
  'after one read': 8,
  never: 128,
};
/** The pause after a check whose connection the server has closed, ms. */
const RECHECK_MS = 10;

/** A request that waits for a connection. */
export interface Call {
  /** Sends the request, or returns `null` if it is no longer wanted. */
  readonly send: (agent: Agent) => ClientRequest | null;
  /** Called in place of `send` if there is no connection. */
  readonly refuse: (error: Error) => void;
}

interface Options {
  readonly port: number;
  readonly clock: Clock;
  /** Asks over a new connection, and returns the status of the answer. It rejects unless the right process answers. */
  readonly verify: (agent: Agent) => Promise<number>;
  readonly onLife: () => void;
  readonly reuse: Reuse;
  /** Whether the process that answers is the sidecar's own child. Its end ends the sidecar, so no other process takes its place. */
  readonly isChild: boolean;
}

export class Connections {
  readonly #options: Options;
  /** The connection that was freed last is last. */
  readonly #free: Connection[] = [];
  readonly #waiting = new Set<Call>();
  /** How many new connections are being checked. */
  #growing = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Sends the call, now or later, and returns whether it waits. */
  add(call: Call): boolean {
    const { port, onLife, reuse, isChild } = this.#options;
    this.#waiting.add(call);
    // A check before each request would cost the program more than most requests do.
    const connection = reuse === 'never' && isChild ? new Connection(port, onLife) : this.#takeFree();
    if (connection === undefined) unawaited(this.#grow());
    else this.#use(connection);
    return connection === undefined;
  }

  /** Takes a call back, and returns whether it was still waiting. */
  withdraw(call: Call): boolean {
    return this.#waiting.delete(call);
  }

  /** Verifies the process once more, over a free connection or a new one. */
  async verify(): Promise<void> {
    const connection = this.#takeFree();
    if (connection === undefined) return this.#grow();
    await this.#options.verify(connection).catch(() => {});
    this.#release(connection);
  }

  #takeFree(): Connection | undefined {
    const staleAtMs = this.#options.clock.now() - IDLE_MS;
    while ((this.#free[0]?.freedAtMs ?? Infinity) < staleAtMs) this.#free.shift()!.destroy();
    let connection = this.#free.pop();
    while (connection?.isFree === false) connection = this.#free.pop();
    return connection;
  }

  async #grow(): Promise<void> {
    const { port, clock, onLife, reuse } = this.#options;
    if (this.#growing >= Math.min(Math.max(1, this.#waiting.size), MOST_GROWING[reuse])) return;
    this.#growing++;
    do {
      const connection = new Connection(port, onLife);
      try {
        const status = await this.#options.verify(connection);
        if (connection.isFree) this.#use(connection);
        // A server that closes each connection, or as Tomcat does after an error, gets the request over the next one.
        else if (reuse === 'without a body' || status >= 500) this.#use(new Connection(port, onLife));
        // Any other closes one when its process is leaving, so the next may reach a successor.
        else await sleep(clock, RECHECK_MS);
      } catch (error) {
        connection.destroy();
        const [first] = this.#waiting;
        if (first !== undefined && this.#waiting.delete(first)) first.refuse(error as Error);
      }
    } while (this.#waiting.size >= this.#growing);
    this.#growing--;
  }

  #use(connection: Connection): void {
    const { reuse } = this.#options;
    for (const call of this.#waiting) {
      this.#waiting.delete(call);
      const isOneRead = reuse === 'after one read' ? connection.watchSending() : null;
      const request = call.send(connection);
      if (request === null) continue;
      let isSpent = reuse === 'never';
      // After an error, some servers close the connection without a word, and the next call would meet that close.
      request.on('response', ({ statusCode = 0 }) => (isSpent ||= statusCode >= 500));
      const afterwards = (): void =>
        isSpent || isOneRead?.() === false ? connection.destroy() : this.#release(connection);
      // The agent takes its socket back just after this event.
      return void request.on('close', () => queueMicrotask(afterwards));
    }
    connection.freedAtMs = this.#options.clock.now();
    if (connection.isFree) this.#free.push(connection);
  }

  #release(connection: Connection): void {
    if (connection.isFree) this.#use(connection);
  }
}
