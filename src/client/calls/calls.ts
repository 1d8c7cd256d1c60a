import type { Agent } from 'node:http';
import type { Server } from 'node:net';
import { EvenkeelError } from '../../errors.ts';
import { describeThrown } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep } from '../../platform/waits.ts';
import { deadlineFor } from '../../protocol/index.ts';
import { mayHaveBegun } from '../begun.ts';
import { checkOptions } from '../connecting/option-checks.ts';
import { UPGRADE_RULES } from '../http/options.ts';
import { shardOf, parseResource } from '../keys.ts';
import type { Caller, Target } from '../router/routes.ts';
import type { Owners } from '../worker/owners.ts';
import type { WorkerSession } from '../worker/session.ts';
import { withTicket, type Ticket } from '../worker/tickets.ts';
import { Inbox } from './inbox.ts';
import { watchForLinks } from './link-reception.ts';
import { Links } from './links.ts';
import {
  decodeError,
  deniesBeginning,
  errorReply,
  MAY_CALL,
  noHandler,
  notBegun,
  type Call,
  type Reply,
} from './messages.ts';
import { OpenCalls } from './open-calls.ts';
import { CALL_LIMITS, type CallOptions } from './options.ts';
import { OtherWorkers } from './other-workers.ts';
import { Pace } from './pace.ts';
import { inSpan, traceHeaders } from './traces.ts';
import { decodeValue, encodeValue } from './values.ts';

/** The longest time limit, which is that of a timer, ms. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;
const RECHECK_MS = 20;
/** How long a worker has to say whether it may still call, ms. */
const QUESTION_MS = 1_000;

const NO_OPTIONS: CallOptions = {};

/** A call as the program has made it. */
interface Order<Name> {
  readonly resource: Name;
  readonly key: string;
  readonly json: string;
  readonly options: CallOptions;
  readonly endMs: number;
  readonly shard: number;
  readonly bytes: number;
}

/** One call on its way through its attempts. */
interface Journey<Name> {
  readonly resource: Name;
  readonly call: Call;
  readonly options: CallOptions;
  readonly endMs: number;
  readonly pace: Pace;
  /** Whether the handler may have begun in an attempt that has failed. */
  mayHaveBegun: boolean;
}

/** The caller's end of the calls of a worker with `onCall`. */
export class Calls<Name extends string, State> {
  readonly #session: WorkerSession<Name, State>;
  readonly #owners: Owners;
  readonly #inbox: Inbox<Name, State>;
  readonly #links: Links;
  /** The resources that have a handler. */
  readonly #resources = new Map<string, { key: string; shards: number; open: OpenCalls }>();
  /** The pace of each depth of calls, so that the calls of handlers do not wait behind the rush that has led to them. */
  readonly #paces: Pace[] = [];
  /** The agent of `serve`, for the calls that name none. */
  #agent: Agent | undefined;
  /** The calls that have not ended. */
  readonly #open = new Set<object>();

  constructor(session: WorkerSession<Name, State>, owners: Owners) {
    const { connecting, options, monitor } = session;
    this.#session = session;
    this.#owners = owners;
    this.#inbox = new Inbox(session);
    this.#links = new Links({
      id: options.id,
      address: options.address ?? '',
      clock: connecting.clock,
      owners,
      take: (call, waitMs, lane) => this.#inbox.take(call, waitMs, lane),
      mayCall: () => session.mayStillCall,
      onReached: () => monitor.requests.hopReceived(),
      onMissed: (owner) => monitor.requests.hopFailed(owner),
    });
    for (const name of Object.keys(options.resources) as Name[]) {
      const [{ key }, { shards }] = [parseResource(name), options.resources[name]];
      if (options.onCall?.[name] !== undefined)
        this.#resources.set(name, { key, shards, open: new OpenCalls() });
    }
    const others = new OtherWorkers({
      clock: connecting.clock,
      list: () => owners.routes.callersOf(owners.resources).filter((worker) => !owners.isSelf(worker)),
      ask: (worker) => this.#askIfMayCall(worker),
    });
    session.othersMayCall = () => others.mayCall();
    owners.watch();
    unawaited(session.stopped.then(() => this.#links.workerStopped()));
  }

  /** Takes links on a server of `serve`, also if it gets its connections without listening. */
  serve(server: Server, agent: Agent | undefined): void {
    watchForLinks(server);
    this.#agent ??= agent;
  }

  /**
   * Waits for the calls that are open now. Later ones are not awaited, since a program may go on making them. Returns how many
   * are still open at the time limit.
   */
  async drain(limitMs: number): Promise<number> {
    const awaited = [...this.#open];
    const countOpen = (): number => awaited.filter((call) => this.#open.has(call)).length;
    await this.#waitWhile(() => countOpen() > 0, limitMs);
    return countOpen();
  }

  /** Waits until other workers have read their last replies. The end of the process would discard those that are still buffered. */
  flush(limitMs: number): Promise<void> {
    return this.#waitWhile(() => this.#links.isClosing, limitMs);
  }

  async #waitWhile(holds: () => boolean, limitMs: number): Promise<void> {
    const { clock } = this.#session.connecting;
    const endMs = clock.now() + limitMs;
    // It waits at least once, since a link closes only in the next turn of the event loop.
    do await sleep(clock, RECHECK_MS);
    while (holds() && clock.now() < endMs);
  }

  /**
   * A fan-out blocks the event loop for as long as this method takes for all its calls, and most of that is the memory that
   * each keeps. So a call that must wait is one record and one promise, and this method is not `async`.
   */
  call(resource: Name, key: string, message: unknown, options?: CallOptions): Promise<unknown> {
    try {
      const order = this.#check(resource, key, message, options);
      return withTicket((ticket) => this.#enter(order, ticket));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #check(resource: Name, key: string, message: unknown, given: CallOptions | undefined): Order<Name> {
    const { connecting, failoverMs } = this.#session;
    const table = this.#resources.get(resource);
    if (table === undefined) throw noOwnHandler(resource);
    if (given !== undefined) checkOptions('call', given, UPGRADE_RULES);
    const options = given ?? NO_OPTIONS;
    const endMs =
      connecting.clock.now() + Math.min(options.timeoutMs ?? deadlineFor(failoverMs), MAX_TIMEOUT_MS);
    const shard = shardOf(key, table.shards);
    const keyBytes = Buffer.byteLength(key);
    const json = encodeValue(message, 'call: the message', keyBytes);
    const bytes = Buffer.byteLength(json) + keyBytes;
    table.open.begin(shard, bytes);
    const order = { resource, key, json, options, endMs, shard, bytes };
    this.#open.add(order);
    return order;
  }

  #enter(order: Order<Name>, ticket: Ticket | undefined): Promise<unknown> {
    const pace = (this.#paces[ticket?.depth ?? 0] ??= new Pace(this.#session.connecting.clock));
    const turn = pace.enter(order.bytes);
    return turn === null
      ? this.#make(order, ticket, pace, false)
      : turn.then(this.#make.bind(this, order, ticket, pace, true));
  }

  async #make(
    order: Order<Name>,
    ticket: Ticket | undefined,
    pace: Pace,
    hasWaited: boolean,
  ): Promise<unknown> {
    const { resource, key, json, options, endMs } = order;
    const { ordered, maxQueued } = options;
    const table = this.#resources.get(resource)!;
    try {
      return await inSpan({ kind: 'client', resource }, async () => {
        if (ticket !== undefined && ticket.depth >= CALL_LIMITS.depth) throw tooDeep();
        if (hasWaited && this.#session.connecting.clock.now() >= endMs) throw notBegun('late');
        const call = { resource: table.key, key, json, ordered, maxQueued, ticket, trace: traceHeaders() };
        return this.#send({ resource, call, options, endMs, pace, mayHaveBegun: false });
      });
    } finally {
      table.open.end(order.shard, order.bytes);
      this.#open.delete(order);
    }
  }

  async #send(journey: Journey<Name>): Promise<unknown> {
    const [kind, json] = await this.#findOwner(journey).catch((error: unknown) => {
      this.#session.monitor.requestGivenUp();
      throw givenUp(error, journey.mayHaveBegun);
    });
    if (kind === 'answer') return decodeValue(json);
    const error = decodeError(json);
    throw journey.mayHaveBegun && deniesBeginning(error) ? givenUp(error, true) : error;
  }

  /** Returns the first final reply. A key of this worker needs no routes, which the worker may lack while the nodes are unreachable. */
  async #findOwner(journey: Journey<Name>): Promise<Reply> {
    const { connecting, monitor } = this.#session;
    const { resource, key, ticket } = journey.call;
    const { idempotent } = journey.options;
    try {
      if (this.#session.owns(journey.resource, key) !== null) return await this.#attempt(journey, null);
    } catch (error) {
      if (journey.mayHaveBegun && idempotent !== true) throw error;
    }
    const timeoutMs = Math.max(1, Math.ceil(journey.endMs - connecting.clock.now()));
    monitor.requestForwarded();
    return this.#owners.send(
      { resource, key, timeoutMs, idempotent, orLeaving: ticket !== undefined },
      (target) => this.#attempt(journey, target),
    );
  }

  /** Returns a final reply, or rejects with an error that says whether the handler may have begun. */
  async #attempt(journey: Journey<Name>, target: Target | null): Promise<Reply> {
    try {
      const reply = await this.#deliver(journey, target);
      if (reply[0] === 'elsewhere') throw decodeError(reply[1]);
      return reply;
    } catch (error) {
      journey.mayHaveBegun ||= mayHaveBegun(error);
      // The calls of a rush fail together if their owner dies.
      await journey.pace.enter(0);
      throw error;
    }
  }

  /** @param target `null` stands for this worker. */
  #deliver({ resource, call: made, options, endMs }: Journey<Name>, target: Target | null): Promise<Reply> {
    const owners = this.#owners;
    const { ticket } = made;
    const call =
      ticket && this.#session.isStopping ? { ...made, ticket: { ...ticket, isStopping: true } } : made;
    if (target === null || owners.isSelf(target) || this.#session.owns(resource, call.key) !== null)
      return this.#inbox.take(call, endMs - this.#session.connecting.clock.now());
    const hopKey = owners.routes.callKeyOf(target);
    if (hopKey === undefined) return Promise.resolve(errorReply(noHandler(target.leader, resource)));
    const link = this.#links.to(target, hopKey, options.agent ?? this.#agent);
    return owners.deliver(call.resource, target, link.deliveryOf(call, endMs));
  }

  async #askIfMayCall(worker: Caller): Promise<boolean> {
    const link = this.#links.to(worker, this.#owners.routes.callKeyOf(worker) ?? '', this.#agent);
    const [kind, json] = await link
      .deliveryOf(MAY_CALL, this.#session.connecting.clock.now() + QUESTION_MS)
      .run();
    if (kind !== 'answer') throw decodeError(json);
    return decodeValue(json) === true;
  }
}

export function noOwnHandler(resource: unknown): EvenkeelError {
  return new EvenkeelError('invalid_argument', `call: this worker has no onCall for ${String(resource)}`);
}

/** Returns the error for a call that no handler has answered. Its code says only whether one may have begun. */
function givenUp(cause: unknown, isUncertain: boolean): EvenkeelError {
  const data = cause instanceof EvenkeelError ? cause.data : {};
  return isUncertain
    ? new EvenkeelError('outcome_unknown', describeThrown(cause), { ...data, outcome: 'unknown' })
    : new EvenkeelError('unavailable', describeThrown(cause), data);
}

function tooDeep(): EvenkeelError {
  const message = `call: ${CALL_LIMITS.depth} handlers have led to this call, so they seem to call each other in a circle`;
  return new EvenkeelError('limit_exceeded', message, { reason: 'too_deep' });
}
