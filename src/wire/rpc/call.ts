import type { Clock, Timer } from '../../platform/clock.ts';
import { ANONYMOUS, type Guard } from '../../access/index.ts';
import { reported, type ControlNode } from '../../node/index.ts';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../errors.ts';
import { withoutSecrets } from '../../platform/text/secrets.ts';
import { inSeries } from '../../platform/semaphore.ts';
import { CallSlots, type Client } from './limits/call-slots.ts';
import { AnswerMemory, type Reply } from './limits/answer-memory.ts';
import type { Answer, CommonParams, RpcContext, RpcMethod } from './method.ts';
import { Ticket } from './limits/ticket.ts';

/**
 * A call's own requests to other nodes end this much before its deadline, so that their errors, which say more, arrive
 * first.
 */
const ANSWER_MS = 10;

/** An error in the form in which every surface sends it. */
export interface WireError {
  readonly code: number;
  readonly message: string;
  readonly data: { readonly code: ErrorCode; readonly retriable: boolean } & Readonly<
    Record<string, unknown>
  >;
}

export interface CallOptions {
  readonly client: Client;
  /** Returns how many bytes the result may have. Called when the result is ready to be written. */
  readonly maxBytes?: () => number;
}

export interface CallerOptions {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly guard: Guard;
  /** Called with every internal error. */
  onFault(error: unknown, method: string): void;
}

/** Runs the methods of the registry, with the same roles, audit, deadlines, limits, envelope and errors on every surface. */
export class Caller {
  readonly #options: CallerOptions;
  /** Shared by all surfaces. */
  readonly answers: AnswerMemory;
  readonly #slots = new CallSlots();

  constructor(options: CallerOptions) {
    this.#options = options;
    this.answers = new AnswerMemory(options.clock);
  }

  get guard(): Guard {
    return this.#options.guard;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  /** Reports an internal error. */
  fault(error: unknown, where: string): void {
    this.#options.onFault(error, where);
  }

  /**
   * Runs a method. Resolves with the whole result as text, `{revision, term, leaderId, …}`; rejects with an
   * EvenkeelError.
   */
  call(method: RpcMethod, params: unknown, options: CallOptions): Promise<Reply> {
    const { node, clock } = this.#options;
    const beganAtMs = clock.now();
    return reported(this.#answer(method, params, options), (ending) =>
      node.activity.emit('called', method.name, ending, clock.now() - beganAtMs),
    );
  }

  async #answer(method: RpcMethod, params: unknown, options: CallOptions): Promise<Reply> {
    const { client } = options;
    const { pass } = client;
    const audited = { method: method.name, params };
    pass.require(method.role, audited);
    const ticket = new Ticket();
    let free = (): void => {};
    try {
      free = this.#slots.take(client, method.name);
      const answer = await this.#withDeadline(method, params, { ...options, ticket });
      const reply = await this.answers.write(answer, options.maxBytes?.(), pass.quota);
      if (method.kind === 'write') pass.record(audited, 'ok', answer.revision);
      return reply;
    } catch (thrown) {
      const error = this.#explain(method, thrown);
      if (method.kind === 'write' || error.code === 'unauthenticated') pass.record(audited, error.code);
      if (error.code === 'overloaded') client.onOverload?.();
      throw error;
    } finally {
      ticket.leave();
      free();
    }
  }

  /** Returns an error with the fields that every surface adds: the leader and this node's revision. */
  describe(error: EvenkeelError): WireError {
    const { node } = this.#options;
    const { leaderId } = node.leadership();
    const data = {
      // Like the message, the data may repeat what the caller sent.
      ...(JSON.parse(withoutSecrets(JSON.stringify(error.data))) as object),
      code: error.code,
      retriable: error.retriable,
      ...(leaderId !== null && { leader: leaderId }),
      revision: node.state.revision,
    };
    return { code: ERRORS[error.code].rpc, message: withoutSecrets(error.message), data };
  }

  #explain(method: RpcMethod, error: unknown): EvenkeelError {
    if (error instanceof EvenkeelError) return this.#withOutcome(method, error);
    this.#options.onFault(error, method.name);
    const text = `${method.name} failed with an internal error: look for it in the log of this node`;
    return new EvenkeelError('internal', text);
  }

  async #withDeadline(
    method: RpcMethod,
    params: unknown,
    options: CallOptions & { readonly ticket: Ticket },
  ): Promise<Answer> {
    const { clock } = this.#options;
    let timer: Timer | null = null;
    try {
      const answer = await new Promise<Answer>((resolve, reject) => {
        const start = (common: CommonParams): RpcContext => {
          const { deadlineMs } = common;
          const expire = (): void => {
            const message = `${method.name} took longer than its deadline of ${deadlineMs} ms`;
            reject(new EvenkeelError('deadline_exceeded', message));
          };
          timer = clock.setTimeout(expire, deadlineMs);
          return this.#context(common, options);
        };
        method.run(params, start).then(resolve, reject);
      });
      if (method.isDocument) return answer;
      const { node } = this.#options;
      const { term, leaderId } = node.leadership();
      return { revision: node.state.revision, term, leaderId, ...answer };
    } finally {
      if (timer !== null) clock.clearTimeout(timer);
    }
  }

  #context(
    { deadlineMs, request: given }: CommonParams,
    { client: { pass, subscriber }, maxBytes, ticket }: CallOptions & { readonly ticket: Ticket },
  ): RpcContext {
    const { node, clock, guard } = this.#options;
    const principal = pass.principal === ANONYMOUS ? null : (pass.principal?.name ?? null);
    const request = given === null || principal === null ? given : { ...given, principal };
    const by = principal ?? ANONYMOUS.name;
    const startedAt = clock.now();
    const remainingMs = (): number =>
      Math.max(1, Math.floor(startedAt + deadlineMs - ANSWER_MS - clock.now()));
    return {
      node,
      clock,
      pass,
      principal,
      by,
      mintToken: () => guard.mintToken(),
      request,
      subscriber,
      remainingMs,
      admitLarge: async () => {
        await ticket.enter(inSeries(pass.quota.turns, this.answers.large));
        if ((maxBytes?.() ?? 1) > 0) return;
        throw new EvenkeelError(
          'limit_exceeded',
          'earlier results fill the batch: send this request on its own',
        );
      },
      propose: async (command) => {
        const leave = pass.quota.proposals === null ? null : await ticket.enter(pass.quota.proposals);
        try {
          const lapse = pass.refusal();
          if (lapse !== null) throw lapse;
          return await node.propose(command, {
            deadlineMs: remainingMs(),
            by,
            ...(request !== null && { request }),
          });
        } finally {
          leave?.();
        }
      },
      askLeader: (service, asked) => node.askLeader(service, asked, remainingMs()),
    };
  }

  /** Adds `outcome: unknown` to the error of a write that may still take effect after its deadline. */
  #withOutcome(method: RpcMethod, error: EvenkeelError): EvenkeelError {
    const uncertain = error.code === 'deadline_exceeded' || error.code === 'outcome_unknown';
    if (method.kind !== 'write' || !uncertain || error.data['outcome'] !== undefined) return error;
    return new EvenkeelError(error.code, error.message, { ...error.data, outcome: 'unknown' });
  }
}
