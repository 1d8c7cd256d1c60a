import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { EvenkeelError } from '../../errors.ts';
import type { Random } from '../../platform/random.ts';
import { mayHaveBegun } from '../begun.ts';
import type { Connecting } from '../connecting/connection-options.ts';
import { RouteWatch } from '../router/route-watch.ts';
import type { Target } from '../router/routes.ts';
import { Sending, type SendHost } from '../router/send.ts';
import { hasLeft, type Caller } from './caller.ts';
import { Hop } from './hop.ts';
import type { UpgradeOptions } from './options.ts';
import { parseOrigin, type Origin } from './worker-address.ts';

type Agents = Record<Origin['protocol'], Agent>;

/**
 * The sender must close an idle connection first, or a request could race with the close. Many servers close after 5 s. A worker
 * with a hop key waits longer (`reception.ts`), or states a shorter time in its answers, which Node's agent follows.
 */
const IDLE_MS = { withKey: 30_000, withoutKey: 4_000 };

function agentsWith(timeout: number): Agents {
  return {
    'http:': new Agent({ keepAlive: true, timeout }),
    'https:': new TlsAgent({ keepAlive: true, timeout }),
  };
}

interface ForwarderOptions extends Connecting {
  readonly id: string;
  readonly address: string | undefined;
  readonly random: Random;
  /** The keys of the worker's resources. */
  readonly resources: readonly string[];
  readonly onError: (error: EvenkeelError) => void;
  /** Called when an owner could not be reached at its address. */
  readonly onHopFailed: (owner: string) => void;
}

interface Forwarding extends Pick<UpgradeOptions, 'idempotent' | 'agent'> {
  /** The key of the resource. */
  readonly resource: string;
  readonly key: string;
  readonly timeoutMs: number;
  /** Whether this worker owns the key now. */
  readonly isOwned: () => boolean;
}

/**
 * Forwards requests to the owners of their keys. It watches the routes, and keeps connections to the other
 * workers.
 */
export class Forwarder {
  readonly #host: SendHost;
  readonly #onHopFailed: ForwarderOptions['onHopFailed'];
  readonly #resources: readonly string[];
  readonly #isSelf: (target: Target) => boolean;
  readonly #agents = { withKey: agentsWith(IDLE_MS.withKey), withoutKey: agentsWith(IDLE_MS.withoutKey) };
  readonly #hops = new Map<Hop, { readonly resource: string; readonly target: Target }>();
  /**
   * The parsed address of each owner. The key is an object that the routes replace when the owner registers
   * again.
   */
  readonly #origins = new WeakMap<Target['addresses'], Origin>();
  #isStopped = false;

  constructor(options: ForwarderOptions) {
    this.#onHopFailed = options.onHopFailed;
    this.#resources = options.resources;
    this.#isSelf = ({ leader, address }) => leader === options.id && address === options.address;
    const listeners = new Set<() => void>();
    const watch = new RouteWatch({
      ...options,
      onChange: () => {
        for (const listener of listeners) listener();
        for (const [hop, { resource, target }] of this.#hops)
          if (watch.routes.isSuperseded(resource, target))
            hop.superseded({ isOwnerUp: watch.routes.isUp(target) });
      },
      onError({ code, message, data, retriable }, times) {
        // Retriable errors are not reported here, since the worker itself reports that the nodes are
        // unreachable.
        if (times === 1 && !retriable)
          options.onError(new EvenkeelError(code, `the worker cannot pass requests on: ${message}`, data));
      },
    });
    this.#host = { clock: options.clock, watch, listeners, isClosed: () => false };
  }

  /**
   * Tries the owners of a key until one accepts the request. Resolves with `true` once the caller has its
   * answer or has left, and with `false` if this worker has become the owner.
   *
   * @throws {EvenkeelError} if no owner accepts the request in time
   */
  forward(caller: Caller, forwarding: Forwarding): Promise<boolean> {
    const { resource, key, timeoutMs, idempotent, isOwned } = forwarding;
    const { clock } = this.#host;
    const endMs = clock.now() + timeoutMs;
    const sending = new Sending(this.#host, resource, key, {
      timeoutMs,
      idempotent,
      awaitsAttempts: true,
      // A stopped worker gives up if no other worker exists, since its successor may start only after this
      // process has ended.
      needsWorker: () => this.#isStopped,
    });
    return sending.run(async (target) => {
      if (hasLeft(caller)) return true;
      // Once part of the body has been read, the work needs a new request. So this worker then forwards to
      // itself.
      if (isOwned() && caller.body.isUntouched) return false;
      if (!isOwned() && this.#isSelf(target))
        throw new EvenkeelError('unavailable', 'the shard has not started');
      const origin = this.#originOf(target);
      const hopKey = this.#host.watch.routes.hopKeyOf(target);
      const agent = forwarding.agent ?? this.#agents[hopKey ? 'withKey' : 'withoutKey'][origin.protocol];
      const hop = new Hop(caller, { origin, hopKey, agent, clock, idempotent, waitMs: endMs - clock.now() });
      this.#hops.set(hop, { resource, target });
      if (this.#isStopped) hop.endIfEndless();
      try {
        await hop.run();
        return true;
      } catch (error) {
        // The owner's refusal shows that its address works, and a caller that leaves shows nothing.
        if (!hop.hasReachedOwner && !hasLeft(caller) && !mayHaveBegun(error))
          this.#onHopFailed(target.leader);
        caller.mayHaveBegun ||= mayHaveBegun(error);
        if (caller.body.isWhole) throw error;
        throw new EvenkeelError('limit_exceeded', 'the body is too long to be sent again');
      } finally {
        this.#hops.delete(hop);
      }
    });
  }

  /**
   * Ends all forwarded tunnels and event streams, including those that open later. They would keep the
   * process from exiting.
   */
  workerStopped(): void {
    this.#isStopped = true;
    for (const hop of this.#hops.keys()) hop.endIfEndless();
  }

  /** Whether a worker of one of this worker's resources has registered the key. */
  knows(hopKey: string): boolean {
    return this.#host.watch.routes.hasHopKey(hopKey, this.#resources);
  }

  close(): void {
    this.#host.watch.close();
    for (const agents of Object.values(this.#agents))
      for (const agent of Object.values(agents)) agent.destroy();
  }

  #originOf({ leader, address, addresses }: Target): Origin {
    const origin = this.#origins.get(addresses) ?? parseOrigin(address);
    if (origin === null) throw new EvenkeelError('unavailable', `${leader} has registered no HTTP address`);
    this.#origins.set(addresses, origin);
    return origin;
  }
}
