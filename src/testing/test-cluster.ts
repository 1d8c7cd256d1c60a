import { checkOptions, DURATION, wholeNumber, type Rules } from '../client/connecting/option-checks.ts';
import {
  AdminClient,
  connectRouter,
  type AdminResult,
  type Router,
  type RouterOptions,
  type Worker,
  type WorkerOptions,
} from '../client/index.ts';
import { parseResource, shardOf } from '../client/keys.ts';
import { createWorker } from '../client/worker/worker.ts';
import { EvenkeelError } from '../errors.ts';
import { createSystemClock, type Clock } from '../platform/clock.ts';
import type { Net } from '../platform/net/net.ts';
import { createWebSocketNet } from '../platform/net/websocket-net.ts';
import { sleep } from '../platform/waits.ts';
import { checkRealTimers } from './real-timers.ts';
import { startTestNode, type TestNode } from './test-node.ts';
import { createTestWorker, type TestWorker } from './test-worker.ts';

const DEFAULT_LEASE_MS = 1_000;
const DEFAULT_TIMEOUT_MS = 20_000;
const POLL_MS = 10;
/** The policy of a test cluster. It acts at once, however often a test kills a worker. */
const POLICY = { settleMs: 0, dampForMs: 0, maxConcurrentHandovers: 1_000 };
/** A worker loses its shards for its `check` only by being damped. So the first check that fails turns a short damping on. */
const DAMPING = { dampForMs: 5_000 };

/** The options of `startTestCluster`. */
export interface TestClusterOptions {
  /**
   * How long a lease lasts, ms; 1,000 by default. A failover takes a fifth longer. Raise it if your tests block the event
   * loop for half that long.
   */
  readonly leaseMs?: number | undefined;
  /** How long `settled` and `move` wait, ms; 20,000 by default. */
  readonly timeoutMs?: number | undefined;
}

const RULES: Rules<TestClusterOptions> = { leaseMs: wholeNumber(100, 600_000), timeoutMs: DURATION };

/** A cluster in the process of a test. `startTestCluster` returns it. */
export interface TestCluster {
  /** The address of its node, for clients and workers in other processes. */
  readonly endpoints: string;
  readonly admin: AdminClient;
  /** Works like `joinCluster`, with this cluster in place of the connection options. You can pass it on as a function. */
  readonly join: <Name extends string, State = undefined, Prepared = unknown, Handlers = unknown>(
    options: WorkerOptions<Name, State, Prepared, Handlers>,
  ) => Promise<Worker<Name, State, Handlers>>;
  /** Works like `connectRouter`. The router closes with the cluster. */
  readonly router: (options?: Pick<RouterOptions, 'resources' | 'timeoutMs' | 'onError'>) => Promise<Router>;
  /**
   * Hands a shard over to a worker, and resolves once that worker has activated it. Balancing then pauses, so that the shard
   * stays there, until a worker of `join` joins, leaves or loses its lease.
   *
   * @param shard the number of the shard, or a key that belongs to it.
   */
  move(resource: string, shard: number | string, to: string): Promise<void>;
  /**
   * Ends a worker as `kill -9` would: the cluster is told nothing, and `onDeactivate` is not called. The worker's signals
   * abort, so that its loops end. Code that ignores them goes on, as it would in a paused process.
   */
  kill(id: string): void;
  /**
   * Cuts a worker off from the cluster, so that it loses its lease and other workers get its shards. It goes on serving
   * non-exclusive shards beside them. Returns a function that ends the cut.
   */
  cutOff(id: string): () => void;
  /**
   * Resolves once nothing is left to move, and each shard is active on a worker that runs and is not cut off.
   *
   * @throws {EvenkeelError} `deadline_exceeded`, with what is still missing.
   */
  settled(): Promise<void>;
  /** Kills the workers that still run, closes the routers, stops the node and deletes its data. */
  close(): Promise<void>;
}

/**
 * Starts a real cluster of one node in this process, on free ports of loopback, with short timings.
 *
 * @throws {EvenkeelError} `invalid_argument` for a wrong option; `refused` if the test's timers are fake.
 * @example
 * const cluster = await startTestCluster();
 * const worker = await cluster.join({ id: 'w1', resources: { jobs: { shards: 8 } } });
 * await cluster.settled();
 * await cluster.close();
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkOptions('startTestCluster', options, RULES);
  const { leaseMs = DEFAULT_LEASE_MS, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  await checkRealTimers();
  const clock = createSystemClock();
  const net = createWebSocketNet();
  const failure = new AbortController();
  const node = await startTestNode({ clock, net, leaseMs, onFatal: (error) => failure.abort(error) });
  return buildTestCluster({
    clock,
    net,
    node,
    timeoutMs,
    failure: failure.signal,
    checkClock: checkRealTimers,
  });
}

/** Builds a test cluster around a running node, on any clock and network. */
export async function buildTestCluster(parts: ClusterParts): Promise<TestCluster> {
  const cluster = new LocalCluster(parts);
  try {
    await cluster.admin.call('placement.policy.set', POLICY);
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}

interface ClusterParts {
  readonly clock: Clock;
  readonly net: Net;
  readonly node: TestNode;
  readonly timeoutMs: number;
  /** Aborts if the node cannot go on. */
  readonly failure: AbortSignal;
  /** Rejects if the clock stands still. A test may fake it at any time. */
  readonly checkClock?: () => Promise<void>;
}

type Row = AdminResult<'shard.list'>['items'][number];

class LocalCluster implements TestCluster {
  readonly endpoints: string;
  readonly admin: AdminClient;
  readonly #parts: ClusterParts;
  readonly #connection: { readonly clock: Clock; readonly net: Net; readonly endpoints: readonly string[] };
  /** For each id, the last worker that has joined with it. */
  readonly #workers = new Map<string, TestWorker>();
  readonly #closers: (() => void)[] = [];
  /** Whether `move` has paused placement, or is about to. */
  #isPaused = false;
  /** Resolves once the cluster's policy matches `#isPaused`. */
  #policyChanges: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;

  constructor(parts: ClusterParts) {
    this.#parts = parts;
    this.endpoints = parts.node.address;
    this.#connection = { clock: parts.clock, net: parts.net, endpoints: [this.endpoints] };
    this.admin = new AdminClient(this.#connection);
  }

  readonly join = async <Name extends string, State, Prepared, Handlers>(
    options: WorkerOptions<Name, State, Prepared, Handlers>,
  ): Promise<Worker<Name, State, Handlers>> => {
    await this.#parts.checkClock?.();
    const host = { ...this.#connection, onStateChange: () => this.#pause(false) };
    const { session, control } = createTestWorker(options as WorkerOptions<Name, State>, host);
    this.#closers.push(() => control.kill());
    session.onCheckFails = () => this.#startDamping();
    await session.join();
    this.#workers.set(options.id, control);
    return createWorker(options.id, session);
  };

  readonly router: TestCluster['router'] = async (options) => {
    await this.#parts.checkClock?.();
    const router = await connectRouter({ ...options, ...this.#connection });
    this.#closers.push(() => router.close());
    return router;
  };

  async move(resource: string, shard: number | string, to: string): Promise<void> {
    const { kind, name, key } = parseResource(resource);
    const { shards } = (await this.admin.call('resource.show', { kind, name })).resource;
    const id = `${key}/${typeof shard === 'number' ? shard : shardOf(shard, shards)}`;
    const rowOf = async (): Promise<Row> => (await this.admin.call('shard.show', { shard: id })).assignment;
    await this.settled();
    this.#pause(true);
    await this.#policyChanges;
    if ((await rowOf()).leader !== to) await this.admin.call('move.start', { shard: id, to });
    await this.#until(`${id} did not move to ${to}`, async () => {
      const row = await rowOf();
      return this.#whyNotServed(row) ?? (row.leader === to ? null : `${row.leader} owns it`);
    });
  }

  kill(id: string): void {
    this.#worker(id).kill();
  }

  cutOff(id: string): () => void {
    const { net } = this.#worker(id);
    net.cut();
    this.#pause(false);
    return () => net.mend();
  }

  settled(): Promise<void> {
    return this.#until('the cluster did not settle', () => this.#whyNotSettled());
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    for (const close of this.#closers) close();
    await this.#policyChanges;
    this.admin.close();
    await this.#parts.node.stop();
  }

  #worker(id: string): TestWorker {
    const worker = this.#workers.get(id);
    if (worker !== undefined) return worker;
    throw new EvenkeelError('not_found', `no worker named ${id} has joined through this cluster's join`);
  }

  #pause(paused: boolean): void {
    if (paused === this.#isPaused || this.#closing !== undefined) return;
    this.#isPaused = paused;
    this.#policyChanges = this.#policyChanges.then(() => this.admin.call('placement.policy.set', { paused }));
  }

  #startDamping(): void {
    if (this.#closing !== undefined) return;
    this.#policyChanges = this.#policyChanges.then(() => this.admin.call('placement.policy.set', DAMPING));
  }

  async #whyNotSettled(): Promise<string | null> {
    await this.#policyChanges;
    for (const [id, { isPresent, isServing }] of this.#workers)
      if (isPresent && !isServing) return `${id} has no lease, or is closing`;
    const { placement } = await this.admin.call('cluster.status');
    if (placement.movesInFlight > 0) return `${placement.movesInFlight} moves are in flight`;
    for (let after: string | null | undefined; after !== null;) {
      const page: AdminResult<'shard.list'> = await this.admin.call('shard.list', after ? { after } : {});
      for (const row of page.items) {
        const why = this.#whyNotServed(row, page.conditions?.[row.shard]?.cause);
        if (why !== null) return why;
      }
      after = page.next;
    }
    return placement.paused || placement.level === true ? null : 'the shards are not balanced yet';
  }

  #whyNotServed({ shard, leader, state, epoch, move }: Row, cause: string | null = null): string | null {
    if (state !== 'active' || move !== null) return `${shard} is still being handed over`;
    // A worker in another process cannot be inspected, so only the cluster's view of its shard counts.
    const worker = this.#workers.get(leader);
    if (worker === undefined) return cause && `${shard} is not served by ${leader}: ${cause}`;
    if (!worker.isPresent) return `${shard} is assigned to ${leader}, which has stopped or is cut off`;
    return worker.active.get(shard) === epoch ? null : `${leader} has not activated ${shard}`;
  }

  async #until(failure: string, whyNot: () => Promise<string | null>): Promise<void> {
    const { clock, timeoutMs, failure: nodeFailure } = this.#parts;
    await this.#parts.checkClock?.();
    const endMs = clock.now() + timeoutMs;
    for (;;) {
      nodeFailure.throwIfAborted();
      if (this.#closing !== undefined) throw new EvenkeelError('refused', 'the test cluster is closed');
      const why = await whyNot();
      if (why === null) return;
      if (clock.now() >= endMs)
        throw new EvenkeelError('deadline_exceeded', `${failure} within ${timeoutMs} ms: ${why}`);
      await sleep(clock, POLL_MS);
    }
  }
}
