/** The most open sockets of one listener, including those that carry HTTP. */
export const MAX_CONNECTIONS = 10_000;
/** How many open sockets one IP address may have, unless the listener is given another limit. */
export const DEFAULT_CONNECTIONS_PER_ADDRESS = 2_500;
/** How many spare sockets may be open beyond these limits: in all, and for one address. */
export const MAX_SPARE = 256;
export const MAX_SPARE_PER_ADDRESS = 32;

interface Closable {
  destroy(): void;
}

/**
 * Counts the sockets of a listener by address. A socket beyond the limits is spare: it stays long enough for a health
 * probe. A new spare socket pushes out the oldest, so that idle ones cannot keep a probe out.
 */
export class SocketShares {
  readonly #perAddress: number;
  readonly #counts = new Map<string, number>();
  /** The address of each socket, oldest first. */
  readonly #counted = new Map<Closable, string>();
  readonly #spare = new Map<Closable, string>();

  constructor(perAddress: number = DEFAULT_CONNECTIONS_PER_ADDRESS) {
    this.#perAddress = perAddress;
  }

  /**
   * Counts a new socket. Returns null if it is within the limits, and otherwise a message about the limit
   * that makes it spare.
   */
  add(socket: Closable, host: string): string | null {
    const count = this.#counts.get(host) ?? 0;
    if (count < this.#perAddress && this.#counted.size < MAX_CONNECTIONS) {
      this.#counts.set(host, count + 1);
      this.#counted.set(socket, host);
      return null;
    }
    this.#freeSpare(host);
    this.#spare.set(socket, host);
    return count < this.#perAddress
      ? `this port has ${MAX_CONNECTIONS} open connections: use another node`
      : `this address has ${count} open connections: close some, or raise --max-connections-per-address`;
  }

  delete(socket: Closable): void {
    this.#spare.delete(socket);
    const host = this.#counted.get(socket);
    if (host === undefined) return;
    this.#counted.delete(socket);
    const left = (this.#counts.get(host) ?? 0) - 1;
    if (left > 0) this.#counts.set(host, left);
    else this.#counts.delete(host);
  }

  #freeSpare(host: string): void {
    const all = [...this.#spare.keys()];
    const own = all.filter((socket) => this.#spare.get(socket) === host);
    const oldest = own.at(-MAX_SPARE_PER_ADDRESS) ?? all.at(-MAX_SPARE);
    if (oldest === undefined) return;
    this.#spare.delete(oldest);
    oldest.destroy();
  }
}
