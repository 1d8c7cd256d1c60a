import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Timer } from '../../platform/clock.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { Random } from '../../platform/random.ts';
import { unawaited } from '../../platform/unawaited.ts';
import {
  ALL_RESOURCES,
  BROKER_PATH,
  MAX_BROKER_PUSH_BYTES,
  MSGPACK_SUBPROTOCOL,
  type BrokerPush,
  type HistoryPosition,
} from '../../protocol/index.ts';
import { BrokerConnection } from '../session/broker-connection.ts';
import type { Connecting } from '../connecting/connection-options.ts';
import { readTokenWithin } from '../connecting/token-source.ts';
import { Routes } from './routes.ts';

const CONNECT_TIMEOUT_MS = 2_000;
const REQUEST_TIMEOUT_MS = 10_000;
const BACKOFF = { firstMs: 50, maxMs: 2_000 };
/** A node sends `watch.progress` every 10 s, though not while a snapshot waits for its turn. */
const SILENCE_MS = 25_000;
/** The least time between two changes of node that are made on suspicion, ms. */
const SWITCH_MS = 5_000;

interface RouteWatchOptions extends Connecting {
  readonly random: Random;
  /** The keys of the resources to begin with. Without any, the first snapshot has all. */
  readonly resources: readonly string[];
  readonly onChange: () => void;
  /** `times` counts the failures since a node last accepted the watch. */
  readonly onError: (error: EvenkeelError, times: number) => void;
}

/** Keeps the routes of the wanted resources current, over one connection to any node. It keeps them while there is none. */
export class RouteWatch {
  routes = new Routes();
  readonly #options: RouteWatchOptions;
  readonly #wanted: Set<string>;
  readonly #backoff = new Backoff(BACKOFF);
  /** The resources of the last whole snapshot; `null` before the first. */
  #loaded: ReadonlySet<string> | null = null;
  /** The resources that the connection's watch was asked for. */
  #asked: ReadonlySet<string> = new Set();
  /** Where a watch of the loaded resources can continue. */
  #position: HistoryPosition | null = null;
  #gathering: Routes | null = null;
  #connection: BrokerConnection | null = null;
  #timer: Timer | null = null;
  #endpoint: number;
  #openedAtMs = 0;
  #failures = 0;
  #isClosed = false;

  constructor(options: RouteWatchOptions) {
    this.#options = options;
    this.#wanted = new Set(options.resources);
    this.#endpoint = options.random.nextUint32() % options.endpoints.length;
    unawaited(this.#dial());
  }

  get isLoaded(): boolean {
    return this.#loaded !== null;
  }

  /** Whether a watch has shown what there is to know of this resource, be it that it does not exist. */
  covers(resource: string): boolean {
    return this.#loaded?.has(resource) === true;
  }

  /** Adds a resource to the watch, and returns it. */
  want(resource: string): string {
    this.#wanted.add(resource);
    this.#options.clock.defer(() => this.#renewIfOutdated());
    return resource;
  }

  /** Changes to another node: this one may be cut off from the others, and so miss a move. */
  suspect(): void {
    const { clock, endpoints } = this.#options;
    const isDue = endpoints.length > 1 && clock.now() - this.#openedAtMs >= SWITCH_MS;
    if (isDue && this.#connection !== null && this.#isUpToDate()) this.#reconnect(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #isUpToDate(): boolean {
    return this.#position !== null && [...this.#wanted].every((resource) => this.covers(resource));
  }

  /** Waits for a snapshot under way, so that a series of new resources cannot keep all from loading. */
  #renewIfOutdated(): void {
    const isLoading = this.#loaded !== this.#asked;
    if (this.#connection !== null && !isLoading && !this.#isUpToDate()) this.#reconnect(0);
  }

  async #dial(): Promise<void> {
    const { net, clock, endpoints, token } = this.#options;
    const endpoint = endpoints[this.#endpoint++ % endpoints.length] ?? '';
    let connection: BrokerConnection | null = null;
    try {
      const login = token === undefined ? null : await readTokenWithin(token, clock, REQUEST_TIMEOUT_MS);
      const socket = await net.connect(endpoint, {
        path: BROKER_PATH,
        subprotocol: MSGPACK_SUBPROTOCOL,
        maxPayloadBytes: MAX_BROKER_PUSH_BYTES,
        timeoutMs: CONNECT_TIMEOUT_MS,
      });
      if (this.#isClosed) return socket.terminate();
      connection = new BrokerConnection(socket, clock, {
        onPush: (push) => this.#take(push),
        onClose: (code, reason) => {
          if (this.#connection === connection) this.#failed(lost(endpoint, `${code} ${reason}`.trim()));
        },
      });
      connection.token = login;
      this.#connection = connection;
      this.#openedAtMs = clock.now();
      this.#listen(connection, endpoint);
      await connection.request('watch', this.#nextWatch(), REQUEST_TIMEOUT_MS);
      this.#backoff.reset();
      this.#failures = 0;
    } catch (error) {
      if (this.#connection !== connection || this.#isClosed) return;
      this.#failed(error instanceof EvenkeelError ? error : lost(endpoint, String(error)));
    }
  }

  #nextWatch(): Record<string, unknown> {
    if (this.#loaded !== null && this.#position !== null && this.#isUpToDate()) {
      const { revision, stamp } = this.#position;
      this.#asked = this.#loaded;
      return { filter: { resources: [...this.#wanted] }, fromRevision: revision, ...(stamp && { stamp }) };
    }
    this.#asked = new Set(this.#loaded === null && this.#wanted.size === 0 ? [ALL_RESOURCES] : this.#wanted);
    return { filter: { resources: [...this.#asked] } };
  }

  /** Gives the connection up once it has been silent for too long. */
  #listen(connection: BrokerConnection, endpoint: string): void {
    const { clock } = this.#options;
    const leftMs = connection.heardAtMs + SILENCE_MS - clock.now();
    if (leftMs < 1) this.#failed(lost(endpoint, `it sent nothing for ${SILENCE_MS} ms`));
    else this.#timer = clock.setTimeout(() => this.#listen(connection, endpoint), leftMs);
  }

  #take(push: BrokerPush): void {
    switch (push.type) {
      case 'watch.resync':
        this.#gathering = null;
        return;
      case 'watch.snapshot':
        return this.#gather(push);
      case 'watch.progress':
        this.#position = positionOf(push);
        return;
      case 'watch.changes':
        for (const change of push.changes) this.routes.apply(change);
        if (push.more !== true) this.#position = positionOf(push);
        this.#options.onChange();
    }
  }

  #gather(push: Extract<BrokerPush, { type: 'watch.snapshot' }>): void {
    if (push.resources === undefined)
      return this.#failed(
        new EvenkeelError('upgrade_required', 'the release of this node serves no routers'),
      );
    const routes = (this.#gathering ??= new Routes());
    for (const resource of push.resources) routes.apply({ kind: 'resource', resource });
    for (const broker of push.brokers) routes.apply({ kind: 'broker', broker });
    for (const assignment of push.assignments) routes.apply({ kind: 'assignment', assignment });
    if (!push.done) return;
    routes.inherit(this.routes, (resource) => !this.#asked.has(resource));
    this.routes = routes;
    this.#gathering = null;
    this.#loaded = this.#asked;
    if (this.#asked.has(ALL_RESOURCES)) {
      // Nothing is watched until a resource is used.
      this.#position = null;
      this.#reconnect(0);
    } else {
      this.#position = positionOf(push);
      this.#renewIfOutdated();
    }
    this.#options.onChange();
  }

  #failed(error: EvenkeelError): void {
    // The cluster has another history now, so the next watch begins with a snapshot.
    if (error.code === 'wrong_cluster') this.#position = null;
    this.#reconnect(this.#backoff.next(this.#options.random));
    this.#options.onError(error, ++this.#failures);
  }

  #reconnect(delayMs: number): void {
    this.#disconnect();
    if (!this.#isClosed) this.#timer = this.#options.clock.setTimeout(() => unawaited(this.#dial()), delayMs);
  }

  #disconnect(): void {
    const connection = this.#connection;
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#connection = null;
    this.#gathering = null;
    connection?.close(CLOSE.normal, '');
  }
}

function positionOf({ revision, stamp }: HistoryPosition): HistoryPosition {
  return { revision, ...(stamp !== undefined && { stamp }) };
}

function lost(endpoint: string, why: string): EvenkeelError {
  return new EvenkeelError('unreachable', `lost the connection to ${endpoint}: ${why}`);
}
