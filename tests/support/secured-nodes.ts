import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request as plainRequest, type IncomingMessage } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import { mintToken } from '../../src/access/index.ts';
import { AdminClient, type TokenSource } from '../../src/client/index.ts';
import {
  createLevelDisk,
  createLogger,
  createSystemClock,
  createSystemRandom,
  createWebSocketNet,
  readServeConfig,
  startNode,
  type RunningNode,
} from '../../src/index.ts';
import { JSON_SUBPROTOCOL } from '../../src/protocol/index.ts';
import type { Keys } from './certificates.ts';
import { freePorts } from './cluster.ts';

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

/** Whole nodes in this process, on real sockets, that ask for credentials. */
export class SecuredNodes {
  readonly directory = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
  readonly bootstrap = mintToken(createSystemRandom());
  nodes: RunningNode[] = [];
  log = '';
  /** By how much the nodes' wall clocks are ahead. */
  aheadMs = 0;
  admin!: AdminClient;
  readonly #clients: AdminClient[] = [];

  async start(count: number, flags: Record<string, string> = {}): Promise<this> {
    const adminVerifierFile = join(this.directory, 'admin.verifier');
    writeFileSync(adminVerifierFile, `${this.bootstrap.verifier}\n`);
    const ports = await freePorts(count);
    const members = ports.map((port, n) => `n${n + 1}=127.0.0.1:${port}`).join(',');
    const shared = {
      clusterId: 'test',
      members,
      listen: '127.0.0.1:0',
      initialClusterState: 'new',
      diskReserve: '0',
      adminVerifierFile,
    };
    const starts = ports.map((_, n) => {
      const nodeId = `n${n + 1}`;
      const dataDir = join(this.directory, nodeId);
      return startNode({
        config: readServeConfig({ ...shared, nodeId, dataDir, auditLog: `${dataDir}.audit`, ...flags }, {}),
        clock: { ...createSystemClock(), wallNow: () => Date.now() + this.aheadMs },
        net: createWebSocketNet(),
        disk: createLevelDisk(),
        random: createSystemRandom(),
        logger: createLogger({
          level: 'debug',
          node: nodeId,
          destination: { write: (line) => void (this.log += line) },
        }),
        onFatal: (error) => {
          throw error;
        },
      });
    });
    this.nodes = await Promise.all(starts);
    this.admin = this.client(this.bootstrap.token);
    await this.admin.call('raft.status');
    return this;
  }

  address(node = 0): string {
    return this.nodes[node]!.address;
  }

  client(token: TokenSource | undefined, node = 0): AdminClient {
    const client = new AdminClient({
      net: createWebSocketNet(),
      clock: createSystemClock(),
      endpoints: [this.address(node)],
      token,
      timeoutMs: 30_000,
    });
    this.#clients.push(client);
    return client;
  }

  async token(name: string, role: string, expiresInMs: number | null = null): Promise<{ token: string }> {
    const { token } = await this.admin.call('security.token.create', { name, role, expiresInMs });
    return { token };
  }

  /** Reads the audit file of a node. */
  audit(node = 0): Record<string, unknown>[] {
    const lines = readFileSync(join(this.directory, `n${node + 1}.audit`), 'utf8')
      .split('\n')
      .slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all(this.nodes.map((node) => node.stop()));
    rmSync(this.directory, { recursive: true });
  }
}
