import { EvenkeelError } from '../../errors.ts';
import type { Random } from '../../platform/random.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import {
  ALL_RESOURCES,
  DEFAULT_FAILOVER_MS,
  MSGPACK_SUBPROTOCOL,
  type BrokerPush,
  type HistoryPosition,
} from '../../protocol/index.ts';
import type { Connecting } from '../connecting/connection-options.ts';
import type { BrokerConnection } from '../session/broker-connection.ts';
import { ReconnectingConnection } from '../session/reconnecting-connection.ts';
import { Routes } from './routes.ts';

const REQUEST_TIMEOUT_MS = 10_000;
/**
 * A watch counts as dead after this much silence. A node sends `watch.progress` every 10 s, except while a
 * snapshot is queued.
 */
const SILENCE_MS = 25_000;
/** The least time between two switches to another node because the routes seem stale, ms. */
const SWITCH_MS = 5_000;

interface RouteWatchOptions extends Connecting {
  readonly random: Random;
  /** The keys of the resources to watch from the start. With none, the first snapshot has all resources. */
  readonly resources: readonly string[];
  /** Whether the routes name each shard's copies. Snapshots then come as rows, since runs name only leaders. */
  readonly copies?: boolean | undefined;
  /** The id of the worker that watches. A token for many workers counts its limits for each of them. */
  readonly worker?: string | undefined;
  readonly onChange: () => void;
  /** Called for each failure. `times` counts the failures since a node last accepted the watch. */
  readonly onError: (error: EvenkeelError, times: number) => void;
}

/** Describes what `routes` holds: the last complete snapshot, and the changes since. */
interface Loaded {
  readonly resources: ReadonlySet<string>;
  /**
   * The position from which a watch of these resources can resume, or `null` if the next watch needs a
   * snapshot.
   */
  position: HistoryPosition | null;
}

/**
 * The state of the watch's connection.
 *
 * - `offline`: no connection is open.
 * - `loading`: a snapshot of `resources` has been requested, and `routes` has the parts that have arrived.
 * - `extending`: the same, for a snapshot that adds `resources` to those that are loaded.
 * - `following`: the connection brings the changes of the loaded resources. A node may begin a new snapshot
 *   at any time.
 *
 * Invariants: `following` and `extending` imply that something is loaded. Lookups never see the routes of an
 * incomplete snapshot.
 */
type State = { readonly name: 'offline' | 'following' } | Gathering;

interface Gathering {
  readonly name: 'loading' | 'extending';
  readonly resources: ReadonlySet<string>;
  readonly routes: Routes;
}

/** A watch that a node has accepted. */
interface Accepted {
  readonly connection: BrokerConnection;
  readonly watchId: number;
  /** When further resources were requested, while their snapshot is not complete. Otherwise `null`. */
  extendedAtMs: number | null;
}

/**
 * Keeps the routes of the wanted resources current, over one connection to any node. While it is
 * disconnected, the last routes stay.
 */
export class RouteWatch {
  routes = new Routes();
  /** How long the shards of a silent worker wait before they move, as the node last reported it, ms. */
  failoverMs = DEFAULT_FAILOVER_MS;
  readonly #options: RouteWatchOptions;
  readonly #wanted: Set<string>;
  readonly #link: ReconnectingConnection;
  readonly #silence: ResettableTimer;
  #state: State = { name: 'offline' };
  #loaded: Loaded | null = null;
  #accepted: Accepted | null = null;
  #openedAtMs = 0;
  #failures = 0;

  constructor(options: RouteWatchOptions) {
    this.#options = options;
    this.#wanted = new Set(options.resources);
    this.#silence = new ResettableTimer(options.clock);
    this.#link = new ReconnectingConnection(
      { ...options, subprotocol: MSGPACK_SUBPROTOCOL },
      {
        onOpen: (connection, endpoint) => this.#watch(connection, endpoint),
        onPush: (push) => this.#take(push),
        onEnd: () => {
          this.#state = { name: 'offline' };
          this.#accepted = null;
          this.#silence.clear();
        },
        onFailure: ({ error }) => this.#failed(error),
      },
    );
    this.#link.start();
  }

  get isLoaded(): boolean {
    return this.#loaded !== null;
  }

  /** Whether the resource has been loaded. That includes having learnt that it does not exist. */
  covers(resource: string): boolean {
    return this.#loaded?.resources.has(resource) === true;
  }

  /** Adds a resource to the watch, and returns it. */
  want(resource: string): string {
    this.#wanted.add(resource);
    this.#options.clock.defer(() => this.#loadMissing());
    return resource;
  }

  /** Switches to another node, because this one may be cut off from the others and so miss a move. */
  suspect(): void {
    const { clock, endpoints } = this.#options;
    const isDue = endpoints.length > 1 && clock.now() - this.#openedAtMs >= SWITCH_MS;
    if (isDue && this.#loaded?.position && this.#missing().length === 0) this.#link.renew();
  }

  close(): void {
    this.#link.close();
  }

  #missing(): string[] {
    return [...this.#wanted].filter((resource) => !this.covers(resource));
  }

  /**
   * Extends the watch by the wanted resources that it lacks. A snapshot under way finishes first, so all resources that
   * are wanted meanwhile share the next request.
   */
  #loadMissing(): void {
    if (this.#state.name !== 'following') return;
    if (this.#loaded?.position === null) return this.#link.renew();
    const accepted = this.#accepted;
    if (accepted === null || accepted.extendedAtMs !== null) return;
    const resources = this.#missing();
    if (resources.length === 0) return;
    accepted.extendedAtMs = this.#options.clock.now();
    const { connection, watchId } = accepted;
    connection.request('extendWatch', { watchId, resources }, REQUEST_TIMEOUT_MS).catch(() => {
      if (this.#accepted !== accepted) return;
      // A new watch loads all wanted resources. If the reason for the refusal lasts, that watch fails too, and its
      // error is reported.
      this.#reach(null);
      this.#link.renew();
    });
  }

  async #watch(connection: BrokerConnection, endpoint: string): Promise<void> {
    const loaded = this.#loaded;
    const position = loaded?.position ?? null;
    const wanted = loaded === null && this.#wanted.size === 0 ? [ALL_RESOURCES] : this.#wanted;
    // A watch resumes only the loaded resources. It is extended by the others afterwards.
    const resources = [...(loaded?.position ? loaded.resources : wanted)];
    this.#state = position === null ? this.#loading(resources) : { name: 'following' };
    this.#openedAtMs = this.#options.clock.now();
    this.#listen(connection, endpoint);
    const from = position && {
      fromRevision: position.revision,
      ...(position.stamp && { stamp: position.stamp }),
    };
    const { worker, token } = this.#options;
    const login = worker !== undefined && token !== undefined && { broker: worker };
    const answer = await connection.request(
      'watch',
      { filter: { resources, ownBrokers: true, runs: this.#options.copies !== true }, ...from, ...login },
      REQUEST_TIMEOUT_MS,
    );
    this.failoverMs = answer.failoverMs ?? DEFAULT_FAILOVER_MS;
    this.#link.accepted();
    this.#failures = 0;
    if (this.#link.current !== connection) return;
    this.#accepted = { connection, watchId: answer.watchId, extendedAtMs: null };
    this.#loadMissing();
  }

  /** Drops the connection once it has been silent for too long, or a requested snapshot has not begun for as long. */
  #listen(connection: BrokerConnection, endpoint: string): void {
    const askedAtMs = this.#state.name === 'following' ? this.#accepted?.extendedAtMs : null;
    const sinceMs = Math.min(connection.heardAtMs, askedAtMs ?? Infinity);
    const leftMs = sinceMs + SILENCE_MS - this.#options.clock.now();
    if (leftMs >= 1) return this.#silence.set(() => this.#listen(connection, endpoint), leftMs);
    const lacking = sinceMs < connection.heardAtMs ? 'none of the requested routes' : 'nothing';
    const message = `lost the connection to ${endpoint}: it sent ${lacking} for ${SILENCE_MS} ms`;
    this.#failed(new EvenkeelError('unreachable', message));
  }

  #take(push: BrokerPush): void {
    switch (push.type) {
      case 'watch.resync':
        if (this.#state.name === 'loading') this.#state = this.#loading(this.#state.resources);
        return;
      case 'watch.extended':
        this.#state = { name: 'extending', resources: new Set(push.resources), routes: this.routes.branch() };
        return;
      case 'watch.snapshot':
        return this.#gather(push);
      case 'watch.progress':
        this.failoverMs = push.failoverMs ?? DEFAULT_FAILOVER_MS;
        return this.#reach(positionOf(push));
      case 'watch.changes':
        for (const change of push.changes) this.routes.apply(change);
        if (push.more !== true) this.#reach(positionOf(push));
        this.#options.onChange();
    }
  }

  #reach(position: HistoryPosition | null): void {
    if (this.#loaded !== null) this.#loaded.position = position;
  }

  #gather(push: Extract<BrokerPush, { type: 'watch.snapshot' }>): void {
    const state = 'routes' in this.#state ? this.#state : this.#loading(this.#loaded?.resources ?? []);
    const { routes } = state;
    for (const resource of push.resources ?? []) routes.apply({ kind: 'resource', resource });
    for (const broker of push.brokers) routes.apply({ kind: 'broker', broker });
    for (const assignment of push.assignments) routes.apply({ kind: 'assignment', assignment });
    for (const run of push.runs ?? []) routes.addRun(run);
    this.#state = push.done ? { name: 'following' } : state;
    if (!push.done) return;
    if (state.name === 'extending') this.#merge(state, positionOf(push));
    else this.#replace(state, positionOf(push));
    this.#loadMissing();
    this.#options.onChange();
  }

  #merge({ resources, routes }: Gathering, position: HistoryPosition): void {
    this.routes.merge(routes, resources);
    this.#loaded = { resources: new Set([...(this.#loaded?.resources ?? []), ...resources]), position };
    if (this.#accepted !== null) this.#accepted.extendedAtMs = null;
  }

  #replace({ resources, routes }: Gathering, position: HistoryPosition): void {
    routes.inherit(this.routes, (resource) => !resources.has(resource));
    this.routes = routes;
    // A snapshot of all resources is not followed further. The next connection watches only the resources in
    // use.
    this.#loaded = { resources, position: resources.has(ALL_RESOURCES) ? null : position };
  }

  #loading(resources: Iterable<string>): Gathering {
    return { name: 'loading', resources: new Set(resources), routes: new Routes(this.#options) };
  }

  #failed(error: EvenkeelError): void {
    // The cluster has a different history now, so the next watch must begin with a snapshot.
    if (error.code === 'wrong_cluster') this.#reach(null);
    this.#link.drop();
    this.#options.onError(error, ++this.#failures);
  }
}

function positionOf({ revision, stamp }: HistoryPosition): HistoryPosition {
  return { revision, ...(stamp !== undefined && { stamp }) };
}
