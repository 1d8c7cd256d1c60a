import type { Clock } from '../../platform/clock.ts';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../errors.ts';
import { isObject } from '../../platform/encoding/is-object.ts';
import type { Connection, Net } from '../../platform/net/net.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { PendingCalls } from '../../platform/pending-calls.ts';
import { messageOf } from '../../platform/thrown.ts';
import { FOLLOW_NODES_HEADERS, type NodeList } from '../../protocol/nodes.ts';

/** The largest answer that the client accepts, bytes: the export of a full state. */
const MAX_ANSWER_BYTES = 512 * 1024 * 1024;
const HEADERS_TOO_LARGE = 431;

/** A message that a node sends to a watch: `watch.changes`, `watch.snapshot`, `watch.resync` or `watch.progress`. */
export interface Notification {
  readonly method: string;
  readonly params: Readonly<Record<string, unknown>>;
}

/** The fields that every answer has. */
export interface AdminAnswer {
  /** The log index of the last change that the answer includes. For a write, the index of the write itself. */
  readonly revision: number;
  /** The Raft term of the node that answered. */
  readonly term: number;
  /** The node that leads the quorum; `null` if the node that answered knows of no leader. */
  readonly leaderId: string | null;
}

/** One open WebSocket to a node's `/rpc`. A lost link does not reconnect. */
export class RpcLink {
  readonly endpoint: string;
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #pending = new PendingCalls<AdminAnswer>();
  #lost = false;
  #isRetired = false;
  onNotification: (notification: Notification) => void = () => {};
  onNodes: (list: Partial<NodeList>) => void = () => {};
  onLost: () => void = () => {};

  private constructor(endpoint: string, connection: Connection, clock: Clock) {
    this.endpoint = endpoint;
    this.#connection = connection;
    this.#clock = clock;
    connection.onMessage = (data) => this.#take(data);
    connection.onClose = (code, reason) => this.#lose(`${code}${reason === '' ? '' : ` ${reason}`}`);
  }

  /** Connects to one node. Rejects with `unreachable`, or with `unauthenticated` if the token is too large. */
  static async open(
    net: Net,
    clock: Clock,
    endpoint: string,
    timeoutMs: number,
    token?: string,
  ): Promise<RpcLink> {
    const headers = {
      ...FOLLOW_NODES_HEADERS,
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    };
    try {
      const options = { path: '/rpc', maxPayloadBytes: MAX_ANSWER_BYTES, timeoutMs, headers };
      return new RpcLink(endpoint, await net.connect(endpoint, options), clock);
    } catch (error) {
      if (
        error instanceof EvenkeelError &&
        error.data['status'] === HEADERS_TOO_LARGE &&
        token !== undefined
      ) {
        const message = `the token has ${token.length} characters, which is too large for ${endpoint}: have the issuer leave out claims, such as groups`;
        throw new EvenkeelError('unauthenticated', message);
      }
      if (error instanceof EvenkeelError && error.code === 'unreachable') throw error;
      const why = messageOf(error);
      throw new EvenkeelError('unreachable', `cannot connect to ${endpoint}: ${why}`);
    }
  }

  get lost(): boolean {
    return this.#lost;
  }

  /** Rejects with the node's error, or with `unreachable` if the link breaks or no answer comes within `timeoutMs`. */
  request(method: string, params: object, timeoutMs: number): Promise<AdminAnswer> {
    if (this.#lost)
      return Promise.reject(new EvenkeelError('unreachable', `the connection to ${this.endpoint} is closed`));
    const send = (id: number): void =>
      this.#connection.send(JSON.stringify({ jsonrpc: '2.0', id, method, params }));
    const expired = (): Error => {
      const why = `no response within ${timeoutMs} ms`;
      this.#connection.terminate();
      this.#lose(why);
      return this.#lostError(why);
    };
    return this.#pending.start(method, send, { clock: this.#clock, ms: timeoutMs, expired });
  }

  close(): void {
    this.#connection.close(CLOSE.normal, '');
    this.#lose('the client closed it');
  }

  /** Closes the link once its requests are answered. To cut them off would leave the outcome of writes unknown. */
  retire(): void {
    this.#isRetired = true;
    if (this.#pending.size === 0) this.close();
  }

  #take(data: string | Uint8Array): void {
    let message: unknown;
    try {
      message = typeof data === 'string' ? JSON.parse(data) : null;
    } catch {
      this.#connection.terminate();
      this.#lose('it sent a message that is not valid JSON');
    }
    if (!isObject(message)) return;
    if (typeof message['method'] === 'string' && isObject(message['params'])) {
      if (message['method'] === 'nodes') this.onNodes(message['params']);
      else this.onNotification({ method: message['method'], params: message['params'] });
      return;
    }
    const id = Number(message['id']);
    if (isAnswer(message['result'])) this.#pending.resolve(id, message['result']);
    else this.#pending.reject(id, errorOf(message['error']));
    if (this.#isRetired) this.retire();
  }

  #lose(why: string): void {
    if (this.#lost) return;
    this.#lost = true;
    this.#pending.rejectAll(() => this.#lostError(why));
    this.onLost();
  }

  #lostError(why: string): EvenkeelError {
    return new EvenkeelError('unreachable', `lost the connection to ${this.endpoint}: ${why}`);
  }
}

/** Joins the errors of all endpoints that were tried, so that the message names each of them. */
export function joinFailures(failures: readonly EvenkeelError[]): EvenkeelError {
  const last = failures.at(-1);
  if (last === undefined)
    return new EvenkeelError('unreachable', 'the time limit passed before a node could be reached');
  return new EvenkeelError(last.code, failures.map(({ message }) => message).join('; '), last.data);
}

function isAnswer(value: unknown): value is AdminAnswer {
  return isObject(value) && typeof value['revision'] === 'number';
}

function errorOf(value: unknown): EvenkeelError {
  if (!isObject(value) || !isObject(value['data'])) {
    return new EvenkeelError('protocol_error', 'the node sent an answer that is not valid JSON-RPC');
  }
  const { code, ...data } = value['data'];
  const known = typeof code === 'string' && Object.hasOwn(ERRORS, code) ? (code as ErrorCode) : 'internal';
  return new EvenkeelError(known, String(value['message']), data);
}
