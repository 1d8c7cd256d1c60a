import { once } from 'node:events';
import { request as plainRequest, type IncomingMessage } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import { JSON_SUBPROTOCOL } from '../../../src/protocol/index.ts';
import type { Keys } from '../certificates.ts';

/** What a caller shows. With `keys` it uses TLS. */
export interface Login {
  readonly token?: string;
  readonly keys?: Keys;
}

/** An answer of any surface. */
export interface Said {
  readonly [field: string]: unknown;
  readonly error?: { code: unknown; message: string; role?: string; data?: { code?: string; role?: string } };
}

/** Returns `ok`, or the code of the error. */
export const verdictOf = ({ error }: Said): string =>
  error === undefined ? 'ok' : String(error.data?.code ?? error.code);

const headersOf = ({ token }: Login): Record<string, string> =>
  token === undefined ? {} : { authorization: `Bearer ${token}` };

/** A WebSocket to `/rpc` or `/broker`, without retries. A broker's token goes into its first request. */
export class Line {
  readonly socket: WebSocket;
  /** Resolves with the close code. */
  readonly closed: Promise<number>;
  readonly #opened: Promise<unknown>;
  readonly #waiting = new Map<unknown, (answer: Said) => void>();
  readonly #token: string | undefined;
  #lastId = 0;

  constructor(
    address: string,
    path: '/rpc' | '/broker',
    login: Login,
    protocols = path === '/rpc' ? [] : [JSON_SUBPROTOCOL],
  ) {
    const url = `${login.keys === undefined ? 'ws' : 'wss'}://${address}${path}`;
    this.#token = login.token;
    this.socket = new WebSocket(url, protocols, {
      ...login.keys,
      headers: path === '/rpc' ? headersOf(login) : {},
    });
    this.closed = new Promise((resolve) => this.socket.once('close', resolve));
    this.#opened = Promise.race([new Promise((resolve) => this.socket.once('open', resolve)), this.closed]);
    this.socket.on('error', () => {});
    this.socket.on('close', () => this.#waiting.forEach((resolve) => resolve(CLOSED)));
    this.socket.on('message', (data: Buffer) => {
      const answer = JSON.parse(data.toString()) as Said;
      this.#waiting.get(answer['id'])?.(answer);
      this.#waiting.delete(answer['id']);
    });
  }

  call(method: string, params: object = {}): Promise<Said> {
    return this.#send({ jsonrpc: '2.0', method, params });
  }

  request(type: string, fields: object = {}): Promise<Said> {
    return this.#send({ type, ...(this.#lastId === 0 && { token: this.#token }), ...fields });
  }

  async #send(message: object): Promise<Said> {
    const id = (this.#lastId += 1);
    await this.#opened;
    if (this.socket.readyState !== WebSocket.OPEN) return CLOSED;
    this.socket.send(JSON.stringify({ id, ...message }));
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }
}

const CLOSED: Said = { error: { code: 'closed', message: 'the connection has closed' } };

/** Sends one request, such as `GET /v1/brokers`. */
export async function http(
  address: string,
  line: string,
  login: Login,
  body?: object,
): Promise<Said & { response: IncomingMessage; text: string }> {
  const [method, path] = line.split(' ');
  const [send, scheme] = login.keys === undefined ? [plainRequest, 'http'] : [tlsRequest, 'https'];
  const headers = { ...headersOf(login), 'content-type': 'application/json' };
  const request = send(`${scheme}://${address}${path}`, { method, headers, ...login.keys }).end(
    JSON.stringify(body),
  );
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const said = await text(response);
  return { ...(said.startsWith('{') && (JSON.parse(said) as Said)), response, text: said };
}

/** The fields of `register`. */
export function registration(id: string, more: object = {}): object {
  return {
    clusterId: 'test',
    broker: { id, addresses: { data: `${id}:1` }, storeId: `store-${id}`, ...more },
  };
}
