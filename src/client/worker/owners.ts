import { EvenkeelError } from '../../errors.ts';
import { Bag } from '../../platform/bag.ts';
import { createSystemRandom } from '../../platform/random.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { MAX_TRUSTED } from '../http/hop-keys.ts';
import { parseOrigin, type Origin } from '../http/worker-address.ts';
import { parseResource } from '../keys.ts';
import { RouteWatch } from '../router/route-watch.ts';
import type { Caller, Routes, Target } from '../router/routes.ts';
import { Sending, type SendHost } from '../router/send.ts';
import type { WorkerSession } from './session.ts';

/**
 * How long a former owner may stay silent before a request or a call to it is cut off, ms. Its last answer may still be
 * on its way.
 */
export const SILENCE_MS = 1_000;

/** A request or a call that is on its way to an owner, or awaits that owner's answer. */
export interface Delivery<T> {
  run(): Promise<T>;
  /** Called when the shard has a newer owner. A frozen owner would otherwise keep the caller waiting. */
  superseded(former: { readonly isOwnerUp: boolean }): void;
}

interface SendOptions {
  /** The key of the resource. */
  readonly resource: string;
  readonly key: string;
  /** How long attempts may begin, ms. */
  readonly timeoutMs: number;
  readonly idempotent: boolean | undefined;
  /** Whether an owner that is handing the shard over is tried too. */
  readonly orLeaving?: boolean;
}

type Session = Pick<WorkerSession<string, unknown>, 'connecting' | 'state' | 'stopped'> & {
  readonly options: Pick<WorkerSession<string, unknown>['options'], 'id' | 'address' | 'random'> & {
    readonly resources: object;
  };
  readonly monitor: { report(error: EvenkeelError): void; requestWaited(ms: number): void };
};

/** Finds the owners of keys for a worker's requests and calls, and tries them until one accepts. */
export class Owners {
  readonly #session: Session;
  /** The keys of the worker's resources. */
  readonly resources: readonly string[];
  /** The watch of the routes. After the worker has stopped, it is open only while something is being sent. */
  #host: SendHost | null = null;
  #sending = 0;
  /** For the key of each worker that has been heard from, the resources that it shares with this one. */
  readonly #known = new Map<string, readonly string[]>();
  readonly #deliveries = new Bag<{
    readonly delivery: Delivery<unknown>;
    readonly resource: string;
    readonly target: Target;
  }>();
  /** The parsed address of each owner. The key is an object that the routes replace when the owner registers again. */
  readonly #origins = new WeakMap<Target['addresses'], Origin>();

  constructor(session: Session) {
    this.#session = session;
    this.resources = Object.keys(session.options.resources).map((resource) => parseResource(resource).key);
    unawaited(session.stopped.then(() => this.#closeIfDone()));
  }

  /** The routes. They may be read only during `send`, or before the worker has stopped. */
  get routes(): Routes {
    return this.#open().watch.routes;
  }

  /** Starts watching the routes now, so that the worker has them if the nodes become unreachable later. */
  watch(): void {
    if (this.#session.state !== 'stopped') this.#open();
  }

  /**
   * Whether a worker of one of these resources has registered the key. That outlasts the registration, since a worker that has
   * stopped still finishes its requests.
   */
  knows(hopKey: string, resources = this.resources): boolean {
    this.watch();
    const known = this.#known.get(hopKey) ?? [];
    if (resources.some((resource) => known.includes(resource))) return true;
    const found = this.resources.filter((each) => this.#host?.watch.routes.hasHopKey(hopKey, each));
    if (found.length > 0) this.#known.set(hopKey, found);
    if (this.#known.size > MAX_TRUSTED) this.#known.delete(this.#known.keys().next().value!);
    return resources.some((resource) => found.includes(resource));
  }

  isSelf({ leader, address }: Caller): boolean {
    return leader === this.#session.options.id && address === this.#session.options.address;
  }

  /** @throws {EvenkeelError} `unavailable` */
  originOf({ leader, address, addresses }: Caller): Origin {
    const origin = this.#origins.get(addresses) ?? parseOrigin(address);
    if (origin === null) throw new EvenkeelError('unavailable', `${leader} has registered no HTTP address`);
    this.#origins.set(addresses, origin);
    return origin;
  }

  /**
   * Calls `attempt` with the owner of a key, and again after each failure that allows it.
   *
   * @throws {EvenkeelError} if no owner accepts in time
   */
  async send<T>(options: SendOptions, attempt: (target: Target) => Promise<T>): Promise<T> {
    const { resource, key, timeoutMs, idempotent, orLeaving = false } = options;
    const sending = new Sending(this.#open(), resource, key, {
      timeoutMs,
      idempotent,
      orLeaving,
      awaitsAttempts: true,
      // A stopped worker gives up if no other worker exists, since its successor may start only after this
      // process has ended.
      needsWorker: () => this.#session.state === 'stopped',
    });
    const { clock } = this.#session.connecting;
    const beganAtMs = clock.now();
    // Everything but the last attempt is a wait for the shard.
    let last: { beganAtMs: number; failedAtMs?: number } | undefined;
    this.#sending++;
    try {
      return await sending.run((target) => {
        const times: typeof last = (last = { beganAtMs: clock.now() });
        const attempted = attempt(target);
        attempted.catch(() => (times.failedAtMs = clock.now()));
        return attempted;
      });
    } finally {
      const nowMs = clock.now();
      const attemptMs = last === undefined ? 0 : (last.failedAtMs ?? nowMs) - last.beganAtMs;
      this.#session.monitor.requestWaited(nowMs - beganAtMs - attemptMs);
      this.#sending--;
      this.#closeIfDone();
    }
  }

  /** Runs a delivery, and tells it if its target loses the shard meanwhile. */
  async deliver<T>(resource: string, target: Target, delivery: Delivery<T>): Promise<T> {
    const forget = this.#deliveries.add({ delivery, resource, target });
    try {
      return await delivery.run();
    } finally {
      forget();
    }
  }

  #open(): SendHost {
    if (this.#host !== null) return this.#host;
    const { connecting, options, monitor } = this.#session;
    const listeners = new Set<() => void>();
    const watch = new RouteWatch({
      ...connecting,
      random: options.random ?? createSystemRandom(),
      resources: this.resources,
      worker: options.id,
      onChange: () => {
        for (const listener of listeners) listener();
        for (const { delivery, resource, target } of this.#deliveries)
          if (watch.routes.isSuperseded(resource, target))
            delivery.superseded({ isOwnerUp: watch.routes.isUp(target) });
      },
      onError({ code, message, data, retriable }, times) {
        // Retriable errors are not reported here, since the worker itself reports that the nodes are
        // unreachable.
        if (times === 1 && !retriable)
          monitor.report(new EvenkeelError(code, `the worker cannot pass requests on: ${message}`, data));
      },
    });
    return (this.#host = { clock: connecting.clock, watch, listeners, isClosed: () => false });
  }

  #closeIfDone(): void {
    if (this.#sending > 0 || this.#session.state !== 'stopped') return;
    this.#host?.watch.close();
    this.#host = null;
  }
}
