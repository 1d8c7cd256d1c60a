import type { Guard } from '../../access/index.ts';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../errors.ts';
import type { ControlNode } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { withoutSecrets } from '../../platform/text/secrets.ts';
import { within } from '../../platform/waits.ts';
import { CallContext, type CallOptions } from './context.ts';
import { AnswerMemory, type Reply } from './limits/answer-memory.ts';
import { CallSlots } from './limits/call-slots.ts';
import type { MethodResult, Params, RpcContext, RpcMethod } from './method.ts';
import { METHOD_REACH } from './reach.ts';

/** An error in the form in which every surface sends it. */
export interface WireError {
  readonly code: number;
  readonly message: string;
  readonly data: { readonly code: ErrorCode; readonly retriable: boolean } & Readonly<
    Record<string, unknown>
  >;
}

export interface CallerOptions {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly guard: Guard;
  /** Called with every internal error. */
  readonly onFault: (error: unknown, method: string) => void;
}

/** Runs the methods of the registry, with the same roles, audit, deadlines, limits, envelope and errors on every surface. */
export class Caller {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly guard: Guard;
  /** The memory for unread answers, which all surfaces share. */
  readonly answers: AnswerMemory;
  /** Reports an internal error. */
  readonly fault: (error: unknown, where: string) => void;
  readonly #slots = new CallSlots();

  constructor({ node, clock, guard, onFault }: CallerOptions) {
    this.node = node;
    this.clock = clock;
    this.guard = guard;
    this.answers = new AnswerMemory(clock);
    this.fault = onFault;
  }

  /**
   * Runs a method. Resolves with the whole result as text, `{revision, term, leaderId, …}`; rejects with an
   * EvenkeelError. `limits/README.md` shows the limits before, in and after these steps.
   */
  async call(method: RpcMethod, raw: unknown, options: CallOptions): Promise<Reply> {
    const { node, clock } = this;
    const { client } = options;
    const { authorization } = client;
    const beganAtMs = clock.now();
    const audited = { method: method.name, params: raw };
    let isAuthorized = false;
    let freeSlot: (() => void) | undefined;
    let context: CallContext | undefined;
    let isDryRun = false;
    let ending: 'ok' | ErrorCode = 'ok';
    try {
      // 1. Authorize. This step audits its own denials.
      authorization.require(
        method.role,
        audited,
        () => METHOD_REACH.get(method.name)?.(method.parse(raw) as object, node.state) ?? null,
      );
      isAuthorized = true;
      // 2. Admit.
      freeSlot = this.#slots.take(client, method.name);
      // 3. Parse.
      const params = method.parse(raw);
      isDryRun = 'dryRun' in params && params.dryRun === true;
      // 4. Start the deadline.
      context = new CallContext(this, options, params);
      // 5. Handle. Only a call that has to wait gets a timer.
      const work = handle(method, context, params);
      const answer =
        work instanceof Promise
          ? await within(clock, context.endMs - clock.now(), work, () => tooLate(method, params))
          : work;
      const result = method.isDocument ? answer : this.#withEnvelope(answer);
      const reply =
        this.answers.writeShort(result) ??
        (await this.answers.write(result, options.maxBytes?.(), authorization.quota));
      // 6. Audit.
      if (method.kind === 'write') authorization.record(audited, 'ok', result.revision);
      return reply;
    } catch (thrown) {
      const error = this.#explain(method, thrown, isDryRun);
      ending = error.code;
      if (isAuthorized && (method.kind === 'write' || ending === 'unauthenticated'))
        authorization.record(audited, ending);
      if (isAuthorized && ending === 'overloaded') client.onOverload?.();
      throw error;
    } finally {
      context?.end();
      freeSlot?.();
      node.activity.emit('called', method.name, ending, clock.now() - beganAtMs);
    }
  }

  /** Returns an error with the fields that every surface adds: the leader and this node's revision. */
  describe(error: EvenkeelError): WireError {
    const { node } = this;
    const { leaderId } = node.leadership();
    const data = {
      // Secrets are removed from the data too, because it may repeat what the caller sent.
      ...(JSON.parse(withoutSecrets(JSON.stringify(error.data))) as object),
      code: error.code,
      retriable: error.retriable,
      ...(leaderId !== null && { leader: leaderId }),
      revision: node.state.revision,
    };
    return { code: ERRORS[error.code].rpc, message: withoutSecrets(error.message), data };
  }

  #explain(method: RpcMethod, error: unknown, isDryRun: boolean): EvenkeelError {
    if (error instanceof EvenkeelError) return isDryRun ? error : withOutcome(method, error);
    this.fault(error, method.name);
    const text = `${method.name} failed with an internal error: look for it in the log of this node`;
    return new EvenkeelError('internal', text);
  }

  #withEnvelope(answer: MethodResult): MethodResult {
    const { term, leaderId } = this.node.leadership();
    return { revision: this.node.state.revision, term, leaderId, ...answer };
  }
}

/**
 * Runs the handler. Before a linearizable read, the node catches up with the Raft leader. It does the same
 * before a write whose token may have been revoked.
 */
function handle(
  method: RpcMethod,
  context: RpcContext,
  params: Params,
): MethodResult | Promise<MethodResult> {
  const { authorization } = context;
  const mustCatchUp =
    method.kind === 'read'
      ? !method.isDocument && params.consistency === 'linearizable'
      : authorization.mayBeRevoked();
  if (!mustCatchUp) return method.handle(context, params);
  return context.catchUp().then(() => method.handle(context, params));
}

function tooLate({ name }: RpcMethod, { deadlineMs }: Params): Promise<never> {
  const message = `${name} took longer than its deadline of ${deadlineMs} ms`;
  return Promise.reject(new EvenkeelError('deadline_exceeded', message));
}

/** Adds `outcome: unknown` to the error of a write that may still take effect after its deadline. */
function withOutcome(method: RpcMethod, error: EvenkeelError): EvenkeelError {
  const uncertain = error.code === 'deadline_exceeded' || error.code === 'outcome_unknown';
  if (method.kind !== 'write' || !uncertain || error.data['outcome'] !== undefined) return error;
  return new EvenkeelError(error.code, error.message, { ...error.data, outcome: 'unknown' });
}
