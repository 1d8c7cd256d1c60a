import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { EvenkeelError } from '../../errors.ts';
import { Bag } from '../../platform/bag.ts';
import type { Clock } from '../../platform/clock.ts';
import { mayHaveBegun } from '../begun.ts';
import type { Owners } from '../worker/owners.ts';
import { hasLeft, type Caller } from './caller.ts';
import { Hop } from './hop.ts';
import type { UpgradeOptions } from './options.ts';
import type { Origin } from './worker-address.ts';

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

interface ForwarderOptions {
  readonly clock: Clock;
  readonly owners: Owners;
  /** Called when an owner could not be reached at its address. */
  readonly onHopFailed: (owner: string) => void;
}

interface Forwarding extends Pick<UpgradeOptions, 'agent'> {
  /** The key of the resource. */
  readonly resource: string;
  readonly key: string;
  readonly timeoutMs: number;
  readonly idempotent: boolean | undefined;
  /** Whether this worker owns the key now. */
  readonly isOwned: () => boolean;
}

/** Forwards requests to the owners of their keys, and keeps connections to the other workers. */
export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #agents = { withKey: agentsWith(IDLE_MS.withKey), withoutKey: agentsWith(IDLE_MS.withoutKey) };
  readonly #hops = new Bag<Hop>();
  #isStopped = false;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /**
   * Tries the owners of a key until one accepts the request. Resolves with `true` once the caller has its
   * answer or has left, and with `false` if this worker has become the owner.
   *
   * @throws {EvenkeelError} if no owner accepts the request in time
   */
  forward(caller: Caller, forwarding: Forwarding): Promise<boolean> {
    const { resource, timeoutMs, idempotent, isOwned } = forwarding;
    const { clock, owners, onHopFailed } = this.#options;
    const endMs = clock.now() + timeoutMs;
    return owners.send(forwarding, async (target) => {
      if (hasLeft(caller)) return true;
      // Once part of the body has been read, the work needs a new request. So this worker then forwards to
      // itself.
      if (isOwned() && caller.body.isUntouched) return false;
      if (!isOwned() && owners.isSelf(target))
        throw new EvenkeelError('unavailable', 'the shard has not started');
      const origin = owners.originOf(target);
      const hopKey = owners.routes.hopKeyOf(target);
      const agent = forwarding.agent ?? this.#agents[hopKey ? 'withKey' : 'withoutKey'][origin.protocol];
      const hop = new Hop(caller, { origin, hopKey, agent, clock, idempotent, waitMs: endMs - clock.now() });
      const forget = this.#hops.add(hop);
      if (this.#isStopped) hop.endIfEndless();
      try {
        await owners.deliver(resource, target, hop);
        return true;
      } catch (error) {
        // The owner's refusal shows that its address works, and a caller that leaves shows nothing.
        if (!hop.hasReachedOwner && !hasLeft(caller) && !mayHaveBegun(error)) onHopFailed(target.leader);
        caller.mayHaveBegun ||= mayHaveBegun(error);
        if (caller.body.isWhole) throw error;
        throw new EvenkeelError('limit_exceeded', 'the body is too long to be sent again');
      } finally {
        forget();
        this.#disconnectIfDone();
      }
    });
  }

  /**
   * Ends all forwarded tunnels and event streams, including those that open later. They would keep the
   * process from exiting.
   */
  workerStopped(): void {
    this.#isStopped = true;
    for (const hop of this.#hops) hop.endIfEndless();
    this.#disconnectIfDone();
  }

  #disconnectIfDone(): void {
    if (!this.#isStopped || this.#hops.size > 0) return;
    for (const agents of Object.values(this.#agents))
      for (const agent of Object.values(agents)) agent.destroy();
  }
}
