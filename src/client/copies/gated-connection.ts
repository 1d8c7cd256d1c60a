import { connect, type Socket } from 'node:net';
import type { Clock } from '../../platform/clock.ts';
import type { LedCopy } from './led-copy.ts';

/** How long a client gets to read the last answers, ms. */
const LINGER_MS = 5_000;
/** A connection stops reading from the engine while it holds this much of its answers. */
export const MAX_HELD_BYTES = 16 * 2 ** 20;
/** The same for all connections of a gate together. */
export const MAX_HELD_BYTES_OF_GATE = 256 * 2 ** 20;
/** What a piece counts beside its own bytes, since its wait takes memory too. */
export const PIECE_BYTES = 4_096;

export interface GateHost {
  readonly clock: Clock;
  /** Returns what must be awaited before the engine takes a write, or `null`. */
  readonly beforeWrite: () => Promise<void> | null;
  readonly countLoad: (led: LedCopy) => void;
}

/** One client's connection to an engine. It belongs to one leadership, and ends with it. */
export class GatedConnection {
  readonly #client: Socket;
  readonly #engine: Socket;
  readonly #led: LedCopy;
  readonly #host: GateHost;
  readonly #ofGate: { heldBytes: number };
  readonly #onClosed: () => void;
  /** Resolves when the connection has closed. */
  readonly #ended = Promise.withResolvers<void>();
  #phase: 'open' | 'draining' | 'closed' = 'open';
  #heldBytes = 0;
  /** Resolves when the latest piece has been written or dropped. Each piece waits for it, which keeps their order. */
  #passed = Promise.resolve();

  /** @param ofGate - the count that all connections of the gate share */
  constructor(
    client: Socket,
    engine: { readonly host: string; readonly port: number },
    led: LedCopy,
    host: GateHost,
    ofGate: { heldBytes: number },
    onClosed: () => void,
  ) {
    this.#client = client;
    this.#engine = connect({ ...engine, noDelay: true }).on('error', () => {});
    this.#led = led;
    this.#host = host;
    this.#ofGate = ofGate;
    this.#onClosed = onClosed;
    this.#engine.on('drain', () => client.resume());
    this.#engine.on('data', (bytes: Buffer) => this.#hold(bytes));
    this.#engine.on('close', () => this.#closeIfDone());
    client.on('data', (bytes: Buffer) => this.#passRequest(bytes));
    client.on('end', () => this.#engine.end());
    client.on('close', () => this.close());
  }

  /**
   * Tells the engine that no further request comes. It answers those that it has run, and then closes its end. That is the only
   * sign of completion that needs no knowledge of the protocol.
   */
  drain(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'draining';
    this.#engine.end();
    this.#led.run(() => this.#ended.promise).catch(() => this.close());
  }

  close(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closed';
    this.#engine.destroy();
    this.#ended.resolve();
    this.#onClosed();
    const client = this.#client;
    if (client.destroyed) return;
    // Further requests are read and dropped. Unread bytes would make the kernel reset the connection, and lose the last answers.
    client.resume().end();
    const timer = this.#host.clock.setTimeout(() => client.destroy(), LINGER_MS);
    client.once('close', () => this.#host.clock.clearTimeout(timer));
  }

  #passRequest(bytes: Buffer): void {
    if (this.#phase !== 'open' || !this.#engine.writable) return;
    // A client sends a request again if it gets no answer, so a write that cannot be acknowledged would run twice.
    if (!this.#led.canAcknowledge) return this.close();
    const stored = this.#host.beforeWrite();
    if (stored !== null) {
      this.#client.pause().unshift(bytes);
      stored.then(
        () => this.#client.resume(),
        () => this.close(),
      );
    } else if (!this.#engine.write(bytes)) this.#client.pause();
  }

  /** Holds a piece of an answer until the copies confirm it and the client takes it. Further pieces may arrive meanwhile. */
  #hold(bytes: Buffer): void {
    if (this.#phase === 'closed') return;
    const size = bytes.length + PIECE_BYTES;
    this.#host.countLoad(this.#led);
    this.#count(size);
    const release = (): void => this.#count(-size);
    // The call begins after the bytes have arrived, so it covers all that the engine had when it sent them.
    const confirmation = this.#led
      .run(() => {})
      .then(
        () => true,
        () => false,
      );
    this.#passed = this.#passed.then(async () => {
      // The client learns from the close that the outcome is unknown.
      if (!(await confirmation)) this.close();
      if (this.#client.writable) this.#client.write(bytes, release);
      else release();
    });
  }

  #count(bytes: number): void {
    this.#heldBytes += bytes;
    this.#ofGate.heldBytes += bytes;
    const hasRoom = this.#heldBytes < MAX_HELD_BYTES && this.#ofGate.heldBytes < MAX_HELD_BYTES_OF_GATE;
    // Reading ahead does not help a client that is behind, and would take the room of others.
    const readsAhead = hasRoom && !this.#client.writableNeedDrain;
    // A connection that holds nothing always reads, so that a full gate stops nobody.
    if (readsAhead || this.#heldBytes === 0) this.#engine.resume();
    else this.#engine.pause();
    this.#closeIfDone();
  }

  #closeIfDone(): void {
    if (this.#engine.closed && this.#heldBytes === 0) this.close();
  }
}
