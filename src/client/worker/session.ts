import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { EvenkeelError, type ErrorCode } from '../../errors.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { within } from '../../platform/waits.ts';
import { SERVICE_ADDRESS, type Registration } from '../../protocol/index.ts';
import { BrokerClient } from '../session/broker-client.ts';
import { connectingOf, type Connecting } from '../connecting/connection-options.ts';
import { LoadReporter } from '../session/load-reporter.ts';
import { checkedResources, type OwnedShard, type WorkerOptions, type WorkerResource } from './options.ts';
import { createResource } from './resources.ts';
import { WorkerShards, type Standing } from './shards.ts';

const DEFAULT_JOIN_MS = 10_000;
/** Half of the default `fenceTimeoutMs`. */
const DEFAULT_HAND_OVER_MS = 5_000;
/** Signals abort when this part of the lease is left. */
const LEASE_RESERVE = 1 / 8;
/** Refusals that may pass while a worker joins: the process before it has just ended, or the cluster has just started. */
const PASSING: ReadonlySet<ErrorCode> = new Set(['broker_connected', 'upgrade_required']);

/** A worker's membership of the cluster. It decides from its registration and lease whether shards may be served. */
export class WorkerSession<Name extends string> {
  readonly #options: WorkerOptions<Name>;
  readonly #resources: readonly WorkerResource<Name>[];
  readonly #connecting: Connecting;
  readonly #client: BrokerClient;
  readonly #shards: WorkerShards<Name>;
  readonly #loads: LoadReporter;
  /** A worker that measures nothing must not report that its shards are idle. */
  #measuresLoad = false;
  /** Settles `join`; `null` afterwards. */
  #joining: { resolve(): void; reject(error: unknown): void } | null = null;
  /** Set while enough of the lease is left to serve. */
  readonly #leaseTimer: ResettableTimer;
  /** What has gone wrong since the last heartbeat. */
  #trouble: EvenkeelError | null = null;
  #isCreating = false;
  #isQuiescing = false;
  #isStopped = false;

  constructor(options: WorkerOptions<Name>) {
    this.#options = options;
    this.#resources = checkedResources(options);
    this.#connecting = connectingOf(options);
    this.#leaseTimer = new ResettableTimer(this.#connecting.clock);
    this.#client = new BrokerClient({
      ...this.#connecting,
      random: options.random,
      clusterId: options.clusterId,
      registration: registrationOf(options, this.#resources),
      handlers: {
        onRegistered: () => {
          this.#shards.reconnected();
          this.#update([]);
        },
        onView: (update) => this.#update(update.kind === 'all' ? 'all' : update.shards),
        onHeartbeat: ({ leaseMs, loadReportMs }) => {
          this.#renewed(leaseMs);
          if (this.#measuresLoad) this.#loads.beat(loadReportMs);
        },
        onRefused: (error) => this.#refused(error),
        onRetry: (error) => {
          if (this.#trouble?.retriable !== false) this.#trouble = error;
        },
        onReplaced: () => this.#replaced(),
      },
    });
    this.#shards = new WorkerShards({
      id: options.id,
      resources: this.#resources,
      client: this.#client,
      clock: this.#connecting.clock,
      handOverMs: options.handOverMs ?? DEFAULT_HAND_OVER_MS,
      onShard: options.onShard ?? (() => {}),
      onError: (error) => this.#report(error),
    });
    this.#loads = new LoadReporter({
      clock: this.#connecting.clock,
      served: () => this.#shards.measured(),
      send: (loads) => this.#client.reportLoads(loads),
      onRefused: (error) => this.#report(error),
    });
  }

  /** Resolves once the worker is registered and has a lease. If it rejects, the worker has stopped. */
  async join(): Promise<void> {
    const { id, timeoutMs = DEFAULT_JOIN_MS } = this.#options;
    const joined = new Promise<void>((resolve, reject) => (this.#joining = { resolve, reject }));
    this.#client.start();
    try {
      await within(this.#connecting.clock, timeoutMs, joined, () => {
        const { code = 'unreachable', message = 'no node has answered', data } = this.#trouble ?? {};
        const late = `worker ${id} could not join within ${timeoutMs} ms: ${message}`;
        return Promise.reject(new EvenkeelError(code, late, data));
      });
    } catch (error) {
      this.#stop();
      throw error;
    } finally {
      this.#joining = null;
    }
  }

  owns(resource: Name, key: string): OwnedShard<Name> | null {
    const owned = this.#shards.owned(resource, key);
    // Timers run late after a pause of the process, so only the clock can tell.
    return owned !== null && this.#client.hasLease() ? owned : null;
  }

  addLoad(resource: Name, key: string, amount: number): void {
    if (!Number.isFinite(amount) || amount < 0) {
      const given = typeof amount === 'number' ? amount : typeof amount;
      throw new EvenkeelError(
        'invalid_argument',
        `addLoad: the amount must be a finite number, 0 or more, not ${given}`,
      );
    }
    const owned = this.#shards.owned(resource, key);
    this.#measuresLoad = true;
    if (owned !== null) this.#loads.add(owned, amount);
  }

  shards(): OwnedShard<Name>[] {
    return this.#client.hasLease() ? this.#shards.list() : [];
  }

  async close(timeoutMs: number | undefined): Promise<void> {
    const { handOverMs = DEFAULT_HAND_OVER_MS } = this.#options;
    const quiesce = (): boolean => {
      this.#isQuiescing = true;
      this.#update([]);
      return this.#shards.isIdle;
    };
    try {
      // The runners end the wait for a handler themselves, and report it.
      if (!this.#isStopped)
        await this.#client.leave(false, { timeoutMs, quiesce, quiesceMs: handOverMs + 100 });
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      this.#report(error);
    } finally {
      this.#stop();
    }
    await this.#shards.idle();
  }

  #stop(): void {
    this.#isStopped = true;
    this.#leaseTimer.clear();
    this.#client.stop();
    this.#update('all');
    this.#loads.close();
  }

  #standing(): Standing {
    const { view, incarnation, isViewCurrent, leaseLeftMs } = this.#client;
    const isCurrent = isViewCurrent && view.brokers.get(this.#options.id)?.incarnation === incarnation;
    if (!isCurrent || this.#isStopped) return 'outdated';
    return this.#leaseTimer.isSet && leaseLeftMs > 0 && !this.#isQuiescing ? 'serving' : 'paused';
  }

  #update(shards: readonly string[] | 'all'): void {
    const standing = this.#standing();
    this.#shards.update(standing, shards);
    if (standing === 'serving') this.#joining?.resolve();
  }

  #renewed(leaseMs: number): void {
    const usableMs = this.#client.leaseLeftMs - leaseMs * LEASE_RESERVE;
    if (usableMs <= 0) return;
    this.#trouble = null;
    this.#leaseTimer.set(() => this.#expiring(), usableMs);
    this.#update([]);
  }

  #expiring(): void {
    this.#update([]);
    if (this.#isQuiescing) return;
    const why = this.#trouble?.message ?? 'no heartbeat was answered in time';
    const message = `the lease was not renewed, so the worker has stopped its shards and keeps trying: ${why}`;
    this.#report(new EvenkeelError('unreachable', message));
  }

  #refused(error: EvenkeelError): void {
    const missing = error.code === 'not_found' && error.data['resources'];
    if (Array.isArray(missing)) unawaited(this.#create(missing));
    else this.#failed(error);
  }

  async #create(keys: readonly unknown[]): Promise<void> {
    if (this.#isCreating) return;
    this.#isCreating = true;
    try {
      for (const resource of this.#resources)
        if (keys.includes(resource.key) && !this.#isStopped) await createResource(this.#connecting, resource);
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      this.#failed(error);
    } finally {
      this.#isCreating = false;
    }
  }

  /** Ends `join` if waiting does not help. Later, the client keeps trying, and each cause is reported once. */
  #failed(error: EvenkeelError): void {
    const isNew = error.message !== this.#trouble?.message;
    this.#trouble = error;
    if (this.#joining === null) {
      if (isNew && !this.#isStopped) this.#report(error);
    } else if (!error.retriable && !PASSING.has(error.code)) this.#joining.reject(error);
  }

  #replaced(): void {
    const message = `another process has joined as ${this.#options.id}, so this worker has stopped for good`;
    this.#failed(new EvenkeelError('stale_incarnation', message));
    this.#stop();
  }

  /** Calls back in a task of its own, so that a callback that throws leaves no step of the worker half done. */
  #report(error: EvenkeelError): void {
    const { id, onError } = this.#options;
    const print = (): void => {
      const stack = error.cause instanceof Error ? `${error.cause.stack}\n` : '';
      process.stderr.write(`evenkeel: worker ${id}: ${error.message}\n${stack}`);
    };
    queueMicrotask(() => (onError ?? print)(error));
  }
}

function registrationOf(
  { id, address, zone, weight, labels }: Omit<WorkerOptions, 'resources' | 'onShard'>,
  resources: readonly WorkerResource[],
): Registration {
  const named = resources.flatMap(({ key, shards }) => Object.entries(workerLabel(key, shards)));
  return {
    id,
    addresses: address === undefined ? {} : { [SERVICE_ADDRESS]: address },
    labels: { ...labels, ...Object.fromEntries(named) },
    ...(zone !== undefined && { zone }),
    ...(weight !== undefined && { weight }),
  };
}
