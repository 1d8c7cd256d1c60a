import type { JWTVerifyGetKey } from 'jose';
import type { Clock } from '../platform/clock.ts';
import { EvenkeelError } from '../errors.ts';
import type { Disk } from '../platform/disk/disk.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { decodeText } from '../platform/encoding/decode-text.ts';
import { Backoff } from '../platform/backoff.ts';

/** A file of keys is read again after this time, so that keys change without a restart. */
export const KEY_FILE_MAX_AGE_MS = 10_000;
export const KEY_URL_MAX_AGE_MS = 10 * 60_000;
/** A JWT with an unknown key makes the node fetch the keys again, once they are this old. */
const UNKNOWN_KEY_AGE_MS = 30_000;
const FETCH_TIMEOUT_MS = 5_000;
const BACKOFF = { firstMs: 1_000, maxMs: 30_000 };

export interface Surroundings {
  readonly clock: Clock;
  readonly disk: Pick<Disk, 'readFile'>;
  readonly logger: Logger;
}

/** Throws if the text is not a JSON Web Key Set. */
type ParseKeys = (text: string) => JWTVerifyGetKey;

/**
 * The keys of a JWT issuer, from a file or a URL. While they cannot be read, the last good keys stay in use.
 */
export class IssuerKeys {
  readonly #source: string;
  readonly #isUrl: boolean;
  readonly #parse: ParseKeys;
  readonly #around: Surroundings;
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
  }

  /**
   * Reads a key file at once, but a URL only at the first login, since a node must be able to start while the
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
    return keys;
  }

  /**
   * Returns the key that a JWT names. Rejects with `unavailable` if the key is unknown and the issuer cannot
   * be reached.
   */
  async find(...jwt: Parameters<JWTVerifyGetKey>): Promise<Awaited<ReturnType<JWTVerifyGetKey>>> {
    const refreshed = this.#refresh(this.#isUrl ? KEY_URL_MAX_AGE_MS : KEY_FILE_MAX_AGE_MS);
    // A login waits for the refresh only if no outage is known, so that an issuer that is down does not delay
    // logins.
    if (this.#keys === null || this.#outage === null) await refreshed;
    if (this.#keys === null) throw unavailable();
    try {
      return await this.#keys(...jwt);
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'ERR_JWKS_NO_MATCHING_KEY') throw error;
    }
    await this.#refresh(UNKNOWN_KEY_AGE_MS);
    if (this.#outage !== null) throw unavailable();
    return this.#keys(...jwt);
  }

  /**
   * Reads the keys again if they are older than `maxAgeMs`, unless it is too soon after a failure. It never
   * rejects.
   */
  async #refresh(maxAgeMs: number): Promise<void> {
    const nowMs = this.#around.clock.now();
    if (nowMs - this.#readAtMs < maxAgeMs || nowMs < (this.#outage?.retryAtMs ?? -Infinity)) return;
    this.#reading ??= this.#read()
      .catch((error: unknown) => this.#failed(describeFailure(error)))
      .finally(() => (this.#reading = null));
    await this.#reading;
  }

  async #read(): Promise<void> {
    const { clock, disk, logger } = this.#around;
    const bytes = this.#isUrl ? await download(this.#source) : await disk.readFile(this.#source);
    if (bytes === null) throw new Error('it does not exist');
    this.#keys = this.#parse(decodeText(bytes, 'it'));
    this.#readAtMs = clock.now();
    if (this.#outage !== null) logger.info({}, 'the keys of the JWT issuer can be read again');
    this.#outage = null;
  }

  #failed(reason: string): void {
    const { clock, logger } = this.#around;
    const effect = this.#keys === null ? 'logins by JWT fail' : 'keeping the last ones';
    if (reason !== this.#outage?.reason)
      logger.warn({ source: this.#source, reason }, `the keys of the JWT issuer cannot be read: ${effect}`);
    const backoff = this.#outage?.backoff ?? new Backoff(BACKOFF);
    this.#outage = { reason, backoff, retryAtMs: clock.now() + backoff.next() };
  }
}

/** Downloads the key set. Redirects are not followed, since one could lead to a URL without TLS. */
async function download(url: string): Promise<Uint8Array> {
  const response = await fetch(url, {
    headers: { accept: 'application/json, application/jwk-set+json' },
    redirect: 'manual',
    signal: AbortSignal.timeout(FETCH_TIMEOUT_MS),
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
