import { EvenkeelError } from '../../../src/errors.ts';
import type {
  Connection,
  ConnectOptions,
  Listener,
  ListenOptions,
  Net,
} from '../../../src/platform/net/net.ts';
import type { VirtualClock } from './virtual-clock.ts';
import { decode, encode } from '../clients/frames.ts';

export type Message = Record<string, unknown>;

/** A place where operations wait while the test blocks it, and fail while it has a failure. */
export class Latch {
  failure: Error | null = null;
  #waiting: (() => void)[] | null = null;

  block(): void {
    this.#waiting ??= [];
  }

  release(): void {
    for (const go of this.#waiting ?? []) go();
    this.#waiting = null;
  }

  async pass(): Promise<void> {
    if (this.#waiting !== null) await new Promise<void>((go) => this.#waiting?.push(go));
    if (this.failure !== null) throw this.failure;
  }
}

/** Shows what has become of a promise so far: `waiting`, its value, or its error. */
export function outcomeOf(promise: Promise<unknown>): { now: unknown } {
  const outcome: { now: unknown } = { now: 'waiting' };
  promise.then(
    (value) => (outcome.now = value),
    (error: unknown) => (outcome.now = error),
  );
  return outcome;
}

/** One end of a connection. The test is the other end. */
export class ScriptedConnection implements Connection {
  readonly subprotocol: string;
  readonly remoteAddress: string;
  readonly sent: Message[] = [];
  bufferedBytes = 0;
  /** The close code; 1006 if it was dropped, `null` while it is open. */
  closedWith: number | null = null;
  onMessage: Connection['onMessage'] = () => {};
  onClose: Connection['onClose'] = () => {};
  onSent: (message: Message) => void = () => {};

  constructor(subprotocol = '', remoteAddress = 'far:1') {
    this.subprotocol = subprotocol;
    this.remoteAddress = remoteAddress;
  }

  send(frame: string | Uint8Array): void {
    if (this.closedWith !== null) return;
    // Between brokers, a frame holds a list of messages.
    for (const message of [decode(frame)].flat()) {
      this.sent.push(message);
      this.onSent(message);
    }
  }

  close(code: number): void {
    if (this.closedWith !== null) return;
    this.closedWith = code;
    queueMicrotask(() => this.onClose(code, ''));
  }

  terminate(): void {
    this.close(1006);
  }

  /** Delivers a message of the other end. */
  say(message: object): void {
    this.onMessage(encode(message, this.subprotocol.endsWith('msgpack')));
  }

  /** Returns the messages that were sent since the last call. */
  take(): Message[] {
    return this.sent.splice(0);
  }
}

/** A network in which the test plays every other party. */
export class ScriptedNet implements Net {
  readonly dials: { readonly address: string; readonly atMs: number; readonly options: ConnectOptions }[] =
    [];
  readonly connections: ScriptedConnection[] = [];
  /** Addresses that refuse connections. */
  readonly down = new Set<string>();
  readonly dialing = new Latch();
  readonly listening = new Latch();
  /** `null` while nothing listens. */
  routes: ListenOptions['routes'] | null = null;
  onSent: (message: Message, connection: ScriptedConnection) => void = () => {};
  readonly #clock: VirtualClock;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  /** The connection that was dialed last. */
  get last(): ScriptedConnection {
    const connection = this.connections.at(-1);
    if (connection === undefined) throw new Error('nobody has connected');
    return connection;
  }

  /** The addresses of the dialed connections that are still open. */
  get open(): string[] {
    return this.connections.filter((one) => one.closedWith === null).map((one) => one.remoteAddress);
  }

  async connect(address: string, options: ConnectOptions): Promise<Connection> {
    this.dials.push({ address, atMs: this.#clock.now(), options });
    await this.dialing.pass();
    if (this.down.has(address)) throw new EvenkeelError('unreachable', `${address} is down`);
    const connection = new ScriptedConnection(options.subprotocol, address);
    connection.onSent = (message) => this.onSent(message, connection);
    this.connections.push(connection);
    return connection;
  }

  async listen(address: string, { routes }: ListenOptions): Promise<Listener> {
    await this.listening.pass();
    this.routes = routes;
    return { address: address.replace(/:0$/, ':77'), close: async () => void (this.routes = null) };
  }

  /** Connects to the listener. */
  accept(path: string): ScriptedConnection {
    const route = this.routes?.[path];
    if (route === undefined) throw new Error(`nothing listens at ${path}`);
    const connection = new ScriptedConnection(route.subprotocols[0]);
    route.onConnection(connection);
    return connection;
  }
}

/** The times between consecutive events, ms. */
export function gapsOf(events: readonly { readonly atMs: number }[]): number[] {
  return events.slice(1).map(({ atMs }, i) => atMs - (events[i]?.atMs ?? 0));
}
