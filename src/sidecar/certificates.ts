import { Agent, type Server } from 'node:https';
import type { Clock } from '../platform/clock.ts';
import type { TlsKeys } from '../platform/net/net.ts';
import { readTlsFiles, tlsPathsIn } from '../platform/tls/files.ts';

const RELOAD_MS = 10_000;
/** Shorter than the time for which another worker keeps a connection. */
const IDLE_MS = 30_000;

/** The files of `--tls-dir`: the certificate that callers see, and the CA by which this sidecar knows the others. */
export class Certificates {
  /** The agent for requests to other sidecars. */
  readonly agent = new Agent({ keepAlive: true, timeout: IDLE_MS });
  readonly #directory: string;
  readonly #clock: Clock;
  #keys: TlsKeys;

  /** @throws {EvenkeelError} `invalid_argument` */
  constructor(directory: string, clock: Clock) {
    this.#directory = directory;
    this.#clock = clock;
    this.#keys = readTlsFiles(tlsPathsIn(directory));
  }

  /** Gives a server the certificate, and each later one that replaces it. */
  keep(server: Server): Server {
    const { ca, cert, key } = this.#keys;
    server.setSecureContext({ cert, key });
    this.agent.options.ca = ca;
    this.#clock.setTimeout(() => {
      try {
        this.#keys = readTlsFiles(tlsPathsIn(this.#directory));
      } catch {
        // The files are half replaced, so the last good ones stay in use.
      }
      this.keep(server);
    }, RELOAD_MS);
    return server;
  }
}
