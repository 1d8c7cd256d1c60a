import { AsyncLocalStorage } from 'node:async_hooks';
import { EvenkeelError } from '../../errors.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { outcomeUnknown, tooLate } from '../begun.ts';
import { parseResource } from '../keys.ts';
import { runInTime } from '../worker/run-in-time.ts';
import type { ScopedWork } from '../worker/scopes.ts';
import type { WorkerSession } from '../worker/session.ts';
import { Lane, type Waiting } from './lane.ts';
import {
  deniesBeginning,
  encodeError,
  errorReply,
  noHandler,
  notBegun,
  refusal,
  type Call,
  type Reply,
} from './messages.ts';
import { inSpan } from './traces.ts';
import { decodeValue, encodeValue } from './values.ts';

/** How many calls begin in one turn of the event loop, and for how long. A rush would otherwise keep heartbeats out. */
const TURN = { calls: 64, ms: 5 };

/** The owner's end of calls, local and remote. It runs each call's handler, and replies by the call's time limit. */
export class Inbox<Name extends string, State> {
  readonly #session: WorkerSession<Name, State>;
  /** The program's name for each resource, by the resource's key. */
  readonly #names: ReadonlyMap<string, Name>;
  readonly #ownLane: Lane;
  /** The lanes whose next call may be able to begin. They take turns, so one caller's rush does not delay the others. */
  readonly #due = new Set<Lane>();
  #isTurnDue = false;
  /** A handler must not see the async context of its caller, which it would have only if the key is local. */
  readonly #inOwnContext = AsyncLocalStorage.snapshot();

  constructor(session: WorkerSession<Name, State>) {
    this.#session = session;
    this.#ownLane = new Lane(session.connecting.clock, null);
    const names = Object.keys(session.options.resources) as Name[];
    this.#names = new Map(names.map((name) => [parseResource(name).key, name]));
  }

  /** Resolves with the reply within `waitMs`, and never rejects. The handler begins in a later turn of the event loop. */
  take(call: Call, waitMs: number, lane = this.#ownLane): Promise<Reply> {
    return new Promise((reply) => {
      lane.add({ call, endMs: this.#session.connecting.clock.now() + waitMs, reply });
      this.#schedule(lane);
    });
  }

  #schedule(lane: Lane): void {
    this.#due.add(lane);
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#session.connecting.clock.defer(() => this.#inOwnContext(() => this.#turn()));
  }

  #turn(): void {
    const { clock } = this.#session.connecting;
    const endMs = clock.now() + TURN.ms;
    let left = Math.min(
      TURN.calls,
      this.#due.values().reduce((sum, { size }) => sum + size, 0),
    );
    for (const lane of this.#due) {
      if (lane.size > 0 && (left === 0 || clock.now() >= endMs)) break;
      this.#due.delete(lane);
      const waiting = lane.next(() => this.#schedule(lane));
      if (waiting === undefined) continue;
      left--;
      if (lane.size > 0) this.#due.add(lane);
      unawaited(this.#run(waiting).then(waiting.reply, (thrown) => waiting.reply(errorReply(thrown))));
    }
    this.#isTurnDue = this.#due.size > 0;
    if (this.#isTurnDue) clock.defer(() => this.#turn());
  }

  async #run(waiting: Waiting): Promise<Reply> {
    const { call, endMs } = waiting;
    const { key } = call;
    const { connecting, options, monitor } = this.#session;
    const resource = this.#names.get(call.resource);
    if (resource === undefined) return refusal(`worker ${options.id} does not work on this resource`);
    if (options.onCall?.[resource] === undefined && this.#session.owns(resource, key) !== null)
      throw noHandler(options.id, resource);
    if (call.ticket !== undefined) this.#session.noteCall(resource, key);
    const work = this.#workOf(resource, waiting);
    const outcome =
      connecting.clock.now() >= endMs
        ? 'late'
        : await runInTime(this.#session, { resource, key, work, admission: call, endMs });
    if (typeof outcome === 'object') return ['answer', outcome.value ?? ''];
    if (outcome !== 'not_owner') throw notBegun(outcome);
    monitor.requestRefused();
    return refusal(`worker ${options.id} does not own the key`, this.#session.ownerOf(resource, key));
  }

  /** The work lasts as long as the handler, also if the caller has its reply earlier. So it keeps its turn and its shard. */
  #workOf(resource: Name, { call, endMs, reply }: Waiting): ScopedWork<Name, State, string> {
    const { connecting, options } = this.#session;
    const { clock } = connecting;
    return async (shard, { scope, count }) => {
      const handler = options.onCall?.[resource];
      if (handler === undefined) throw noHandler(options.id, resource);
      const timer = clock.setTimeout(
        () => {
          count('failed');
          reply(errorReply(tooSlow(resource)));
        },
        Math.max(0, endMs - clock.now()),
      );
      // An answer after the shard has stopped waiting could acknowledge a change that was lost.
      const release = scope.hold(() => shard.signal.aborted && reply(['elsewhere', encodeError(tooLate())]));
      const answer = async (): Promise<string> => {
        const returned = await handler(decodeValue(call.json), Object.assign(shard, { key: call.key }));
        return encodeValue(returned, 'the handler has run, but its answer');
      };
      try {
        return await inSpan({ kind: 'server', resource, caller: call.trace }, answer);
      } catch (thrown) {
        count('failed');
        throw deniesBeginning(thrown) ? outcomeUnknown(thrown) : thrown;
      } finally {
        clock.clearTimeout(timer);
        scope.checkLease();
        release();
      }
    };
  }
}

function tooSlow(resource: string): EvenkeelError {
  const message = `the handler of ${resource} has not returned within timeoutMs: it is slow, or two keys wait for each other's calls`;
  return new EvenkeelError('outcome_unknown', message, { outcome: 'unknown', reason: 'slow_handler' });
}
