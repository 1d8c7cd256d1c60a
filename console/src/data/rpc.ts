import type { AdminMethod, AdminParams, AdminResult } from '../../../src/client/index.ts';
import { BEARER_SUBPROTOCOL_PREFIX, RPC_SUBPROTOCOL } from '../../../src/protocol/admin.ts';

/** The WebSocket close code of a node that does not serve yet. */
const TRY_LATER = 1013;

/** How long a node may work on a call, and how much longer the page waits for its answer. */
const DEADLINE_MS = 30_000;
const GRACE_MS = 3_000;

/** A call that failed. `code` is one of the API's, or `disconnected`. */
export class CallError extends Error {
  readonly code: string;
  /** The shard that nobody serves, if that is the error. */
  readonly shard: string | undefined;

  constructor(code: string, message: string, shard?: string) {
    super(message);
    this.shard = shard;
    this.code = code;
  }
}

export type Params<M extends AdminMethod> = AdminParams<M> & { readonly deadlineMs?: number };

interface Message {
  readonly id?: number;
  readonly method?: string;
  readonly result?: unknown;
  readonly error?: {
    readonly message: string;
    readonly data?: { readonly code: string; readonly shard?: string };
  };
}

interface Pending {
  readonly resolve: (result: never) => void;
  readonly reject: (error: CallError) => void;
  readonly timer: ReturnType<typeof setTimeout>;
}

/** JSON-RPC over one WebSocket to the node that served the page. */
export class Rpc {
  /** Resolves once the connection has ended, for whatever reason. */
  readonly closed: Promise<void>;
  /** Whether the node has ended the connection because it is starting. */
  isStarting = false;
  onNotification: (method: string) => void = () => {};
  readonly #socket: WebSocket;
  readonly #pending = new Map<number, Pending>();
  #lastId = 0;
  #resolveClosed: () => void = () => {};

  private constructor(socket: WebSocket) {
    this.#socket = socket;
    this.closed = new Promise((resolve) => (this.#resolveClosed = resolve));
    socket.addEventListener('message', ({ data }) => this.#receive(JSON.parse(data as string) as Message));
    socket.addEventListener('close', ({ code }) => {
      this.isStarting = code === TRY_LATER;
      this.close();
    });
  }

  /** The token travels as a subprotocol, because a browser cannot set a header here. */
  static open(token: string | null): Promise<Rpc> {
    const url = new URL('rpc', location.href);
    url.protocol = url.protocol.replace('http', 'ws');
    const bearer = token === null ? [] : [BEARER_SUBPROTOCOL_PREFIX + token];
    const socket = new WebSocket(url, [RPC_SUBPROTOCOL, ...bearer]);
    const timer = setTimeout(() => socket.close(), 2 * GRACE_MS);
    return new Promise<Rpc>((resolve, reject) => {
      socket.addEventListener('open', () => resolve(new Rpc(socket)));
      socket.addEventListener('close', () => reject(disconnected()));
    }).finally(() => clearTimeout(timer));
  }

  /** A node that does not answer by the deadline counts as lost, so the connection ends. */
  call<M extends AdminMethod>(method: M, given: Params<M>): Promise<AdminResult<M>> {
    if (this.#socket.readyState !== WebSocket.OPEN) return Promise.reject(disconnected());
    const params = { deadlineMs: DEADLINE_MS, ...given };
    const id = ++this.#lastId;
    this.#socket.send(JSON.stringify({ jsonrpc: '2.0', id, method, params }));
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.close(), params.deadlineMs + GRACE_MS);
      this.#pending.set(id, { resolve, reject, timer });
    });
  }

  close(): void {
    this.#socket.close();
    for (const id of this.#pending.keys()) this.#take(id)?.reject(disconnected());
    this.#resolveClosed();
  }

  #receive({ id, method, result, error }: Message): void {
    if (method !== undefined) this.onNotification(method);
    else if (error === undefined) this.#take(id)?.resolve(result as never);
    else
      this.#take(id)?.reject(new CallError(error.data?.code ?? 'internal', error.message, error.data?.shard));
  }

  #take(id = 0): Pending | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    clearTimeout(pending?.timer);
    return pending;
  }
}

export function disconnected(): CallError {
  return new CallError('disconnected', 'the connection to the node was lost');
}

export function asCallError(error: unknown): CallError {
  if (error instanceof CallError) return error;
  return new CallError('internal', error instanceof Error ? error.message : String(error));
}
