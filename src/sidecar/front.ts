// Takes the requests of callers and other sidecars. The worker routes them, and those that stay here go to the program.
import type { Agent, IncomingMessage, OutgoingHttpHeaders, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import {
  proxyRequest,
  proxyUpgrade,
  type ProxyOptions,
  type RequestKey,
  type ServedShard,
  type Worker,
} from '../client/index.ts';
import { printable, quote } from '../platform/text/printable.ts';
import { unawaited } from '../platform/unawaited.ts';
import type { Certificates } from './certificates.ts';
import { HEADERS, mayNameHook, PATH_HEADERS, PROGRAM_HOST } from './contract.ts';
import { awaitsCaller, createFrontServer, toOriginForm } from './front-server.ts';
import type { SidecarOptions } from './options.ts';
import type { Program } from './program.ts';
import { keyReader, type KeyReader } from './request-key.ts';
import { isLastOnConnection } from './reuse.ts';
import type { Opening } from './shard-hooks.ts';

const REFUSALS = {
  hook: [403, 'refused', 'the hooks of the program are not for callers'],
  badKey: [400, 'invalid_argument', 'the key of the request is not valid percent-encoding'],
  notBegun: [503, 'unavailable', 'the request has not been processed; send it again'],
} as const;

type Refusal = keyof typeof REFUSALS;
type Shard = Pick<ServedShard, 'shard' | 'epoch' | 'signal'> & { readonly key: string };

export class Front {
  readonly server: Server;
  readonly #worker: Worker<string, Opening>;
  readonly #program: Program;
  readonly #options: SidecarOptions;
  readonly #keyOf: KeyReader;
  readonly #routing: { readonly timeoutMs: number | undefined; readonly agent: Agent | undefined };

  constructor(
    worker: Worker<string, Opening>,
    program: Program,
    certificates: Certificates | null,
    options: SidecarOptions,
  ) {
    const { resource, ordered, waitMs } = options;
    this.#worker = worker;
    this.#program = program;
    this.#options = options;
    this.#keyOf = keyReader(options.key);
    this.#routing = { timeoutMs: waitMs, agent: certificates?.agent };
    this.server = createFrontServer(certificates);
    this.server.on('request', (request, response) => this.#passRequest(request, response));
    this.server.on('upgrade', (request, socket, head) =>
      unawaited(this.#routeUpgrade(request, socket, head)),
    );
    const key = (request: IncomingMessage): RequestKey => {
      toOriginForm(request);
      // Upgrades are routed by `handleUpgrade`, whose hand-over waits for the program's handshake.
      return isUpgrade(request) ? null : this.#keyOf(request);
    };
    worker.serve(this.server, { resource, key, ordered, ...this.#routing });
  }

  #passRequest(request: IncomingMessage, response: ServerResponse): void {
    const refuse = (kind: Refusal): void => {
      const [status, code, message] = REFUSALS[kind];
      if (response.headersSent) return;
      const headers = { 'content-type': 'application/json', ...(status === 503 && { 'retry-after': '1' }) };
      response.writeHead(status, headers).end(`${JSON.stringify({ code, message })}\n`);
    };
    if (namesHook(request)) return refuse('hook');
    const key = this.#keyOf(request);
    if (key === undefined) return refuse('badKey');
    const shard = key === null ? null : this.#worker.shardFor(request);
    const mustClose = isLastOnConnection(this.#program.reuse, request);
    this.#program.pass({
      caller: response,
      awaitsCaller: () => awaitsCaller(response),
      refuse: () => refuse('notBegun'),
      send: (agent) => {
        if (response.destroyed || shard?.signal.aborted === true) return (refuse('notBegun'), null);
        const passed = proxyRequest(request, response, this.#proxying(agent, shard, mustClose));
        return shard === null ? passed : passed.on('response', (answer) => this.#addLoad(shard.key, answer));
      },
    });
  }

  async #routeUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    const refuse = (status: number): void =>
      void socket.resume().end(`HTTP/1.1 ${status} \r\nconnection: close\r\ncontent-length: 0\r\n\r\n`);
    const pass = (shard: Shard | null): Promise<void> =>
      new Promise((resolve) =>
        this.#program.pass({
          caller: socket,
          refuse: () => resolve(refuse(503)),
          send: (agent) => {
            if (!socket.writable || shard?.signal.aborted === true) return (resolve(), null);
            return proxyUpgrade(request, socket, head, this.#proxying(agent, shard))
              .on('upgrade', () => this.#program.noteTunnel())
              .on('close', resolve);
          },
        }),
      );
    if (namesHook(request)) return refuse(403);
    const key = this.#keyOf(request);
    if (key === undefined) return refuse(400);
    if (key === null) return pass(null);
    const work = (shard: ServedShard<string, Opening>): Promise<void> => pass({ ...shard, key });
    await this.#worker
      .handleUpgrade(this.#options.resource, key, request, socket, head, work, this.#routing)
      .catch(() => socket.destroy());
  }

  #proxying(agent: Agent, shard: Shard | null, mustClose = false): ProxyOptions {
    const headers: OutgoingHttpHeaders = mustClose ? { connection: 'close' } : {};
    if (shard !== null) {
      headers[HEADERS.key] = encodeURIComponent(shard.key);
      headers[HEADERS.shard] = shard.shard;
      headers[HEADERS.epoch] = shard.epoch;
    }
    const { port } = this.#program;
    const abandonedMs = this.#options.limits.requestMs;
    return { host: PROGRAM_HOST, port, agent, headers, abandonedMs, onFailure: this.#noteFailure };
  }

  /** The query is left out, since it may hold a secret. */
  readonly #noteFailure = ({ message }: Error, { method, url = '' }: IncomingMessage): void => {
    const asked = `${method} ${quote(url.split('?', 1)[0]!)}`;
    this.#options.note(printable(`the program has given no complete answer to ${asked}: ${message}`));
  };

  #addLoad(key: string, { headers }: IncomingMessage): void {
    const stated = Number(headers[HEADERS.load] ?? 1);
    this.#worker.addLoad(this.#options.resource, key, Number.isFinite(stated) && stated >= 0 ? stated : 1);
  }
}

/** Node sets this field on the requests of the event `upgrade`. */
function isUpgrade(request: IncomingMessage): boolean {
  return Reflect.get(request, 'upgrade') === true;
}

function namesHook({ url = '', headers }: IncomingMessage): boolean {
  return (
    mayNameHook(url) || PATH_HEADERS.some((name) => name in headers && mayNameHook(String(headers[name])))
  );
}
