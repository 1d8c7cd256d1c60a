import { createServer, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { joinCluster, stateByKey, type JoinedWorker, type KeyedState } from '../../src/client/index.ts';
import type { EvenkeelError } from '../../src/errors.ts';
import type { Machines } from '../mistakes/machines.ts';
import type { HttpNetwork } from './http.ts';
import type { StoreScene } from './scene.ts';
import type { Store } from './store.ts';

export const RESOURCE = 'carts';
export const SHARDS = 16;
const SWITCHING = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n';
/** The frames with which the service ends a WebSocket: 1000 once the change is made, and 1011 otherwise. */
export const CLOSE_FRAMES = { done: Buffer.of(0x88, 2, 0x03, 0xe8), failed: Buffer.of(0x88, 2, 0x03, 0xf3) };

interface Cart {
  readonly epoch: number;
  readonly changes: Set<number>;
}

/** One process of the service. */
export interface Pod {
  readonly id: string;
  readonly release: string;
  readonly worker: JoinedWorker<string, KeyedState<Cart>>;
  /** What the worker has reported. */
  readonly errors: readonly EvenkeelError[];
  /** Makes a change through `run`. */
  change(key: string, change: number): Promise<void>;
}

export interface Site {
  readonly scene: StoreScene;
  readonly machines: Machines;
  readonly http: HttpNetwork;
  readonly store: Store;
  readonly endpoints: readonly string[];
  /** Whether the trouble hits a worker's queries of a key now. */
  isHit(pod: Pick<Pod, 'id' | 'release'>, key: string): boolean;
}

/**
 * Starts a worker that takes changes over HTTP, WebSockets and `run`. The path of a request is `/KEY/CHANGE`.
 *
 * @param statedRelease - what the worker tells the cluster
 */
export async function startPod(site: Site, id: string, release: string, statedRelease: string): Promise<Pod> {
  const { scene, machines, http, store, endpoints } = site;
  const { clock, random, net } = machines.begin(id);
  const pool = store.connect(clock, (key) => site.isHit({ id, release }, key));
  const errors: EvenkeelError[] = [];
  const onError = (error: EvenkeelError): void => void errors.push(error);
  const worker = await joinCluster({
    ...{ id, release: statedRelease, address: `http://${id}`, endpoints, clock, random, net, onError },
    timeoutMs: 30_000,
    resources: { [RESOURCE]: { shards: SHARDS } },
    ...stateByKey<Cart>({
      ...{ clock, onError, idleMs: scene.idleMs },
      load: async (key, { epoch, signal }) => ({ epoch, changes: await pool.load(key, epoch, signal) }),
      unload: scene.savesInUnload
        ? (key, { changes }, { epoch, signal }) => pool.save(key, epoch, changes, signal)
        : undefined,
    }),
  });
  const apply = (state: KeyedState<Cart>, key: string, change: number): Promise<void> =>
    state.use(key, async ({ epoch, changes }) => {
      if (!scene.savesInUnload) await pool.save(key, epoch, [change], clockSignal());
      changes.add(change);
    });
  /**
   * Returns a signal that limits a query to 2 s. A real service needs such a limit too, or a query that hangs
   * would keep its connection for ever.
   */
  const clockSignal = (): AbortSignal => {
    const limit = new AbortController();
    clock.setTimeout(() => limit.abort(), 2_000);
    return limit.signal;
  };
  const applyRequest = (request: IncomingMessage): Promise<void> => {
    const { key, state } = worker.shardFor(request);
    return apply(state, key, Number(request.url?.split('/')[2]));
  };
  const server = createServer((request, response) => {
    applyRequest(request).then(
      () => response.end(),
      () => response.writeHead(500).end(),
    );
  });
  server.on('upgrade', (request: IncomingMessage, socket: Duplex) => {
    const closeWith = (frame: Buffer): void => void (socket.writable && socket.end(frame));
    socket.resume().write(SWITCHING);
    const key = request.url?.split('/')[1] ?? '';
    change(key, Number(request.url?.split('/')[2])).then(
      () => closeWith(CLOSE_FRAMES.done),
      () => closeWith(CLOSE_FRAMES.failed),
    );
  });
  const change = (key: string, number: number): Promise<void> =>
    worker.run(RESOURCE, key, ({ state }) => apply(state, key, number));
  worker.serve(server, { resource: RESOURCE, key: ({ url }) => url.split('/')[1], agent: http.agent });
  http.servers.set(id, server);
  return { id, release, worker, errors, change };
}
