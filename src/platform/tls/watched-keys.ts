import { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { duplexPair } from 'node:stream';
import { connect, createServer } from 'node:tls';
import type { Clock, Timer } from '../clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { describeCertificate } from '../net/handshake.ts';
import type { Logger } from '../logging/logger.ts';
import type { Certificate, RotatingKeys, TlsKeys } from '../net/net.ts';
import { TrustAnchors } from './anchors.ts';
import { certificatesIn, readTlsFiles, tlsPathsIn } from './files.ts';
import { certificateProblem, contextOf, serverOptions } from './tls.ts';
import { unawaited } from '../unawaited.ts';
import { messageOf } from '../thrown.ts';

/**
 * The time between two polls of the files, in ms. Unlike inotify, polling follows the links that Kubernetes
 * swaps.
 */
const POLL_MS = 1_000;
/** The log and the health check warn during this last part of a certificate's life. */
const WARNING_PART = 0.1;
const WARN_EVERY_MS = 3_600_000;

export interface WatchedKeysOptions {
  /** The directory with `ca.crt`, `tls.crt` and `tls.key`. */
  readonly directory: string;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /**
   * Returns why the certificate does not belong to this process, as a phrase that follows the file's name, or
   * null if it does.
   */
  readonly check: (certificate: Certificate) => string | null;
}

interface Loaded {
  readonly keys: TlsKeys;
  readonly own: X509Certificate;
  /** Whichever expires first among the certificate, its intermediates and its CA. */
  readonly shortest: X509Certificate;
  /** The fingerprints of the CAs. */
  readonly trusted: readonly string[];
}

/**
 * The TLS keys of a node or broker, which are read again when their files change. Unusable files never
 * replace keys that work.
 */
export class WatchedKeys implements RotatingKeys {
  readonly #options: WatchedKeysOptions;
  readonly #onDistrust = new Set<() => void>();
  #loaded: Loaded;
  #version: string;
  /** Why the files are not in use; null if they are. */
  #problem: string | null = null;
  #reloading = Promise.resolve();
  #warnedAtMs = -Infinity;
  #timer: Timer | null = null;

  private constructor(options: WatchedKeysOptions, version: string, loaded: Loaded) {
    this.#options = options;
    this.#version = version;
    this.#loaded = loaded;
    this.#schedulePoll();
  }

  /** @throws EvenkeelError `invalid_argument`, which names the file and what is wrong with it */
  static async open(options: WatchedKeysOptions): Promise<WatchedKeys> {
    return new WatchedKeys(options, await readVersion(options.directory), await load(options));
  }

  get current(): TlsKeys {
    return this.#loaded.keys;
  }

  /** When the certificate in use expires, or one of its issuers if that comes first, in ms since 1970. */
  get expiresAtMs(): number {
    return this.#loaded.shortest.validToDate.getTime();
  }

  /** Whether the files have changed and do not work. The old keys stay in use then. */
  get areFilesUnusable(): boolean {
    return this.#problem !== null;
  }

  /** Why an operator has to act; empty if all is well. */
  get problems(): string[] {
    const unusable = this.#problem === null ? null : `it could not start again, because ${this.#problem}`;
    return [this.#ending, unusable].filter((problem) => problem !== null);
  }

  get #ending(): string | null {
    const lifeMs = this.expiresAtMs - this.#loaded.shortest.validFromDate.getTime();
    const leftMs = this.expiresAtMs - this.#options.clock.wallNow();
    if (leftMs > WARNING_PART * lifeMs) return null;
    const which =
      this.#loaded.shortest === this.#loaded.own ? 'the certificate' : 'an issuer of the certificate';
    return `${which} ${leftMs < 0 ? 'expired at' : 'is valid only until'} ${new Date(this.expiresAtMs).toISOString()}: renew it`;
  }

  onDistrust(callback: () => void): () => void {
    this.#onDistrust.add(callback);
    return () => void this.#onDistrust.delete(callback);
  }

  /** Reads the files now, and logs the outcome. */
  reload(): Promise<void> {
    this.#problem = null;
    return this.#reloadInTurn();
  }

  stop(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #schedulePoll(): void {
    this.#timer = this.#options.clock.setTimeout(() => unawaited(this.#recheck()), POLL_MS);
  }

  async #recheck(): Promise<void> {
    const hasChanged = (await readVersion(this.#options.directory)) !== this.#version;
    // Unusable files are read again even if they have not changed, because a certificate that is not valid
    // yet becomes valid with time.
    if (hasChanged || this.#problem !== null) await this.#reloadInTurn();
    this.#warnOfExpiry();
    if (this.#timer !== null) this.#schedulePoll();
  }

  #reloadInTurn(): Promise<void> {
    this.#reloading = this.#reloading.then(() => this.#reload());
    return this.#reloading;
  }

  async #reload(): Promise<void> {
    const { logger, directory } = this.#options;
    const before = this.#loaded;
    this.#version = await readVersion(directory);
    try {
      this.#loaded = await load(this.#options);
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#problem) logger.warn({ reason }, 'cannot use the TLS files: keeping the old keys');
      this.#problem = reason;
      return;
    }
    this.#problem = null;
    const { own, trusted } = this.#loaded;
    logger.info(
      { serial: own.serialNumber, expires: own.validTo, cas: trusted.length },
      'loaded the TLS files',
    );
    if (before.trusted.every((ca) => trusted.includes(ca))) return;
    logger.info({}, 'a CA is no longer trusted: its certificates lose their connections');
    for (const callback of this.#onDistrust) callback();
  }

  #warnOfExpiry(): void {
    const { clock, logger } = this.#options;
    const ending = this.#ending;
    if (ending === null || clock.now() - this.#warnedAtMs < WARN_EVERY_MS) return;
    this.#warnedAtMs = clock.now();
    logger.warn({}, ending);
  }
}

/** Returns a text that changes whenever one of the three files does. */
async function readVersion(directory: string): Promise<string> {
  const paths = Object.values(tlsPathsIn(directory));
  const found = await Promise.all(paths.map((path) => stat(path).catch(() => null)));
  return found.map((file) => `${file?.ino} ${file?.size} ${file?.ctimeMs}`).join();
}

async function load({ directory, check, logger }: WatchedKeysOptions): Promise<Loaded> {
  const paths = tlsPathsIn(directory);
  const keys = readTlsFiles(paths);
  const own = new X509Certificate(keys.cert ?? '');
  const problem =
    check(describeCertificate(own)) ??
    (await testHandshake(keys).then(
      () => null,
      ({ code, message }: NodeJS.ErrnoException) =>
        certificateProblem(code ?? message) ?? `fails: ${message}`,
    ));
  if (problem !== null) throw new EvenkeelError('invalid_argument', `${paths.cert} ${problem}`);
  const anchors = new TrustAnchors(keys.ca ?? '');
  const chain = [own, ...certificatesIn(keys.cert ?? '').slice(1)];
  if (anchors.hasChain) {
    const text = `${paths.ca} has an intermediate CA and its issuer, so all CAs of that issuer can name members and admins`;
    logger.warn({}, `${text}: remove the issuer to trust only the intermediate`);
  } else if (chain.length > 1 && !anchors.hasIssuerOf(own)) {
    const text = `${paths.ca} has a CA above the intermediate that signed ${paths.cert}, so all CAs below it can name members and admins`;
    logger.warn({}, `${text}: put the intermediate there instead`);
  }
  const cas = certificatesIn(keys.ca ?? '').sort(byExpiry);
  const root = cas.findLast((ca) => chain.at(-1)?.checkIssued(ca));
  const [shortest = own] = [...chain, root ?? own].sort(byExpiry);
  return { keys, own, shortest, trusted: cas.map((ca) => ca.fingerprint256) };
}

function byExpiry(a: X509Certificate, b: X509Certificate): number {
  return a.validToDate.getTime() - b.validToDate.getTime();
}

/**
 * Tests the keys with a TLS handshake in memory that uses them on both ends. OpenSSL then judges chain, dates
 * and usage as a peer will.
 */
async function testHandshake(keys: TlsKeys): Promise<void> {
  const ends = duplexPair();
  try {
    await new Promise<void>((resolve, reject) => {
      const server = createServer(serverOptions(keys), (socket) => {
        socket.on('error', reject);
        if (socket.authorized) resolve();
        else reject(new Error(String(socket.authorizationError)));
      });
      server.on('tlsClientError', reject).emit('connection', ends[0]);
      const client = { socket: ends[1], rejectUnauthorized: true, checkServerIdentity: () => undefined };
      connect({ ...client, secureContext: contextOf(keys) }).on('error', reject);
    });
  } finally {
    for (const end of ends) end.destroy();
  }
}
