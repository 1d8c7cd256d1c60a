import { EvenkeelError } from '../errors.ts';
import type { Connection, ConnectOptions, Listener, ListenOptions, Net } from '../platform/net/net.ts';

/** The network of one worker, which a test can cut and mend. */
export class CuttableNet implements Net {
  readonly #net: Net;
  /**
   * All connections that were ever opened. Closed ones stay in the list, since dropping them again does
   * nothing.
   */
  readonly #connections: Connection[] = [];
  #isCut = false;

  constructor(net: Net) {
    this.#net = net;
  }

  get isCut(): boolean {
    return this.#isCut;
  }

  /** Drops every connection, and refuses new ones. */
  cut(): void {
    this.#isCut = true;
    for (const connection of this.#connections.splice(0)) connection.terminate();
  }

  mend(): void {
    this.#isCut = false;
  }

  async connect(address: string, options: ConnectOptions): Promise<Connection> {
    const connection = this.#isCut ? null : await this.#net.connect(address, options);
    if (connection === null || this.#isCut) {
      connection?.terminate();
      throw new EvenkeelError(
        'unreachable',
        `cannot connect to ${address}: the test has cut this worker off`,
      );
    }
    this.#connections.push(connection);
    return connection;
  }

  listen(address: string, options: ListenOptions): Promise<Listener> {
    return this.#net.listen(address, options);
  }
}
