import type {
  ConnectOptions,
  Connection,
  Listener,
  ListenOptions,
  Net,
} from '../../../src/platform/net/net.ts';
import {
  decodePeerFrame,
  encodePeerFrame,
  type PeerFrame,
  type PeerIdentity,
  type Roster,
} from '../../../src/wire/peer/codec.ts';
import { flush } from '../../raft/support/outcome.ts';

export type SingleFrame = Exclude<PeerFrame, { kind: 'messages' }>;

/** A connection between members, whose other end is the test. */
export class HandConnection implements Connection {
  readonly subprotocol = '';
  readonly remoteAddress: string;
  readonly path: string;
  readonly sent: PeerFrame[] = [];
  bufferedBytes = 0;
  inputLimit = Infinity;
  /** The code with which the member closed it, or `terminated`. */
  end: number | 'terminated' | null = null;
  onMessage: Connection['onMessage'] = () => {};
  onClose: Connection['onClose'] = () => {};

  constructor(remoteAddress: string, path: string) {
    this.remoteAddress = remoteAddress;
    this.path = path;
  }

  send(data: string | Uint8Array): void {
    this.sent.push(decodePeerFrame(Buffer.from(data)));
  }

  close(code: number): void {
    this.end ??= code;
  }

  terminate(): void {
    this.end ??= 'terminated';
  }

  limitInput(maxBytes: number): () => void {
    this.inputLimit = maxBytes;
    return () => (this.inputLimit = Infinity);
  }

  receive(frame: SingleFrame | string): void {
    this.onMessage(typeof frame === 'string' ? frame : encodePeerFrame(frame));
  }

  /** The other end goes away. */
  break(): void {
    this.onClose(1006, '');
  }
}

export function welcomeOf(
  identity: PeerIdentity,
  roster: Roster | null = null,
): SingleFrame & { kind: 'welcome' } {
  return { kind: 'welcome', ...identity, protocol: 1, roster };
}

/** A network in which every connection opens at once, and nothing else happens unless the test does it. */
export class HandNet implements Net {
  /** Connections fail with this. */
  failure: Error | null = null;
  readonly attempts: ConnectOptions[] = [];
  listening: ListenOptions | null = null;
  #dialed: HandConnection[] = [];

  async connect(address: string, options: ConnectOptions): Promise<Connection> {
    this.attempts.push(options);
    if (this.failure !== null) throw this.failure;
    const connection = new HandConnection(address, options.path);
    this.#dialed.push(connection);
    return connection;
  }

  async listen(address: string, options: ListenOptions): Promise<Listener> {
    this.listening = options;
    return { address, close: async () => void (this.listening = null) };
  }

  /** Returns the connections dialed since the last call. Each gets this answer to its hello, if there is one. */
  async dialed(answer?: SingleFrame | string): Promise<HandConnection[]> {
    await flush();
    const connections = this.#dialed.splice(0);
    if (answer !== undefined) for (const connection of connections) connection.receive(answer);
    await flush();
    return connections;
  }

  /** Opens a connection to the listener. */
  accept(path: string): HandConnection {
    const connection = new HandConnection('peer', path);
    this.listening?.routes[path]?.onConnection(connection);
    return connection;
  }
}
