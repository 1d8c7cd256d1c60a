import { EvenkeelError } from '../../../errors.ts';
import { isLoopback, parseAddress } from '../../../platform/net/address.ts';
import type { Connection, Listener, ListenOptions, ListenTls, Net } from '../../../platform/net/net.ts';
import { RefusalLog } from '../../../platform/net/refusal-log.ts';
import { messageOf } from '../../../platform/thrown.ts';
import { withMutualTls } from '../../../platform/tls/mutual.ts';
import type { WatchedKeys } from '../../../platform/tls/watched-keys.ts';
import type { CertificateMessage } from '../../../protocol/index.ts';
import type { ReplicatedBrokerOptions } from '../broker-options.ts';
import { ownerProblem } from './certificates.ts';

/**
 * The longest reason that is logged. A reason quotes text from the other end, which could be of any length.
 */
const MAX_REASON_LENGTH = 300;

type PortOptions = Pick<
  ReplicatedBrokerOptions,
  'id' | 'clusterId' | 'net' | 'clock' | 'log' | 'listen' | 'tlsDir' | 'copyTls' | 'insecure'
>;

/**
 * A broker's listener, and its connections to its leaders. Both use mutual TLS if the broker has keys. The
 * port logs why a connection is refused.
 */
export class BrokerPort {
  readonly #options: PortOptions;
  readonly #refusals: RefusalLog;
  /** The latest TLS connection to each leader. */
  readonly #dialed = new Map<string, Connection>();
  /**
   * For each leader, the failure that was logged since the last successful connection, so that it is not
   * logged again.
   */
  readonly #logged = new Map<string, string>();
  #keys: WatchedKeys | null = null;

  constructor(options: PortOptions) {
    if (options.copyTls !== undefined && options.tlsDir === undefined)
      throw new EvenkeelError('invalid_argument', 'copyTls (--copy-tls) needs tlsDir (--tls-dir)');
    checkProtected(options);
    this.#options = options;
    this.#refusals = new RefusalLog('broker', { clock: options.clock, logger: options.log });
  }

  /** What heartbeats say about the certificate in use; `null` without TLS. */
  get certificate(): CertificateMessage | null {
    if (this.#keys === null) return null;
    const { expiresAtMs, problems } = this.#keys;
    return { expiresAtMs, ...(problems.length > 0 && { problem: problems.join(', and ') }) };
  }

  /**
   * Throws the errors about keys that `listen` would throw. It runs first, since opening a large storage
   * could take minutes.
   */
  async checkKeys(): Promise<void> {
    const { tlsDir } = this.#options;
    if (tlsDir !== undefined) (await openKeys(tlsDir, this.#options)).stop();
  }

  /** Loads the keys, and follows their files until the listener is closed. Call it before `netTo`. */
  listen(address: string, routes: ListenOptions['routes']): Promise<Listener> {
    const { net, tlsDir } = this.#options;
    return tlsDir === undefined
      ? net.listen(address, { routes })
      : this.#listenWithTls(address, routes, tlsDir);
  }

  /** Returns the network over which to copy from this leader, or only to check the link to it. */
  netTo(leader: string, use: 'copy' | 'check' = 'copy'): Net {
    const { net: plain, log } = this.#options;
    const net = this.#keys === null ? plain : withMutualTls(plain, this.#tls(this.#keys, leader));
    return {
      listen: (address, options) => net.listen(address, options),
      connect: async (address, options) => {
        try {
          const connection = await net.connect(address, options);
          if (use === 'copy' && connection.handshake?.encrypted === true)
            this.#dialed.set(leader, connection);
          this.#logged.delete(leader);
          return connection;
        } catch (error) {
          // A failed handshake is logged at once. `LinkChecks` logs other failures if they last.
          if (
            error instanceof EvenkeelError &&
            'handshake' in error.data &&
            error.message !== this.#logged.get(leader)
          ) {
            this.#logged.set(leader, error.message);
            log.warn({ address, reason: error.message }, `cannot copy from ${leader}`);
          }
          throw error;
        }
      },
    };
  }

  /**
   * Returns why a client may not copy as this broker, or `null`. A client without a certificate may, since
   * the listener has allowed plain text.
   */
  whyNotFrom({ handshake }: Connection, broker: string): string | null {
    if (!handshake?.certificate) return null;
    const problem = ownerProblem(handshake.certificate, this.#options.clusterId, broker);
    if (problem === null) return null;
    const reason = `the client certificate ${problem}`.slice(0, MAX_REASON_LENGTH);
    this.#refusals.note({ kind: 'certificate', host: handshake.host, reason });
    return reason;
  }

  async #listenWithTls(
    address: string,
    routes: ListenOptions['routes'],
    directory: string,
  ): Promise<Listener> {
    const keys = (this.#keys = await openKeys(directory, this.#options));
    // When a CA is removed, the connections to leaders are dropped. Redialling checks each leader against the
    // remaining CAs.
    keys.onDistrust(() => this.#dialed.forEach((connection) => connection.terminate()));
    const listener = await this.#options.net
      .listen(address, { routes, tls: this.#tls(keys), onRefused: (refused) => this.#refusals.note(refused) })
      .catch((error: unknown) => {
        keys.stop();
        throw error;
      });
    return { address: listener.address, close: () => listener.close().finally(() => keys.stop()) };
  }

  #tls(keys: WatchedKeys, broker?: string): Required<ListenTls> {
    const { clusterId, copyTls } = this.#options;
    return {
      keys,
      allowPlain: copyTls === 'accept',
      check: (certificate) => ownerProblem(certificate, clusterId, broker),
    };
  }
}

/** The port takes no tokens, so only TLS keeps strangers from reading and appending. */
function checkProtected({ listen, tlsDir, copyTls, insecure }: PortOptions): void {
  // An address that cannot be parsed is left to the listener, whose error says what is wrong with it.
  if (insecure === true || isLoopback(listen) || parseAddress(listen) === null) return;
  if (tlsDir !== undefined && copyTls !== 'accept') return;
  const remedy = tlsDir === undefined ? 'give tlsDir (--tls-dir)' : 'require TLS with copyTls (--copy-tls)';
  throw new EvenkeelError(
    'insecure_listen',
    `anybody who reaches ${listen} could read and write the broker's records: ${remedy}, listen on 127.0.0.1, or ` +
      'give insecure (--insecure) if the network is trusted',
  );
}

async function openKeys(directory: string, { id, clusterId, clock, log }: PortOptions): Promise<WatchedKeys> {
  // The module is loaded only here, since most programs that import the SDK need no TLS server.
  const watched = await import('../../../platform/tls/watched-keys.ts');
  try {
    return await watched.WatchedKeys.open({
      directory,
      clock,
      logger: log,
      check: (certificate) => ownerProblem(certificate, clusterId, id),
    });
  } catch (error) {
    const advice = `\`evenkeel security issue broker/${id} --copy-tls\` makes the files`;
    throw new EvenkeelError('invalid_argument', `${messageOf(error)}; ${advice}`);
  }
}
