import { connect, type Socket } from 'node:net';
import type { Clock } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { LedCopy } from './led-copy.ts';

/** How long a client gets to read the last answers, ms. */
const LINGER_MS = 5_000;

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
  readonly #onClosed: () => void;
  /** Resolves when the connection has closed. */
  readonly #ended = Promise.withResolvers<void>();
  #phase: 'open' | 'draining' | 'closed' = 'open';

  constructor(
    client: Socket,
    engine: { readonly host: string; readonly port: number },
    led: LedCopy,
    host: GateHost,
    onClosed: () => void,
  ) {
    this.#client = client;
    this.#engine = connect({ ...engine, noDelay: true }).on('error', () => {});
    this.#led = led;
    this.#host = host;
    this.#onClosed = onClosed;
    this.#engine.on('drain', () => client.resume());
    client.on('data', (bytes: Buffer) => this.#passRequest(bytes));
    client.on('end', () => this.#engine.end());
    client.on('close', () => this.close());
    unawaited(this.#passAnswers());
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
    if (this.#phase !== 'open') return;
    const stored = this.#host.beforeWrite();
    if (stored !== null) {
      this.#client.pause().unshift(bytes);
      stored.then(
        () => this.#client.resume(),
        () => this.close(),
      );
    } else if (!this.#engine.write(bytes)) this.#client.pause();
  }

  async #passAnswers(): Promise<void> {
    const client = this.#client;
    try {
      for await (const bytes of this.#engine) {
        if (this.#phase === 'closed') return;
        this.#host.countLoad(this.#led);
        // The call begins after the bytes have arrived, so it covers all that the engine had when it sent them.
        await this.#led.run(() => {});
        if (!client.writable) return;
        if (!client.write(bytes as Buffer)) await new Promise((resolve) => client.once('drain', resolve));
      }
    } catch {
      // The client learns from the close that the outcome is unknown.
    } finally {
      this.close();
    }
  }
}
