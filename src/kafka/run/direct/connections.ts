// One connection to each broker. The library's own `Cluster` hides why a connection has failed, so this uses its `Broker`.
// Once a login has expired, either the broker closes the connection, or its authorizer denies every request. The request has
// no effect in both cases, so it is sent once more after a new login. Only a second denial shows that an ACL is missing.
import { API, KafkaTSApiError, setLogger, setTracer } from 'kafka-ts';
import { Broker } from 'kafka-ts/dist/broker.js';
import type { Api } from 'kafka-ts/dist/utils/api.js';
import { withTimeout } from 'kafka-ts/dist/utils/timeout.js';
import { addressText } from '../listings.ts';
import type { Access } from './access/access.ts';
import { Logins, type LoginOptions } from './access/logins.ts';
import { errorText, mayBeDenial, NoResponse } from './outcomes.ts';

export type { Api };

/** How long Kafka may work on a request, ms. */
export const TIMEOUT_MS = 30_000;
const LIMITS = { requestTimeout: TIMEOUT_MS + 5_000, connectTimeout: 10_000 };
/** This read tests whether a broker reaches the controller, so a command must have time to try another broker, ms. */
const LIST_MS = 15_000;
const LACKS_API = /does not support API/;
const CLOSED_BY_BROKER = /Socket closed|Not connected|ended by the other party|write after|ECONNRESET|EPIPE/;

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Transport {
  /**
   * Returns the response, also if it has error codes.
   * @throws NoResponse
   */
  send<Request, Response>(to: Address, api: Api<Request, Response>, request: Request): Promise<Response>;
  close(): Promise<void>;
}

/** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` if it cannot use `--command-config` */
export async function socketsWith(options: LoginOptions): Promise<Transport> {
  // With DEBUG=kafka-ts, the library's tracer would hand each request to its logger, also one with a password.
  const ignore = (): void => {};
  setLogger({ debug: ignore, info: ignore, warn: ignore, error: ignore });
  setTracer({ startActiveSpan: (_module, _method, _metadata, call) => call() });
  return new Sockets(await Logins.read(options));
}

interface Session {
  readonly broker: Broker;
  readonly access: Access;
}

interface Connection {
  readonly session: Promise<Session>;
  /** How many requests are using it. After a denial, it stays open until they have their responses. */
  users: number;
}

class Sockets implements Transport {
  readonly #logins: Logins;
  /** The connection that the next request to each address takes. */
  readonly #current = new Map<string, Connection>();
  /** This also has the connections that are being made, and those that were replaced. */
  readonly #open = new Set<Broker>();
  #isClosed = false;

  constructor(logins: Logins) {
    this.#logins = logins;
  }

  async send<Request, Response>(
    to: Address,
    api: Api<Request, Response>,
    request: Request,
    isRepeat = false,
  ): Promise<Response> {
    const name = addressText(to);
    const known = this.#current.get(name);
    const connection = known ?? {
      session: this.#logins.connect(name, (access) => this.#connect(to, access)),
      users: 0,
    };
    const replace = (): void => {
      if (this.#current.get(name) === connection) this.#current.delete(name);
    };
    this.#current.set(name, connection);
    connection.users++;
    let session: Session | undefined;
    try {
      session = await connection.session;
      const response = await responseOf(session.broker, api, request);
      if (isRepeat || !mayBeDenial(api.apiKey, request, response)) return response;
      session.access.sasl?.doubtToken?.();
      replace();
    } catch (error) {
      if (session !== undefined && LACKS_API.test(String(error)))
        throw new NoResponse('api', reasonOf(error));
      replace();
      if (session === undefined) throw error;
      // The other requests on this connection would only wait for their own time limits.
      await this.#disconnect(session.broker);
      if (isRepeat || known === undefined || !CLOSED_BY_BROKER.test(String(error)))
        throw new NoResponse('request', reasonOf(error));
    } finally {
      if (--connection.users === 0 && session !== undefined && this.#current.get(name) !== connection)
        await this.#disconnect(session.broker);
    }
    return this.send(to, api, request, true);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#current.clear();
    await Promise.all([...this.#open].map((broker) => this.#disconnect(broker)));
  }

  /** Each `Broker` connects only once, because it would connect again with the settings that it was made with. */
  async #connect({ host, port }: Address, access: Access): Promise<Session> {
    if (this.#isClosed) throw new NoResponse('connection', 'the command has ended');
    const broker = new Broker({ options: { host, port }, ...LIMITS, ...access });
    this.#open.add(broker);
    try {
      await broker.connect();
    } catch (error) {
      await this.#disconnect(broker);
      if (error instanceof NoResponse) throw error;
      if (error instanceof KafkaTSApiError) throw new NoResponse('login', errorText(error));
      throw new NoResponse('connection', access.explain(reasonOf(error)));
    }
    return { broker, access };
  }

  #disconnect(broker: Broker): Promise<void> {
    this.#open.delete(broker);
    return broker.disconnect();
  }
}

async function responseOf<Request, Response>(
  broker: Broker,
  api: Api<Request, Response>,
  request: Request,
): Promise<Response> {
  const response = broker.sendRequest(api, request);
  const isList = api.apiKey === API.LIST_PARTITION_REASSIGNMENTS.apiKey;
  try {
    return await (isList ? withTimeout(response, LIST_MS, 'listing the reassignments timed out') : response);
  } catch (error) {
    // The library throws at the first error code, even if that only names an offline partition.
    if (error instanceof KafkaTSApiError) return error.response as Response;
    throw error;
  }
}

/** OpenSSL puts its reason between a process id and a file name. */
function reasonOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const [, tls] = /:SSL routines:[^:]*:([^:]+)/.exec(message) ?? [];
  return tls === undefined ? message.trim() : `TLS: ${tls}`;
}
