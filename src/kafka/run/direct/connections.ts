// One connection to each broker. The library's own `Cluster` hides why a connection has failed, so this uses its `Broker`.
import { API, KafkaTSApiError, setLogger, setTracer } from 'kafka-ts';
import { Broker } from 'kafka-ts/dist/broker.js';
import type { Api } from 'kafka-ts/dist/utils/api.js';
import { withTimeout } from 'kafka-ts/dist/utils/timeout.js';
import { addressText } from '../listings.ts';
import type { Access } from './access/access.ts';
import { errorText, NoResponse } from './outcomes.ts';

export type { Api };

/** How long Kafka may work on a request, ms. */
export const TIMEOUT_MS = 30_000;
const LIMITS = { requestTimeout: TIMEOUT_MS + 5_000, connectTimeout: 10_000 };
/** This read tests whether a broker reaches the controller, so a command must have time to try another broker, ms. */
const LIST_MS = 15_000;
const LACKS_API = /does not support API/;
const CLOSED_BY_BROKER = /Socket closed|ECONNRESET|EPIPE/;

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

export function socketsWith(access: Access): Transport {
  // With DEBUG=kafka-ts, the library's tracer would hand each request to its logger, also one with a password.
  const ignore = (): void => {};
  setLogger({ debug: ignore, info: ignore, warn: ignore, error: ignore });
  setTracer({ startActiveSpan: (_module, _method, _metadata, call) => call() });
  return new Sockets(access);
}

class Sockets implements Transport {
  readonly #access: Access;
  readonly #open = new Map<string, Broker>();
  #isClosed = false;

  constructor(access: Access) {
    this.#access = access;
  }

  async send<Request, Response>(
    to: Address,
    api: Api<Request, Response>,
    request: Request,
  ): Promise<Response> {
    if (this.#isClosed) throw new NoResponse('connection', 'the command has ended');
    const name = addressText(to);
    const known = this.#open.get(name);
    const broker =
      known ?? new Broker({ options: { host: to.host, port: to.port }, ...LIMITS, ...this.#access });
    this.#open.set(name, broker);
    let isReady = false;
    try {
      await broker.connect();
      isReady = true;
      const response = broker.sendRequest(api, request);
      const isList = api.apiKey === API.LIST_PARTITION_REASSIGNMENTS.apiKey;
      return await (isList
        ? withTimeout(response, LIST_MS, 'listing the reassignments timed out')
        : response);
    } catch (error) {
      // The library throws at the first error code, even if that only names an offline partition.
      if (isReady && error instanceof KafkaTSApiError) return error.response as Response;
      if (isReady && LACKS_API.test(String(error))) throw new NoResponse('api', reasonOf(error));
      if (this.#open.get(name) === broker) this.#open.delete(name);
      await broker.disconnect();
      // A broker closes a connection whose SASL login has expired, and does not handle the request.
      if (known !== undefined && isReady && CLOSED_BY_BROKER.test(String(error)))
        return this.send(to, api, request);
      if (error instanceof NoResponse) throw error;
      if (error instanceof KafkaTSApiError) throw new NoResponse('login', errorText(error));
      if (isReady) throw new NoResponse('request', reasonOf(error));
      throw new NoResponse('connection', this.#access.explain(reasonOf(error)));
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#open.values()].map((broker) => broker.disconnect()));
    this.#open.clear();
  }
}

/** OpenSSL puts its reason between a process id and a file name. */
function reasonOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const [, tls] = /:SSL routines:[^:]*:([^:]+)/.exec(message) ?? [];
  return tls === undefined ? message.trim() : `TLS: ${tls}`;
}
