import { ANONYMOUS, type Guard, type Authorization } from '../../access/index.ts';
import { parseRequestId, type Command, type Proposed, type RequestRef } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { AnswerOf, ControlNode, LeaderServices, ParamsOf } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { inSeries, type Gate } from '../../platform/semaphore.ts';
import { within } from '../../platform/waits.ts';
import type { AnswerMemory } from './limits/answer-memory.ts';
import type { Client } from './limits/call-slots.ts';
import { Permit } from './limits/permit.ts';
import type { Params, RpcContext, Subscriber } from './method.ts';
import { Scope } from '../../access/index.ts';

/**
 * A call's own requests to other nodes end this much before its deadline, so that their errors, which say more, arrive
 * first.
 */
const ANSWER_MS = 10;
/**
 * How long a call of a client that follows the nodes waits at a node that reaches no Raft leader, ms. An election is over by then, so this node may
 * be the only one without a leader, and the client needs the rest of its time to ask another.
 */
const LEADER_WAIT_MS = 3_000;
/** After this part of that time, a read begins to test whether a quorum answers at all, ms. */
const PROBE_AFTER_MS = 1_000;

export interface CallOptions {
  readonly client: Client;
  /** Returns how many bytes the result may have. Called when the result is ready to be written. */
  readonly maxBytes?: () => number;
}

/** What all calls of a node share. */
interface Host {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly guard: Guard;
  readonly answers: AnswerMemory;
}

/** One running call, as its handler sees it. */
export class CallContext implements RpcContext {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly authorization: Authorization;
  readonly subscriber: Subscriber | null;
  readonly principal: string | null;
  readonly by: string;
  readonly request: RequestRef | null = null;
  /** The deadline, on the clock. */
  readonly endMs: number;
  readonly #host: Host;
  readonly #maxBytes: CallOptions['maxBytes'];
  /** The call's places in queues. It is created when the call first joins one, and most calls join none. */
  #permit: Permit | null = null;
  #hasEnded = false;

  constructor(host: Host, { client, maxBytes }: CallOptions, { deadlineMs, requestId }: Params) {
    const { principal } = client.authorization;
    this.#host = host;
    this.#maxBytes = maxBytes;
    this.node = host.node;
    this.clock = host.clock;
    this.authorization = client.authorization;
    this.subscriber = client.subscriber;
    this.principal = principal === ANONYMOUS ? null : (principal?.name ?? null);
    this.by = this.principal ?? ANONYMOUS.name;
    this.endMs = host.clock.now() + deadlineMs;
    if (requestId !== undefined) {
      const request = parseRequestId(requestId);
      this.request =
        this.principal === null
          ? request
          : { session: request.session, n: request.n, principal: this.principal };
    }
  }

  get scope(): Scope {
    return new Scope(this.authorization.principal);
  }

  get authMode(): RpcContext['authMode'] {
    return this.#host.guard.config.mode;
  }

  remainingMs(): number {
    return Math.max(1, Math.floor(this.endMs - ANSWER_MS - this.clock.now()));
  }

  catchUp(): Promise<void> {
    const barrier = this.authorization.readBarrier(this.remainingMs());
    if (!this.subscriber?.followsNodes || this.remainingMs() <= LEADER_WAIT_MS) return barrier;
    return within(this.clock, PROBE_AFTER_MS, barrier, () =>
      Promise.race([barrier, this.#requireQuorum().then(() => barrier)]),
    );
  }

  /** A node that is only behind or busy passes this, since it waits for no entry. */
  async #requireQuorum(): Promise<void> {
    try {
      await this.node.confirmLeadership(LEADER_WAIT_MS - PROBE_AFTER_MS);
    } catch (error) {
      if (!(error instanceof EvenkeelError) || error.code !== 'deadline_exceeded') throw error;
      throw new EvenkeelError(
        'unavailable',
        `${this.node.nodeId} gets no answer from a quorum: ask another node`,
      );
    }
  }

  mintToken(): ReturnType<Guard['mintToken']> {
    return this.#host.guard.mintToken();
  }

  /**
   * Returns the function that waits for a turn to build a large result. It is bound, because handlers take it
   * out of the context.
   */
  get admitLarge(): () => Promise<void> {
    return async () => {
      await this.#enter(inSeries(this.authorization.quota.turns, this.#host.answers.large));
      if ((this.#maxBytes?.() ?? 1) > 0) return;
      throw new EvenkeelError(
        'limit_exceeded',
        'earlier results fill the batch: send this request on its own',
      );
    };
  }

  propose(command: Command): Promise<Proposed> {
    const { proposals } = this.authorization.quota;
    if (proposals === null) return this.#proposeNow(command);
    return this.#enter(proposals).then((leave) => this.#proposeNow(command).finally(leave));
  }

  askLeader<K extends keyof LeaderServices>(service: K, params: ParamsOf<K>): Promise<AnswerOf<K>> {
    return this.node.askLeader(service, params, this.remainingMs());
  }

  /** Gives up the call's places in all queues. A handler that is still running gets no new one. */
  end(): void {
    this.#hasEnded = true;
    this.#permit?.leave();
  }

  #proposeNow(command: Command): Promise<Proposed> {
    const { by, request } = this;
    const lapse = this.authorization.refusal();
    if (lapse !== null) return Promise.reject(lapse);
    const deadlineMs = this.remainingMs();
    const leaderWaitMs = this.subscriber?.followsNodes ? LEADER_WAIT_MS : undefined;
    return this.node.propose(command, { deadlineMs, leaderWaitMs, by, ...(request !== null && { request }) });
  }

  #enter(gate: Gate): Promise<() => void> {
    this.#permit ??= new Permit();
    if (this.#hasEnded) this.#permit.leave();
    return this.#permit.enter(gate);
  }
}
