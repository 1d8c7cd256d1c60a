import type { ErrorCode } from '../../../src/errors.ts';
import type { WatchedAssignment, WatchedBroker } from '../../../src/protocol/index.ts';
import { assignment, broker } from '../rows.ts';
import { ScriptedNet, type Message, type ScriptedConnection } from './scripted-net.ts';
import { VirtualClock } from './virtual-clock.ts';

/** Fields that replace those of the usual answer, the code of an error, or no answer. */
export type Reply = Message | ErrorCode | 'silence';

/** An active row at epoch 5, as a watch shows it. The first copy leads. */
export function shownRow(
  shard: string,
  replicas: readonly string[],
  fields: Partial<WatchedAssignment> = {},
): WatchedAssignment {
  return { ...assignment(shard, replicas, { generation: 5, epoch: 5 }), resourceRevision: 1, ...fields };
}

/** A live broker as a watch shows it. */
export function shownBroker(id: string, fields: Partial<WatchedBroker> = {}): WatchedBroker {
  return { ...broker(id), addresses: { copy: `${id}:1` }, labels: {}, storeId: `store-${id}`, ...fields };
}

/** Stands for every node of a cluster. It accepts each request, unless the test has planned another reply. */
export abstract class ScriptedNode {
  readonly clock = new VirtualClock({ thorough: true });
  readonly net = new ScriptedNet(this.clock);
  readonly requests: (Message & { readonly atMs: number })[] = [];
  /** By the name of a request: the reply to all of them for which `next` has planned none. */
  readonly always: Record<string, Reply> = {};
  readonly #planned = new Map<string, Reply[]>();

  constructor() {
    this.net.onSent = (request, connection) => {
      this.requests.push({ ...request, atMs: this.clock.now(), via: connection.remoteAddress });
      const name = nameOf(request);
      const reply = this.#planned.get(name)?.shift() ?? this.always[name] ?? {};
      this.clock.defer(() => this.reply(request, reply, connection));
    };
  }

  /** Plans the replies to the next requests of this name. */
  next(name: string, ...replies: Reply[]): void {
    this.#planned.set(name, replies);
  }

  asked(name: string): ScriptedNode['requests'] {
    return this.requests.filter((request) => nameOf(request) === name);
  }

  reply(request: Message | undefined, reply: Reply = {}, to: ScriptedConnection = this.net.last): void {
    if (request === undefined) throw new Error('there is no such request');
    if (reply === 'silence' || to.closedWith !== null) return;
    const body = typeof reply === 'string' ? this.refusal(reply) : this.answer(request, reply);
    to.say({ id: request['id'], ...body });
  }

  protected abstract answer(request: Message, fields: Message): Message;
  protected abstract refusal(code: ErrorCode): Message;
}

const nameOf = (request: Message): string => String(request['type'] ?? request['method']);

/** Speaks the protocol of brokers: a heartbeat each second, and a lease of four. */
export class NodeForBrokers extends ScriptedNode {
  incarnation = 0;
  revision = 10;

  /** Sends a whole snapshot at the next revision. */
  snapshot(assignments: readonly WatchedAssignment[], brokers: readonly WatchedBroker[] = []): void {
    const revision = ++this.revision;
    this.net.last.say({ type: 'watch.snapshot', watchId: 1, revision, assignments, brokers, done: true });
  }

  /** Sends a changed row at the next revision. */
  change(row: WatchedAssignment | WatchedBroker): void {
    const change = 'shard' in row ? { kind: 'assignment', assignment: row } : { kind: 'broker', broker: row };
    this.net.last.say({ type: 'watch.changes', watchId: 1, revision: ++this.revision, changes: [change] });
  }

  protected answer(request: Message, fields: Message): Message {
    const type = nameOf(request);
    const usual = { type: `${type}.ok`, lifecycle: 'live', leaseMs: 4_000, term: 1, revision: this.revision };
    if (type === 'register') {
      const incarnation = request['incarnation'] ?? ++this.incarnation;
      return { ...usual, incarnation, lineage: 7, heartbeatMs: 1_000, marginMs: 500, ...fields };
    }
    const shards = (request['shards'] ?? []) as { shard: string }[];
    const results = shards.map(({ shard }) => ({ shard, result: 'accepted' }));
    return { ...usual, starts: 0, results, ...fields };
  }

  protected refusal(code: ErrorCode): Message {
    return { type: 'error', error: { code, message: `the node says ${code}` } };
  }
}

/** Speaks JSON-RPC. */
export class NodeForAdmins extends ScriptedNode {
  #sessions = 0;

  notify(method: string, params: object): void {
    this.net.last.say({ method, params });
  }

  protected answer(request: Message, fields: Message): Message {
    const session = nameOf(request) === 'session.open' && { session: ++this.#sessions };
    return { result: { revision: 7, ...session, ...fields } };
  }

  protected refusal(code: ErrorCode): Message {
    return { error: { message: `the node says ${code}`, data: { code } } };
  }
}
