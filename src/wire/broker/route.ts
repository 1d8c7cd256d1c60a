import type { Clock } from '../../platform/clock.ts';
import type { Guard } from '../../access/index.ts';
import {
  DEFAULT_FAILOVER_MS,
  JSON_SUBPROTOCOL,
  MAX_BROKER_REQUEST_BYTES,
  MSGPACK_SUBPROTOCOL,
} from '../../protocol/index.ts';
import type { ControlNode } from '../../node/index.ts';
import type { Connection, Route } from '../../platform/net/net.ts';
import { Semaphore } from '../../platform/semaphore.ts';
import type { Change } from '../../state/index.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { FanOut } from '../../watch/index.ts';
import type { NodeLists } from '../follow-nodes.ts';
import { HeartbeatGatherer } from './heartbeats.ts';
import { BrokerSession, LEADER_DEADLINE_MS } from './session.ts';
import { SharedPushes } from './shared-pushes.ts';
import { MAX_SNAPSHOTS_AT_ONCE } from './watch.ts';

/** The most broker connections of one node. Further ones are closed with 1013. */
export const MAX_BROKER_CONNECTIONS = 10_000;

export interface BrokerSurface {
  /** For the path `/broker`. */
  readonly route: Route;
  readonly connections: number;
  /** Closes every connection with 1001 and refuses new ones, so that the brokers connect to another node. */
  drain(): void;
}

interface SurfaceOptions {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly guard: Guard;
  readonly nodeLists?: NodeLists;
  /** Returns how long it currently takes to fail over the shards of a silent owner, in ms. */
  readonly failoverMs?: () => number;
}

/** Serves brokers on this node, which need not be the Raft leader. */
export function createBrokerSurface(options: SurfaceOptions): BrokerSurface {
  return new Surface(options);
}

class Surface implements BrokerSurface {
  readonly route: Route;
  readonly #node: ControlNode;
  readonly #clock: Clock;
  readonly #guard: Guard;
  readonly #nodeLists: NodeLists | undefined;
  readonly #failoverMs: () => number;
  /** Each session with its broker; `null` until one has registered. */
  readonly #sessions = new Map<BrokerSession, string | null>();
  readonly #byBroker = new Map<string, Set<BrokerSession>>();
  readonly #fanOut: FanOut;
  readonly #heartbeats: HeartbeatGatherer;
  readonly #shared = new SharedPushes();
  readonly #gates = {
    brokers: new Semaphore(MAX_SNAPSHOTS_AT_ONCE),
    routers: new Semaphore(MAX_SNAPSHOTS_AT_ONCE),
  };
  #draining = false;
  #unsubscribe: () => void = () => {};

  constructor({ node, clock, guard, nodeLists, failoverMs = () => DEFAULT_FAILOVER_MS }: SurfaceOptions) {
    this.#failoverMs = failoverMs;
    this.#guard = guard;
    this.#nodeLists = nodeLists;
    this.#node = node;
    this.#clock = clock;
    this.#fanOut = new FanOut(node.feed, clock);
    this.#heartbeats = new HeartbeatGatherer(node, clock, LEADER_DEADLINE_MS);
    this.route = {
      subprotocols: [JSON_SUBPROTOCOL, MSGPACK_SUBPROTOCOL],
      maxPayloadBytes: MAX_BROKER_REQUEST_BYTES,
      onConnection: (connection) => this.#accept(connection),
    };
    this.#follow();
  }

  get connections(): number {
    return this.#sessions.size;
  }

  drain(): void {
    this.#draining = true;
    this.#unsubscribe();
    this.#heartbeats.flush();
    for (const session of [...this.#sessions.keys()])
      session.close(CLOSE.draining, 'this node is stopping: connect to another');
  }

  #accept(connection: Connection): void {
    if (this.#draining) {
      connection.close(CLOSE.draining, 'this node is stopping: connect to another');
      return;
    }
    if (this.#sessions.size >= MAX_BROKER_CONNECTIONS) {
      connection.close(
        CLOSE.tryLater,
        `this node already has ${MAX_BROKER_CONNECTIONS} connections: use another`,
      );
      return;
    }
    const host = {
      node: this.#node,
      clock: this.#clock,
      guard: this.#guard,
      nodeLists: this.#nodeLists,
      gates: this.#gates,
      fanOut: this.#fanOut,
      shared: this.#shared,
      heartbeats: this.#heartbeats,
      failoverMs: this.#failoverMs,
      registered: (session: BrokerSession, broker: string) => this.#registered(session, broker),
      ended: (session: BrokerSession) => this.#ended(session),
    };
    this.#sessions.set(new BrokerSession(host, connection), null);
  }

  #registered(session: BrokerSession, broker: string): void {
    this.#sessions.set(session, broker);
    this.#byBroker.getOrInsert(broker, new Set()).add(session);
  }

  #ended(session: BrokerSession): void {
    const broker = this.#sessions.get(session) ?? null;
    this.#sessions.delete(session);
    if (broker === null) return;
    this.#byBroker.get(broker)?.delete(session);
    if (this.#byBroker.get(broker)?.size === 0) this.#byBroker.delete(broker);
  }

  /**
   * Follows the state's changes, and ends the sessions of a broker when it registers again through any node.
   */
  #follow(): void {
    const { feed, state } = this.#node;
    this.#unsubscribe = feed.subscribe(
      state.revision,
      ({ changes }) => {
        for (const change of changes) this.#note(change);
      },
      () => {
        this.#endReplaced();
        this.#follow();
      },
    );
  }

  #note(change: Change): void {
    if (change.kind !== 'broker') return;
    for (const session of [...(this.#byBroker.get(change.broker.id) ?? [])])
      session.endIfReplaced(change.broker);
  }

  #endReplaced(): void {
    for (const broker of this.#node.state.brokers.values()) this.#note({ kind: 'broker', broker });
  }
}
