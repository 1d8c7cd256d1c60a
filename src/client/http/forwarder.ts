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
import { originOf, type Origin } from './worker-address.ts';

/** An idle connection closes before Node's server would close it, after 5 s. A request could cross that close. */
const AGENT_OPTIONS = { keepAlive: true, timeout: 4_000 };

interface ForwarderOptions extends Connecting {
  readonly id: string;
  readonly address: string | undefined;
  readonly random: Random;
  /** The keys of the worker's resources. */
  readonly resources: readonly string[];
  readonly onError: (error: EvenkeelError) => void;
  /** An owner has not taken a request. */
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

/** Passes requests to the owners of their keys. It watches the routes, and keeps connections to the other workers. */
export class Forwarder {
  readonly #host: SendHost;
  readonly #onHopFailed: ForwarderOptions['onHopFailed'];
  readonly #isSelf: (target: Target) => boolean;
  readonly #agents = { 'http:': new Agent(AGENT_OPTIONS), 'https:': new TlsAgent(AGENT_OPTIONS) };
  readonly #hops = new Map<Hop, { readonly resource: string; readonly target: Target }>();
  /** By the object that routes keep for each registration. */
  readonly #origins = new WeakMap<Target['addresses'], Origin>();
  #isStopped = false;

  constructor(options: ForwarderOptions) {
    this.#onHopFailed = options.onHopFailed;
    this.#isSelf = ({ leader, address }) => leader === options.id && address === options.address;
    const listeners = new Set<() => void>();
    const watch = new RouteWatch({
      ...options,
      onChange: () => {
        for (const listener of listeners) listener();
        for (const [hop, { resource, target }] of this.#hops)
          if (watch.routes.isSuperseded(resource, target)) hop.superseded();
      },
      onError({ code, message, data, retriable }, times) {
        // The worker itself reports that the nodes are out of reach.
        if (times === 1 && !retriable)
          options.onError(new EvenkeelError(code, `the worker cannot pass requests on: ${message}`, data));
      },
    });
    this.#host = { clock: options.clock, watch, listeners, isClosed: () => false };
  }

  /**
   * Tries the owners of a key until one takes the request. Resolves with `true` once the caller has its answer or has left, and
   * with `false` if the work can run on this worker.
   *
   * @throws {EvenkeelError} if it gives up
   */
  forward(caller: Caller, forwarding: Forwarding): Promise<boolean> {
    const { resource, key, timeoutMs, idempotent, isOwned } = forwarding;
    const { clock } = this.#host;
    const endMs = clock.now() + timeoutMs;
    const sending = new Sending(this.#host, resource, key, {
      timeoutMs,
      idempotent,
      awaitsAttempts: true,
      // The last worker would wait in vain for a successor that starts only after it has ended.
      needsWorker: () => this.#isStopped,
    });
    return sending.run(async (target) => {
      if (hasLeft(caller)) return true;
      // A body that has been read from reaches the work only in a new request, also on this worker.
      if (isOwned() && caller.body.isUntouched) return false;
      if (!isOwned() && this.#isSelf(target))
        throw new EvenkeelError('unavailable', 'the shard has not started');
      const origin = this.#originOf(target);
      const agent = forwarding.agent ?? this.#agents[origin.protocol];
      const hop = new Hop(caller, { origin, agent, clock, waitMs: endMs - clock.now() });
      this.#hops.set(hop, { resource, target });
      if (this.#isStopped) hop.endIfEndless();
      try {
        await hop.run();
        return true;
      } catch (error) {
        if (!mayHaveBegun(error)) this.#onHopFailed(target.leader);
        caller.mayHaveBegun ||= mayHaveBegun(error);
        if (caller.body.isWhole) throw error;
        throw new EvenkeelError('limit_exceeded', 'the body is too long to be sent again');
      } finally {
        this.#hops.delete(hop);
      }
    });
  }

  /** Ends the tunnels and event streams, also those that are still to open. They would keep the process from ending. */
  workerStopped(): void {
    this.#isStopped = true;
    for (const hop of this.#hops.keys()) hop.endIfEndless();
  }

  close(): void {
    this.#host.watch.close();
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }

  #originOf({ leader, address, addresses }: Target): Origin {
    const origin = this.#origins.get(addresses) ?? originOf(address);
    if (origin === null) throw new EvenkeelError('unavailable', `${leader} has registered no HTTP address`);
    this.#origins.set(addresses, origin);
    return origin;
  }
}
