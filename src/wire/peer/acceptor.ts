import { MAX_CALL_BYTES } from '../../node/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { MemberId, Message } from '../../../raft/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import type { Connection, Route } from '../../platform/net/net.ts';
import { refusalOfOldPeer } from '../../upgrade/3a7cf9e/peer.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import { encodeFailure } from './calls.ts';
import {
  LANES,
  PEER_PROTOCOL,
  decodePeerFrame,
  encodePeerFrame,
  type HelloFrame,
  type Lane,
  type MessagesFrame,
  type PeerFrame,
  type PeerIdentity,
  type RequestFrame,
  type Roster,
} from './codec.ts';
import { LastHeader } from './header.ts';
import { LANE_RULES, PEER_SUBPROTOCOL } from './lanes.ts';
import type { MemberNames } from './member-names.ts';
import { MAX_CONFIGURATION_BYTES } from './messages.ts';

/** How long a new connection may take to send its hello, ms; then it is closed. */
export const HELLO_TIMEOUT_MS = 5_000;
/** The most bytes that a connection may send before it is welcomed. A hello with the largest roster fits. */
export const MAX_HELLO_BYTES = MAX_CONFIGURATION_BYTES + 64 * 1024;
/**
 * The most connections that have not sent a hello yet. The limit applies separately to each member's
 * certificate, and to connections without one.
 */
export const MAX_UNGREETED = 64;
/** The most requests of one peer that run at once. Further ones are refused as `overloaded`. */
export const MAX_RUNNING_REQUESTS = 4_096;
/** A peer that leaves more response bytes than this unread is disconnected. */
const MAX_UNREAD_ANSWER_BYTES = 32 * 1024 * 1024;
/**
 * How long the connections of a removed peer stay open, so that it still gets the answers to its earlier
 * requests, in ms.
 */
const FAREWELL_MS = 500;

export interface AcceptorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly self: PeerIdentity;
  /** Reads member ids from certificates. It is present only with TLS. */
  readonly names?: MemberNames | undefined;
  readonly admit: (hello: HelloFrame) => EvenkeelError | null;
  readonly roster: () => Roster | null;
  readonly onHello: (hello: HelloFrame) => void;
  readonly onMessages: (messages: readonly Message[], from: PeerIdentity) => void;
  /** Runs a peer's request. */
  readonly run: (from: MemberId, frame: RequestFrame) => Promise<Uint8Array>;
}

/**
 * The sockets that peers dialed to this member. Their messages and requests arrive here, and responses go back here.
 */
export class PeerAcceptor {
  readonly #options: AcceptorOptions;
  /** The connections that were welcomed, by member and lane. */
  readonly #greeted = new Map<string, { readonly connection: Connection; readonly hello: HelloFrame }>();
  /**
   * The connections that have not sent a hello yet, each with the member that its certificate names, if any.
   */
  readonly #ungreeted = new Map<Connection, MemberId | undefined>();
  /**
   * The last reason for which each member was refused. A refused member keeps trying, and each reason is
   * logged only once.
   */
  readonly #refusals = new Map<MemberId, string>();

  constructor(options: AcceptorOptions) {
    this.#options = options;
  }

  routes(): Record<string, Route> {
    return Object.fromEntries(
      LANES.map((lane) => [
        LANE_RULES[lane].path,
        {
          subprotocols: [PEER_SUBPROTOCOL],
          maxPayloadBytes: LANE_RULES[lane].maxPayloadBytes,
          onConnection: (connection: Connection) => this.#accept(connection, lane),
        },
      ]),
    );
  }

  /**
   * Drops the connections of members that are no longer peers. Frames that they still deliver are void; the answers to
   * their earlier requests still reach them.
   */
  keepOnly(isPeer: (identity: PeerIdentity) => boolean): void {
    for (const [key, { connection, hello }] of this.#greeted) {
      if (isPeer(hello)) continue;
      this.#greeted.delete(key);
      this.#options.clock.setTimeout(() => connection.terminate(), FAREWELL_MS);
    }
  }

  #accept(connection: Connection, lane: Lane): void {
    const owner = this.#ownerOf(connection);
    if ([...this.#ungreeted.values()].filter((other) => other === owner).length >= MAX_UNGREETED) {
      connection.limitInput?.(0);
      connection.close(CLOSE.tryLater, 'too many connections without a hello: retry later');
      return;
    }
    this.#ungreeted.set(connection, owner);
    const liftLimit = connection.limitInput?.(MAX_HELLO_BYTES);
    const { clock } = this.#options;
    const timer = clock.setTimeout(
      () => connection.close(CLOSE.protocol, `no hello within ${HELLO_TIMEOUT_MS} ms`),
      HELLO_TIMEOUT_MS,
    );
    const stopWaiting = (): void => {
      this.#ungreeted.delete(connection);
      clock.clearTimeout(timer);
    };
    connection.onClose = stopWaiting;
    connection.onMessage = (data) => {
      stopWaiting();
      connection.onMessage = () => {};
      this.#guard(connection, () => {
        if (this.#greet(connection, lane, data)) liftLimit?.();
      });
    };
  }

  #ownerOf({ handshake }: Connection): MemberId | undefined {
    const certificate = handshake?.certificate ?? null;
    return certificate === null ? undefined : this.#options.names?.membersOf(certificate)[0];
  }

  /** Handles the first frame of a connection, which must be a hello. Returns whether the peer was let in. */
  #greet(connection: Connection, lane: Lane, data: string | Uint8Array): boolean {
    const { self, admit, onHello, roster } = this.#options;
    const old = refusalOfOldPeer(data);
    if (old !== null) return this.#refuse(connection, old.peer, old.error, old.frame);
    const hello = decoded(data);
    if (hello.kind !== 'hello')
      throw new EvenkeelError('protocol_error', `the first frame must be a hello, not ${hello.kind}`);
    const refusal =
      impostorRefusal(hello, this.#ownerOf(connection)) ?? findRefusal(hello, lane, self) ?? admit(hello);
    if (refusal !== null) {
      const { code, message } = refusal;
      // Do not reveal this cluster's members to a node of another one.
      const told = hello.clusterId === self.clusterId ? roster() : null;
      const frame = encodePeerFrame({ kind: 'refused', code, message, roster: told });
      return this.#refuse(connection, hello.memberId, refusal, frame);
    }
    this.#refusals.delete(hello.memberId);
    const key = `${hello.memberId} ${lane}`;
    this.#greeted.get(key)?.connection.close(CLOSE.replaced, 'this member has opened a newer connection');
    this.#greeted.set(key, { connection, hello });
    const isCurrent = (): boolean => this.#greeted.get(key)?.connection === connection;
    connection.onClose = () => {
      if (isCurrent()) this.#greeted.delete(key);
    };
    const session = new PeerSession(this.#options, connection, hello);
    connection.onMessage = (later) => {
      if (isCurrent()) this.#guard(connection, () => session.receive(later));
    };
    connection.send(encodePeerFrame({ kind: 'welcome', ...self, protocol: PEER_PROTOCOL, roster: roster() }));
    onHello(hello);
    return true;
  }

  #refuse(connection: Connection, peer: MemberId, refusal: EvenkeelError, frame: Uint8Array): false {
    this.#logRefusal(peer, connection.remoteAddress, refusal);
    connection.send(frame);
    connection.close(CLOSE.refused, refusal.code);
    connection.limitInput?.(0);
    return false;
  }

  /** Logs a refusal, unless the last refusal of this peer had the same reason. */
  #logRefusal(peer: MemberId, address: string, { code, message }: EvenkeelError): void {
    if (this.#refusals.get(peer) === message) return;
    if (this.#refusals.size >= MAX_UNGREETED) this.#refusals.clear();
    this.#refusals.set(peer, message);
    this.#options.logger.warn({ peer, address, code }, message);
  }

  /**
   * Runs `work`, and closes the connection if it throws for a malformed frame. Other errors are passed on.
   */
  #guard(connection: Connection, work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof EvenkeelError) || error.code !== 'protocol_error') throw error;
      const { logger } = this.#options;
      logger.warn(
        { address: connection.remoteAddress, reason: error.message },
        'a peer sent a malformed frame: closing its connection',
      );
      connection.onMessage = () => {};
      connection.close(CLOSE.protocol, error.message);
    }
  }
}

/** One connection after its hello. */
class PeerSession {
  readonly #options: AcceptorOptions;
  readonly #connection: Connection;
  readonly #hello: HelloFrame;
  readonly #lastHeader = new LastHeader();
  #running = 0;

  constructor(options: AcceptorOptions, connection: Connection, hello: HelloFrame) {
    this.#options = options;
    this.#connection = connection;
    this.#hello = hello;
  }

  receive(data: string | Uint8Array): void {
    const frame = decoded(data, this.#lastHeader);
    const { lane, memberId } = this.#hello;
    const isForCalls = lane !== 'control' && lane !== 'log';
    if (frame.kind === 'messages' && !isForCalls) {
      const { self, logger, onMessages } = this.#options;
      const stale = misdirected(frame, this.#hello, self);
      if (stale === null) onMessages(frame.messages, this.#hello);
      else logger.warn({ peer: memberId, reason: stale }, 'dropped messages meant for another process');
    } else if (frame.kind === 'request' && isForCalls) {
      this.#serve(frame);
    } else {
      throw new EvenkeelError('protocol_error', `a ${frame.kind} frame does not belong on the ${lane} lane`);
    }
  }

  #serve(frame: RequestFrame): void {
    if (this.#running >= MAX_RUNNING_REQUESTS) {
      const text = `this node already runs ${MAX_RUNNING_REQUESTS} requests of this peer; retry`;
      this.#fail(frame.id, new EvenkeelError('overloaded', text));
      return;
    }
    this.#running += 1;
    this.#options
      .run(this.#hello.memberId, frame)
      .then(
        (result) => this.#respond(frame, result),
        (error: unknown) => this.#fail(frame.id, error),
      )
      .finally(() => {
        this.#running -= 1;
      });
  }

  #respond({ id, method }: RequestFrame, result: Uint8Array): void {
    if (result.byteLength > MAX_CALL_BYTES) {
      const text = `the result of ${method} has ${result.byteLength} bytes; the limit is ${MAX_CALL_BYTES}`;
      this.#fail(id, new EvenkeelError('limit_exceeded', text));
      return;
    }
    this.#send(encodePeerFrame({ kind: 'answer', id, result }));
  }

  #fail(id: number, error: unknown): void {
    if (!(error instanceof EvenkeelError)) {
      this.#options.logger.error(
        { peer: this.#hello.memberId, err: error },
        "a peer's request failed with an internal error",
      );
    }
    this.#send(encodePeerFrame(encodeFailure(id, error)));
  }

  #send(frame: Uint8Array): void {
    this.#connection.gather?.();
    if (this.#connection.bufferedBytes > MAX_UNREAD_ANSWER_BYTES) this.#connection.terminate();
    else this.#connection.send(frame);
  }
}

function decoded(data: string | Uint8Array, last?: LastHeader): PeerFrame {
  if (typeof data === 'string')
    throw new EvenkeelError('protocol_error', 'expected a binary frame from the peer, not text');
  return decodePeerFrame(data, last);
}

function impostorRefusal({ memberId }: HelloFrame, owner: MemberId | undefined): EvenkeelError | null {
  if (owner === undefined || owner === memberId) return null;
  return new EvenkeelError('refused', `the client certificate names member ${owner}, not ${memberId}`);
}

function findRefusal(hello: HelloFrame, lane: Lane, self: PeerIdentity): EvenkeelError | null {
  if (hello.protocol !== PEER_PROTOCOL) {
    const text = `this node has peer protocol ${PEER_PROTOCOL}, not ${hello.protocol}: run the same release on both`;
    return new EvenkeelError('protocol_error', text);
  }
  if (hello.to !== self.memberId) {
    const text = `this is member ${self.memberId}, not ${hello.to}: check the addresses in --members`;
    return new EvenkeelError('refused', text);
  }
  if (hello.lane !== lane)
    throw new EvenkeelError('protocol_error', `the hello is for lane ${hello.lane}, the path for ${lane}`);
  return null;
}

/** Returns why a frame is void: it is from or for an older process or data directory. `null` if it is valid. */
function misdirected(frame: MessagesFrame, hello: HelloFrame, self: PeerIdentity): string | null {
  return (
    mismatch('cluster', frame.clusterId, self.clusterId) ??
    mismatch('sender', frame.from, hello.memberId) ??
    mismatch('receiver', frame.to, self.memberId) ??
    mismatch("sender's directory", frame.fromDirectory, hello.directoryId) ??
    mismatch("receiver's directory", frame.toDirectory, self.directoryId) ??
    mismatch("sender's boot", frame.bootId, hello.bootId)
  );
}

function mismatch(what: string, given: string, expected: string): string | null {
  return given === expected ? null : `its ${what} is ${given}, not ${expected}`;
}
