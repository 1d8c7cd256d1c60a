import type { Clock } from '../../platform/clock.ts';
import {
  brokerCodec,
  type BrokerAnswers,
  type BrokerCodec,
  type BrokerPush,
  type BrokerRequestType,
  type NodeList,
} from '../../protocol/index.ts';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../errors.ts';
import type { Connection } from '../../platform/net/net.ts';
import { PendingCalls } from '../../platform/pending-calls.ts';
import { remarkOf } from './unserved-report.ts';

/** How long a broker waits for the answer to a request. A node gives up on a write after 10 s. */
export const REQUEST_TIMEOUT_MS = 12_000;
/** The most shards in one report or confirmation. */
export const SHARDS_PER_REQUEST = 1_000;

/** The requests that have texts for people, and the names of those fields at any depth. */
const WITH_REMARKS: ReadonlySet<BrokerRequestType> = new Set(['heartbeat', 'dying']);
const REMARKS: ReadonlySet<string> = new Set(['error', 'reason', 'problem']);

interface Handlers {
  readonly onPush: (push: BrokerPush) => void;
  readonly onNodes?: (list: Partial<NodeList>) => void;
  readonly onClose: (code: number, reason: string) => void;
}

/** One connection to a node. It matches answers to requests by number and passes pushes on. */
export class BrokerConnection {
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #codec: BrokerCodec;
  readonly #pending = new PendingCalls<unknown>();
  /** The token that is sent with the first request, to log the connection in. */
  token: string | null = null;
  #closed = false;
  /** When the last message arrived, ms on the monotonic clock. */
  heardAtMs: number;

  constructor(connection: Connection, clock: Clock, handlers: Handlers) {
    this.#connection = connection;
    this.#clock = clock;
    this.#codec = brokerCodec(connection.subprotocol);
    this.heardAtMs = clock.now();
    connection.onMessage = (frame) => this.#take(frame, handlers);
    connection.onClose = (code, reason) => {
      this.#fail(`the connection was closed (${code} ${reason})`);
      handlers.onClose(code, reason);
    };
  }

  /** Rejects with the node's error, or with `outcome_unknown` if no answer comes within `timeoutMs`. */
  request<T extends BrokerRequestType>(
    type: T,
    fields: Readonly<Record<string, unknown>>,
    timeoutMs: number,
  ): Promise<BrokerAnswers[T]> {
    if (this.#closed)
      return Promise.reject(
        new EvenkeelError('unreachable', `cannot send ${type}: the connection is closed`),
      );
    const send = (id: number): void => {
      const login = id === 1 && this.token !== null && { token: this.token };
      const safe = WITH_REMARKS.has(type) ? (withSafeRemarks(fields) as object) : fields;
      this.#connection.send(this.#codec.encode({ id, type, ...safe, ...login }));
    };
    const expired = (): Error =>
      new EvenkeelError('outcome_unknown', `the node did not respond to ${type} within ${timeoutMs} ms`);
    const answer = this.#pending.start(type, send, { clock: this.#clock, ms: timeoutMs, expired });
    return answer as Promise<BrokerAnswers[T]>;
  }

  /** Sends a final request synchronously, as from an exit handler, and ignores the answer. */
  sendLast(type: BrokerRequestType, fields: Readonly<Record<string, unknown>>): void {
    this.request(type, fields, REQUEST_TIMEOUT_MS).catch(() => {});
    this.#connection.flush?.();
  }

  close(code: number, reason: string): void {
    this.#fail('the broker closed the connection');
    this.#connection.close(code, reason);
  }

  terminate(): void {
    this.#fail('the broker dropped the connection');
    this.#connection.terminate();
  }

  #fail(why: string): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#pending.rejectAll(() => new EvenkeelError('outcome_unknown', `no response from the node: ${why}`));
  }

  #take(frame: string | Uint8Array, { onPush, onNodes }: Handlers): void {
    if (this.#closed) return;
    this.heardAtMs = this.#clock.now();
    const message = this.#decode(frame);
    if (message === null) {
      this.terminate();
      return;
    }
    if (typeof message.id !== 'number') {
      if (message.type === 'nodes') onNodes?.(message as Partial<NodeList>);
      else onPush(message as BrokerPush);
      return;
    }
    if (message.type === 'error') this.#pending.reject(message.id, readError(message.error));
    else this.#pending.resolve(message.id, message);
  }

  /** Returns `null` if the frame is malformed. */
  #decode(frame: string | Uint8Array): { id?: unknown; type?: unknown; error?: unknown } | null {
    try {
      const message = this.#codec.decode(frame);
      return typeof message === 'object' ? message : null;
    } catch {
      return null;
    }
  }
}

/** Masks the texts of a request as it leaves, so that no secret depends on the care of whoever wrote a text. */
function withSafeRemarks(value: unknown, name = ''): unknown {
  if (typeof value === 'string') return REMARKS.has(name) ? remarkOf(value) : value;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withSafeRemarks(item));
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withSafeRemarks(inner, key)]));
}

/** Reads an error that a node sent. A code that this version does not know becomes `internal`. */
function readError(body: unknown): EvenkeelError {
  const { code, message, data } = (body ?? {}) as { code?: unknown; message?: unknown; data?: unknown };
  const known = typeof code === 'string' && Object.hasOwn(ERRORS, code) ? (code as ErrorCode) : 'internal';
  const text = typeof message === 'string' ? message : String(code);
  return new EvenkeelError(known, text, (data ?? {}) as Readonly<Record<string, unknown>>);
}
