import { createServer, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import {
  joinCluster,
  stateByKey,
  type KeyCall,
  type KeyedState,
  type Worker,
} from '../../src/client/index.ts';
import type { EvenkeelError } from '../../src/errors.ts';
import { sleep, within } from '../../src/platform/waits.ts';
import type { Machines } from '../mistakes/machines.ts';
import type { HttpNetwork } from './http.ts';
import { Referee } from './referee.ts';
import type { StoreScene } from './scene.ts';
import type { Claim, Fate, Store } from './store.ts';

export const RESOURCE = 'carts';
export const SHARDS = 16;
const SWITCHING = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n';
/** The frames with which the service ends a WebSocket: 1000 once the change is made, and 1011 otherwise. */
export const CLOSE_FRAMES = { done: Buffer.of(0x88, 2, 0x03, 0xe8), failed: Buffer.of(0x88, 2, 0x03, 0xf3) };

const QUERY_MS = { usual: 5, slow: 60, late: 30_000 };
/** A call may be given up once it has been open for this long, ms. A worker that must exit has less patience. */
export const GIVEN_UP_MS = { usual: 45_000, stopping: 10_000 };
/** The service's own limit on a write that a caller waits for, ms. */
const WRITE_MS = 2_000;

interface Cart extends Pick<Claim, 'epoch' | 'sequence'> {
  readonly changes: Set<number>;
}

/** One process of the service. */
export interface Pod {
  readonly id: string;
  readonly release: string;
  readonly worker: Worker<string, KeyedState<Cart>>;
  /** What the worker has reported. */
  readonly errors: readonly EvenkeelError[];
  readonly referee: Referee;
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
  const fateOf = (key: string): Fate => {
    const isHit = (): boolean => site.isHit({ id, release }, key);
    return isHit()
      ? troubledFate(scene, random.nextUint32() / 2 ** 32, isHit)
      : { ms: QUERY_MS.usual, end: 'answers' };
  };
  const [pool, referee] = [store.connect(clock, fateOf), new Referee(clock, GIVEN_UP_MS.usual)];
  const errors: EvenkeelError[] = [];
  const onError = (error: EvenkeelError): void => void errors.push(error);
  const worker = await joinCluster({
    ...{ id, release: statedRelease, address: `http://${id}`, endpoints, clock, random, net, onError },
    timeoutMs: 30_000,
    resources: { [RESOURCE]: { shards: SHARDS } },
    check: scene.hasCheck ? () => pool.check() : undefined,
    ...stateByKey<Cart>({
      ...{ clock, onError, idleMs: scene.idleMs },
      async load(key, call) {
        const { epoch, sequence } = call;
        return {
          epoch,
          sequence,
          changes: await referee.call('load', key, epoch, () => pool.load(key, call)),
        };
      },
      ...(scene.savesLater && {
        save: (key: string, { changes }: Cart, call: KeyCall) =>
          referee.call('save', key, call.epoch, () => pool.save(key, call, changes)),
        unload: (key: string, _cart: Cart, { epoch }: KeyCall) =>
          referee.call('unload', key, epoch, () => sleep(clock, QUERY_MS.usual)),
      }),
    }),
  });
  const apply = (state: KeyedState<Cart>, key: string, change: number): Promise<void> =>
    state.use(key, (cart) =>
      referee.call('use', key, cart.epoch, async () => {
        if (!scene.savesLater) await write(key, cart, change);
        cart.changes.add(change);
      }),
    );
  const write = (key: string, { epoch, sequence }: Cart, change: number): Promise<void> => {
    const limit = new AbortController();
    return within(clock, WRITE_MS, pool.add(key, { epoch, sequence, signal: limit.signal }, change), () => {
      limit.abort();
      return Promise.reject(new Error('the write has not returned'));
    });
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
  return { id, release, worker, errors, referee, change };
}

/** @param luck - a number from 0 to 1 */
function troubledFate({ effect }: StoreScene, luck: number, isHit: () => boolean): Fate {
  // Most queries are only a little late, so that a small pool still makes progress.
  const lateMs = QUERY_MS.usual + QUERY_MS.late * luck ** 8;
  const fates: Record<StoreScene['effect'], Fate> = {
    refuses: { ms: QUERY_MS.usual, end: 'refuses' },
    pauses: { ms: QUERY_MS.usual, end: 'answers', isPaused: isHit },
    hangs: { ms: QUERY_MS.usual, end: 'hangs' },
    slow: { ms: QUERY_MS.slow, end: 'answers' },
    late: { ms: lateMs, end: 'answers' },
    timesOut: { ms: lateMs, end: 'timesOut' },
  };
  return fates[effect];
}
