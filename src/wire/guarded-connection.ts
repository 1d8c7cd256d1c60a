import type { Clock, Timer } from '../platform/clock.ts';
import {
  hasIdPrefix,
  type Credentials,
  type Guard,
  type Authorization,
  type ClientConnection,
} from '../access/index.ts';
import type { EvenkeelError } from '../errors.ts';
import type { Connection } from '../platform/net/net.ts';
import { unawaited } from '../platform/unawaited.ts';
import { CLOSE } from '../platform/net/close-codes.ts';

/** A connection that has no principal after this time is closed. */
export const LOGIN_TIMEOUT_MS = 10_000;
/** The longest message that is parsed before a client has logged in. A registration with a JWT fits. */
const MAX_LOGIN_BYTES = 64 * 1024;

type Frame = string | Uint8Array;

export interface GuardedHandlers {
  /** Returns the token in the first message, if the protocol has a place for one. */
  tokenIn?(frame: Frame): string | null;
  /** Returns the id of the broker for which a message says that it acts. */
  brokerIn?(frame: Frame): string | null;
  /** Resolves once the message is answered. */
  onMessage(frame: Frame, authorization: Authorization): Promise<void>;
  /** Returns how much the node has written that the client has not read. */
  unreadBytes(): number;
  /** Called once, as soon as either end has closed the connection. No message follows. */
  onEnd(): void;
}

/**
 * The receiving side of a client's WebSocket. It logs the client in, passes its messages on in order and at the pace
 * of its principal, and closes it when the credentials lapse. While a message waits, the socket is not read, so a
 * flood stays in the sender's buffers. A client whose login fails gets the reason in the answer to its first message.
 */
export class GuardedConnection implements ClientConnection {
  readonly #connection: Connection;
  readonly #guard: Guard;
  readonly #clock: Clock;
  readonly #handlers: GuardedHandlers;
  readonly #credentials: Credentials;
  #frames: Frame[] = [];
  #authorization: Authorization | null = null;
  #isWaiting = false;
  #isEnded = false;
  #cancelWait: (() => void) | undefined;
  #loginTimer: Timer | null = null;
  #liftInputLimit: (() => void) | undefined;

  constructor(
    connection: Connection,
    { guard, clock }: { guard: Guard; clock: Clock },
    handlers: GuardedHandlers,
  ) {
    this.#connection = connection;
    this.#guard = guard;
    this.#clock = clock;
    this.#handlers = handlers;
    this.#credentials = guard.credentialsOf(connection.handshake ?? connection.remoteAddress);
    connection.onClose = () => this.#end();
    connection.onMessage = (frame) => {
      if (this.#isEnded) return;
      this.#frames.push(frame);
      this.#advance();
    };
    const { token, certified } = this.#credentials;
    const hasCredentials = (token ?? certified) !== null;
    if (guard.needsLogin(this.#credentials)) this.#limitLogin();
    if (hasCredentials || guard.config.mode === 'off') this.#login(this.#credentials);
  }

  close(code: number, reason: string): void {
    if (this.#isEnded) return;
    this.#connection.close(code, reason);
    this.#end();
  }

  unreadBytes(): number {
    return this.#handlers.unreadBytes();
  }

  drop(): void {
    this.#connection.terminate();
    this.#end();
  }

  /** Stops reading from the connection for this long, unless it is paused already. */
  hold(delayMs: number): void {
    if (this.#isWaiting || this.#isEnded) return;
    const timer = this.#clock.setTimeout(() => this.#continue(), delayMs);
    this.#wait(() => this.#clock.clearTimeout(timer));
  }

  #limitLogin(): void {
    // The limit is twice the size of a login, because further requests may follow the login in the same
    // packets.
    this.#liftInputLimit = this.#connection.limitInput?.(2 * MAX_LOGIN_BYTES);
    this.#loginTimer = this.#clock.setTimeout(
      () => this.close(CLOSE.refused, `unauthenticated: no valid credentials within ${LOGIN_TIMEOUT_MS} ms`),
      LOGIN_TIMEOUT_MS,
    );
  }

  #login(credentials: Credentials): void {
    if (!this.#guard.needsLogin(credentials)) {
      this.#authorization = this.#guard.waive(credentials);
      return;
    }
    this.#wait();
    const login = this.#guard.login(credentials, (lapse) => this.#refuse(lapse));
    unawaited(
      login.then((authorization) => {
        if (this.#isEnded) return authorization.close();
        if (authorization.principal !== null && this.#loginTimer !== null) {
          this.#clock.clearTimeout(this.#loginTimer);
          this.#liftInputLimit?.();
        }
        authorization.quota.readers.add(this);
        return this.#continue(() => (this.#authorization = authorization));
      }),
    );
  }

  #advance(): void {
    for (let [frame] = this.#frames; frame !== undefined && !this.#isWaiting; [frame] = this.#frames) {
      if (this.#authorization === null) {
        const token = frame.length > MAX_LOGIN_BYTES ? null : this.#handlers.tokenIn?.(frame);
        this.#login({ ...this.#credentials, token: token ?? null });
      } else {
        this.#frames.shift();
        this.#authorization = this.#narrowed(this.#authorization, frame);
        this.#deliver(frame, this.#authorization);
      }
    }
  }

  /** A credential with a prefix of ids acts for the first id that its connection names. */
  #narrowed(shared: Authorization, frame: Frame): Authorization {
    const mayName =
      shared.principal !== null && hasIdPrefix(shared.principal) && frame.length <= MAX_LOGIN_BYTES;
    const id = mayName ? (this.#handlers.brokerIn?.(frame) ?? null) : null;
    if (id === null) return shared;
    shared.quota.readers.delete(this);
    const authorization = this.#guard.narrow(shared, id, this.#credentials.address);
    authorization.quota.readers.add(this);
    return authorization;
  }

  #deliver(frame: Frame, authorization: Authorization): void {
    const refusal = authorization.refusal();
    if (refusal === null) {
      const run = (): void => unawaited(this.#handlers.onMessage(frame, authorization));
      const { throttle } = authorization.quota;
      const later = (): void => this.#continue(run);
      if (throttle?.admit(frame.length, later) ?? true) run();
      else this.#wait(() => throttle?.cancel(later));
    } else if (frame.length > MAX_LOGIN_BYTES) this.#refuse(refusal);
    else {
      this.#wait();
      unawaited(this.#handlers.onMessage(frame, authorization).finally(() => this.#refuse(refusal)));
    }
  }

  #refuse({ code, message, retriable }: EvenkeelError): void {
    this.close(retriable ? CLOSE.tryLater : CLOSE.refused, `${code}: ${message}`);
  }

  #wait(cancel?: () => void): void {
    this.#cancelWait = cancel;
    this.#isWaiting = true;
    this.#connection.pause?.();
  }

  #continue(first?: () => void): void {
    this.#cancelWait = undefined;
    this.#isWaiting = false;
    first?.();
    this.#advance();
    if (!this.#isWaiting) this.#connection.resume?.();
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#frames = [];
    if (this.#loginTimer !== null) this.#clock.clearTimeout(this.#loginTimer);
    this.#cancelWait?.();
    // Reading resumes, because the client's answer to the close message has to be read.
    this.#connection.resume?.();
    this.#authorization?.quota.readers.delete(this);
    this.#authorization?.close();
    this.#handlers.onEnd();
  }
}
