import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { Connection } from '../../platform/net/net.ts';
import type { Random } from '../../platform/random.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import {
  BROKER_PATH,
  FOLLOW_NODES_HEADERS,
  MAX_BROKER_PUSH_BYTES,
  type BrokerPush,
} from '../../protocol/index.ts';
import type { Connecting } from '../connecting/connection-options.ts';
import { Endpoints } from '../connecting/endpoints.ts';
import { readTokenWithin } from '../connecting/token-source.ts';
import { BrokerConnection } from './broker-connection.ts';

/**
 * The time limit of a dial, which doubles whenever it runs out. Otherwise a busy node would only ever accept
 * clients that have already given up.
 */
export const CONNECT_TIMEOUT = { firstMs: 2_000, maxMs: 8_000 };
const TOKEN_TIMEOUT_MS = 10_000;
/** The waits between attempts to reach a node. */
export const BACKOFF = { firstMs: 50, maxMs: 2_000 };

/** The callbacks of a reconnecting connection. None is called for a connection that has already ended. */
interface ConnectionHandlers {
  /**
   * Called when a connection has opened, to make the first requests. If it rejects, the connection is
   * dropped.
   */
  readonly onOpen: (connection: BrokerConnection, endpoint: string) => Promise<void>;
  readonly onPush: (push: BrokerPush) => void;
  /** Called when the open connection has ended, whichever side ended it. */
  readonly onEnd: () => void;
  /**
   * Called when an attempt has failed, or the node has closed the connection. The next attempt is already
   * scheduled.
   */
  readonly onFailure: (failure: ConnectionFailure) => void;
}

export type ConnectionFailure =
  /** No connection opened. */
  | { readonly kind: 'dial'; readonly error: EvenkeelError }
  /**
   * `onOpen` rejected with this error. Failures of later requests are not reported here, since their callers
   * see them.
   */
  | { readonly kind: 'setup'; readonly error: EvenkeelError }
  | { readonly kind: 'lost'; readonly error: EvenkeelError; readonly closeCode: number };

interface ReconnectingOptions extends Connecting {
  readonly random: Random;
  readonly subprotocol: string;
}

/**
 * idle → dialing → open → waiting → dialing → …, and from each state to `closed`, which is final.
 *
 * Invariants: the timer is set exactly in `waiting`; one dial is under way in `dialing`, and none begins in another state;
 * only `open` has a connection.
 */
type State =
  | { readonly name: 'idle' | 'waiting' | 'dialing' | 'closed' }
  | { readonly name: 'open'; readonly connection: BrokerConnection };

/** Keeps one connection to `/broker` of any node. It tries the endpoints in turn, with growing pauses, until `close`. */
export class ReconnectingConnection {
  readonly #options: ReconnectingOptions;
  readonly #handlers: ConnectionHandlers;
  readonly #backoff = new Backoff(BACKOFF);
  readonly #timer: ResettableTimer;
  #state: State = { name: 'idle' };
  readonly #endpoints: Endpoints;
  /** How many dials have timed out since `accepted` was last called. */
  #timeouts = 0;

  constructor(options: ReconnectingOptions, handlers: ConnectionHandlers) {
    this.#options = options;
    this.#handlers = handlers;
    this.#timer = new ResettableTimer(options.clock);
    this.#endpoints = new Endpoints(options, options.random.nextUint32() % options.endpoints.length);
  }

  /** The open connection. After an `await`, compare it with yours to learn whether yours has ended. */
  get current(): BrokerConnection | null {
    return this.#state.name === 'open' ? this.#state.connection : null;
  }

  get isClosed(): boolean {
    return this.#state.name === 'closed';
  }

  start(): void {
    if (this.#state.name === 'idle') unawaited(this.#dial());
  }

  /** Resets the backoff and the dial timeout. Call it once the node has accepted the first requests. */
  accepted(): void {
    this.#backoff.reset();
    this.#timeouts = 0;
    this.#endpoints.accepted();
  }

  /** Drops the open connection, and dials the next node after a pause. */
  drop(): void {
    if (this.current !== null) this.#dialAfter(this.#backoff.next(this.#options.random))?.terminate();
  }

  /** Closes the open connection, and dials the next node at once. */
  renew(): void {
    if (this.current !== null) this.#dialAfter(0)?.close(CLOSE.normal, '');
  }

  close(reason = ''): void {
    this.#timer.clear();
    this.#enter('closed')?.close(CLOSE.normal, reason);
  }

  /** Leaves the `open` state. Returns the connection that was open, which the caller must close. */
  #enter(name: 'waiting' | 'closed'): BrokerConnection | null {
    const connection = this.current;
    this.#state = { name };
    if (connection !== null) this.#handlers.onEnd();
    return connection;
  }

  #dialAfter(delayMs: number): BrokerConnection | null {
    if (this.current !== null) this.#endpoints.skip();
    this.#timer.set(() => unawaited(this.#dial()), delayMs);
    return this.#enter('waiting');
  }

  async #dial(): Promise<void> {
    const { net, clock, token, subprotocol, random } = this.#options;
    let endpoint = '';
    this.#state = { name: 'dialing' };
    const { firstMs, maxMs } = CONNECT_TIMEOUT;
    const timeoutMs = Math.min(firstMs * 2 ** this.#timeouts, maxMs);
    const beganAtMs = clock.now();
    let login: string | null = null;
    let socket: Connection;
    const open = (chosen: string): Promise<Connection> => {
      endpoint = chosen;
      const limits = { maxPayloadBytes: MAX_BROKER_PUSH_BYTES, timeoutMs };
      return net.connect(chosen, {
        path: BROKER_PATH,
        subprotocol,
        headers: FOLLOW_NODES_HEADERS,
        ...limits,
      });
    };
    try {
      // A slow token must not count against an endpoint.
      if (token !== undefined) login = await readTokenWithin(token, clock, TOKEN_TIMEOUT_MS);
      socket = await this.#endpoints.dial(open, (late) => late.terminate());
    } catch (cause) {
      if (this.isClosed) return;
      // A dial that took more than half of its limit counts as timed out, since a timer may fire a little
      // early.
      if (clock.now() - beganAtMs > timeoutMs / 2) this.#timeouts++;
      this.#dialAfter(this.#backoff.next(random));
      this.#handlers.onFailure({ kind: 'dial', error: dialError(endpoint, cause) });
      return;
    }
    if (this.isClosed) socket.close(CLOSE.normal, '');
    else await this.#open(socket, endpoint, login);
  }

  async #open(socket: Connection, endpoint: string, login: string | null): Promise<void> {
    const { clock, random } = this.#options;
    const { onOpen, onPush, onFailure } = this.#handlers;
    const connection = new BrokerConnection(socket, clock, {
      onNodes: (list) => this.#endpoints.learn(list, endpoint),
      onPush: (push) => {
        if (this.current === connection) onPush(push);
      },
      onClose: (closeCode, reason) => {
        if (this.current !== connection) return;
        this.#dialAfter(this.#backoff.next(random));
        const message = `lost the connection to ${endpoint}: ${closeCode} ${reason}`.trim();
        onFailure({ kind: 'lost', error: new EvenkeelError('unreachable', message), closeCode });
      },
    });
    connection.token = login;
    this.#state = { name: 'open', connection };
    try {
      await onOpen(connection, endpoint);
    } catch (cause) {
      if (this.current !== connection) return;
      this.drop();
      if (cause instanceof EvenkeelError) onFailure({ kind: 'setup', error: cause });
    }
  }
}

function dialError(endpoint: string, cause: unknown): EvenkeelError {
  if (cause instanceof EvenkeelError) return cause;
  return new EvenkeelError('unreachable', `cannot connect to ${endpoint}: ${String(cause)}`);
}
