import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  GROUP_PATH,
  JSON_SUBPROTOCOL,
  MAX_BROKER_REQUEST_BYTES,
  MAX_RPC_MESSAGE_BYTES,
  MSGPACK_SUBPROTOCOL,
  RPC_SUBPROTOCOL,
} from '../protocol/index.ts';
import type { Connection, Listener, ListenOptions, Net, Route } from '../platform/net/net.ts';
import { adviceFor } from '../platform/net/refusal.ts';
import { CLOSE } from '../platform/net/close-codes.ts';
import { unawaited } from '../platform/unawaited.ts';

/** The handlers of a node that serves. */
export interface Surfaces {
  /** The id of the Raft group. A console for a cluster file has none. */
  readonly group?: string;
  readonly broker: Pick<Route, 'onConnection'>;
  readonly rpc: Pick<Route, 'onConnection'>;
  readonly http: (request: IncomingMessage, response: ServerResponse) => void;
}

/** The handlers of the node, or until they exist the reason why the node does not serve yet. */
interface Serving {
  surfaces: Surfaces | null;
  waitsFor: string;
}

/** May serve a request while the node is starting. Resolves with whether it has. */
type EarlyHandler = (request: IncomingMessage, response: ServerResponse) => Promise<boolean>;

/**
 * How long a client may leave pings unanswered, ms. A synchronous WebSocket library answers them only inside
 * a call, so it gets as long as a slow reader.
 */
const CLIENT_SILENCE_MS = 30_000;

/**
 * The listener for brokers, RPC and HTTP. It opens before everything else. So a port in use is an error at once, and
 * `/livez` works while the node waits for its group. `serve` adds the handlers once they exist.
 */
export class ClientListener {
  readonly #listener: Listener;
  readonly #serving: Serving;

  private constructor(listener: Listener, serving: Serving) {
    this.#listener = listener;
    this.#serving = serving;
  }

  /** Rejects with `address_in_use`. */
  static async open(
    net: Net,
    address: string,
    settings: Omit<ListenOptions, 'routes'> = {},
    early: EarlyHandler = async () => false,
  ): Promise<ClientListener> {
    const serving: Serving = { surfaces: null, waitsFor: 'starting' };
    const admit = (pick: 'broker' | 'rpc') => (connection: Connection) => {
      if (serving.surfaces === null) connection.close(CLOSE.tryLater, 'this node is starting');
      else serving.surfaces[pick].onConnection(connection);
    };
    const listener = await net.listen(address, {
      ...settings,
      probes: ['/livez', '/readyz'],
      routes: {
        '/broker': {
          subprotocols: [JSON_SUBPROTOCOL, MSGPACK_SUBPROTOCOL],
          maxPayloadBytes: MAX_BROKER_REQUEST_BYTES,
          maxSilenceMs: CLIENT_SILENCE_MS,
          onConnection: admit('broker'),
        },
        '/rpc': {
          subprotocols: [],
          optionalSubprotocols: [RPC_SUBPROTOCOL],
          maxPayloadBytes: MAX_RPC_MESSAGE_BYTES,
          maxSilenceMs: CLIENT_SILENCE_MS,
          onConnection: admit('rpc'),
        },
        [GROUP_PATH]: {
          subprotocols: [],
          maxPayloadBytes: 1,
          onConnection(connection) {
            if (serving.surfaces?.group !== undefined) connection.send(serving.surfaces.group);
            connection.close(CLOSE.normal, '');
          },
        },
      },
      http: (request, response) => {
        if (serving.surfaces !== null) serving.surfaces.http(request, response);
        else
          unawaited(
            early(request, response).then(
              (isServed) => isServed || starting(request, response, serving.waitsFor),
            ),
          );
      },
    });
    return new ClientListener(listener, serving);
  }

  /** The bound address, `host:port`. */
  get address(): string {
    return this.#listener.address;
  }

  /** Says on `/readyz` why the node does not serve yet. */
  waitFor(reason: string): void {
    this.#serving.waitsFor = reason;
  }

  serve(surfaces: Surfaces): void {
    this.#serving.surfaces = surfaces;
  }

  close(): Promise<void> {
    return this.#listener.close();
  }
}

function starting(request: IncomingMessage, response: ServerResponse, reason: string): void {
  const [path, query] = (request.url ?? '').split('?', 2);
  const status = path === '/livez' ? 200 : 503;
  const checks = new URLSearchParams(query).has('verbose') ? '[+] eventLoop\n' : '';
  const headers = { 'content-type': 'text/plain; charset=utf-8', connection: 'close', ...adviceFor(status) };
  response.writeHead(status, headers).end(status === 200 ? `${checks}ok\n` : `not ok: ${reason}\n`);
}
