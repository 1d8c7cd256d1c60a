import type { JWTVerifyGetKey } from 'jose';
import type { Clock } from '../platform/clock.ts';
import { EvenkeelError } from '../errors.ts';
import type { Disk } from '../platform/disk/disk.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { decodeText } from '../platform/encoding/decode-text.ts';
import { Backoff } from '../platform/backoff.ts';
import { ResettableTimer } from '../platform/resettable-timer.ts';
import { fieldOf } from '../platform/thrown.ts';
import { unawaited } from '../platform/unawaited.ts';
import { unauthenticated } from './principal.ts';

/** A file of keys is read again after this time, so that keys change without a restart. */
export const KEY_FILE_MAX_AGE_MS = 10_000;
export const KEY_URL_MAX_AGE_MS = 10 * 60_000;
/** A JWT with an unknown key makes the node fetch the keys again, once they are this old. */
const UNKNOWN_KEY_AGE_MS = 30_000;
const FETCH_TIMEOUT_MS = 5_000;
const BACKOFF = { firstMs: 1_000, maxMs: 30_000 };
/** Where an issuer names the URL of its keys (OpenID Connect Discovery 1.0, section 4). */
export const DISCOVERY_PATH = '/.well-known/openid-configuration';

export interface Surroundings {
  readonly clock: Clock;
  readonly disk: Pick<Disk, 'readFile'>;
  readonly logger: Logger;
  /** Registers a step for the node's stop. */
  readonly onStop: (step: () => void) => void;
}

/** Throws if the text is not a JSON Web Key Set. */
type ParseKeys = (text: string) => JWTVerifyGetKey;

/**
 * The keys of a JWT issuer, from a file or a URL. They are read in the background, ahead of need. While they cannot be
 * read, the last good keys stay in use.
 */
export class IssuerKeys {
  readonly #source: string;
  readonly #isUrl: boolean;
  readonly #parse: ParseKeys;
  readonly #around: Surroundings;
  readonly #maxAgeMs: number;
  readonly #timer: ResettableTimer;
  #download: AbortController | null = null;
  #isStopped = false;
  #keys: JWTVerifyGetKey | null = null;
  #readAtMs = -Infinity;
  #reading: Promise<void> | null = null;
  /** The current failure to read the keys, or `null` if the last attempt succeeded. */
  #outage: { readonly reason: string; readonly backoff: Backoff; readonly retryAtMs: number } | null = null;

  private constructor(source: string, parse: ParseKeys, around: Surroundings) {
    this.#source = source;
    this.#isUrl = /^https?:\/\//i.test(source);
    this.#parse = parse;
    this.#around = around;
    this.#maxAgeMs = this.#isUrl ? KEY_URL_MAX_AGE_MS : KEY_FILE_MAX_AGE_MS;
    this.#timer = new ResettableTimer(around.clock);
  }

  /**
   * Reads a key file at once, but a URL in the background, since a node must be able to start while the
   * issuer is down.
   * @throws EvenkeelError `invalid_argument` if the file cannot be read
   */
  static async open(source: string, parse: ParseKeys, around: Surroundings): Promise<IssuerKeys> {
    const keys = new IssuerKeys(source, parse, around);
    try {
      if (!keys.#isUrl) await keys.#read();
    } catch (error) {
      const message = `--jwt-keys: ${source} is not a readable JSON Web Key Set: ${describeFailure(error)}`;
      throw new EvenkeelError('invalid_argument', message);
    }
    around.onStop(() => keys.#stop());
    keys.#keepFresh();
    return keys;
  }

  /**
   * Returns the key that a JWT names. Rejects with `unavailable` if the key is unknown and the issuer cannot
   * be reached.
   */
  async find(...jwt: Parameters<JWTVerifyGetKey>): Promise<Awaited<ReturnType<JWTVerifyGetKey>>> {
    // Timers are late after a pause of the machine, so a login also starts a read that is due.
    unawaited(this.#refresh(this.#maxAgeMs));
    const known = await this.#lookUp(...jwt);
    if (known !== null) return known;
    await this.#refresh(Math.min(this.#maxAgeMs, UNKNOWN_KEY_AGE_MS));
    const found = await this.#lookUp(...jwt);
    if (found !== null) return found;
    if (this.#outage !== null) throw unavailable();
    throw unauthenticated(
      this.#isUrl
        ? 'the JWT is not valid: the issuer does not list its key'
        : "the key of the JWT is not in the file of --jwt-keys: if the issuer has rotated its keys, give the nodes the keys' URL",
    );
  }

  async #lookUp(...jwt: Parameters<JWTVerifyGetKey>): Promise<Awaited<ReturnType<JWTVerifyGetKey>> | null> {
    try {
      return (await this.#keys?.(...jwt)) ?? null;
    } catch (error) {
      if (fieldOf(error, 'code') === 'ERR_JWKS_NO_MATCHING_KEY') return null;
      throw error;
    }
  }

  /** Starts a read if one is due, and otherwise waits until then. Each read calls this again when it ends. */
  #keepFresh(): void {
    if (this.#isStopped) return;
    const dueAtMs = Math.max(this.#readAtMs + this.#maxAgeMs, this.#outage?.retryAtMs ?? -Infinity);
    const waitMs = dueAtMs - this.#around.clock.now();
    if (waitMs > 0) this.#timer.set(() => this.#keepFresh(), waitMs);
    else unawaited(this.#refresh(0));
  }

  #stop(): void {
    this.#isStopped = true;
    this.#timer.clear();
    this.#download?.abort();
  }

  /**
   * Reads the keys again if they are older than `maxAgeMs`, unless it is too soon after a failure. It never
   * rejects.
   */
  async #refresh(maxAgeMs: number): Promise<void> {
    if (this.#isStopped) return;
    const nowMs = this.#around.clock.now();
    if (nowMs - this.#readAtMs < maxAgeMs || nowMs < (this.#outage?.retryAtMs ?? -Infinity)) return;
    this.#reading ??= this.#read()
      .catch((error: unknown) => this.#failed(describeFailure(error)))
      .finally(() => {
        this.#reading = null;
        this.#keepFresh();
      });
    await this.#reading;
  }

  async #read(): Promise<void> {
    const { clock, disk, logger } = this.#around;
    const bytes = this.#isUrl ? await this.#fetch() : await disk.readFile(this.#source);
    if (bytes === null) throw new Error('it does not exist');
    this.#keys = this.#parse(decodeText(bytes, 'it'));
    this.#readAtMs = clock.now();
    if (this.#outage !== null) logger.info({}, 'the keys of the JWT issuer can be read again');
    this.#outage = null;
  }

  async #fetch(): Promise<Uint8Array> {
    const controller = (this.#download = new AbortController());
    const get = (url: string): Promise<Uint8Array> => {
      this.#timer.set(
        () => controller.abort(new Error(`no answer within ${FETCH_TIMEOUT_MS} ms`)),
        FETCH_TIMEOUT_MS,
      );
      return download(url, controller.signal);
    };
    const bytes = await get(this.#source);
    return this.#source.endsWith(DISCOVERY_PATH) ? get(keysUrlIn(bytes)) : bytes;
  }

  #failed(reason: string): void {
    if (this.#isStopped) return;
    const { clock, logger } = this.#around;
    const effect = this.#keys === null ? 'logins by JWT fail' : 'keeping the last ones';
    if (reason !== this.#outage?.reason)
      logger.warn({ source: this.#source, reason }, `the keys of the JWT issuer cannot be read: ${effect}`);
    const backoff = this.#outage?.backoff ?? new Backoff(BACKOFF);
    this.#outage = { reason, backoff, retryAtMs: clock.now() + backoff.next() };
  }
}

/** Whether a URL has TLS or is on loopback. An attacker who can change the keys in transit could sign any role. */
export function isSafeUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname, password } = new URL(text);
  const isLoopback = ['localhost', '127.0.0.1', '[::1]'].includes(hostname);
  return password === '' && (protocol === 'https:' || (protocol === 'http:' && isLoopback));
}

function keysUrlIn(discovery: Uint8Array): string {
  const url = fieldOf(JSON.parse(decodeText(discovery, 'it')), 'jwks_uri');
  if (typeof url === 'string' && isSafeUrl(url)) return url;
  throw new Error('its jwks_uri is not a URL with https: give --jwt-keys');
}

/** Downloads a document. Redirects are not followed, since one could lead to a URL without TLS. */
async function download(url: string, signal: AbortSignal): Promise<Uint8Array> {
  const response = await fetch(url, {
    headers: { accept: 'application/json, application/jwk-set+json' },
    redirect: 'manual',
    signal,
  });
  if (response.status === 200) return new Uint8Array(await response.arrayBuffer());
  await response.body?.cancel();
  const location = response.headers.get('location');
  const redirect = location === null ? '' : `, a redirect to ${location}: give --jwt-keys the final URL`;
  throw new Error(`HTTP status ${response.status}${redirect}`);
}

/**
 * Returns the underlying reason of an error. `fetch` itself says only "fetch failed", and puts the reason
 * into `cause`.
 */
function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof AggregateError) return error.errors.map(describeFailure).join('; ');
  if (error.cause !== undefined) return describeFailure(error.cause);
  const isUntrusted = /SELF_SIGNED|^UNABLE_TO_(?:GET_ISSUER|VERIFY)/.test(
    String((error as { code?: unknown }).code),
  );
  return isUntrusted
    ? `${error.message}: set NODE_EXTRA_CA_CERTS to a file with the issuer's CA`
    : error.message;
}

function unavailable(): EvenkeelError {
  return new EvenkeelError('unavailable', 'this node cannot read the keys of the JWT issuer; retry later');
}
