import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { verifiedCertificate, verifiedChain } from '../handshake.ts';
import type { ListenOptions, ListenTls, RefusalKind, TlsKeys } from '../net.ts';
import { CLIENT_CERTIFICATE, refuseSocket, type ListenerRefusal } from '../refusal.ts';
import { SocketShares } from './socket-shares.ts';
import { TrustAnchors } from '../../tls/anchors.ts';
import { certificateProblem, serverOptions, UNTRUSTED } from '../../tls/tls.ts';
import { unawaited } from '../../unawaited.ts';

/** How long a new socket may take for its first byte and its TLS handshake together, ms. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
/**
 * The most TLS handshakes that start in one turn of the event loop. A handshake costs about a millisecond,
 * and Raft shares the thread.
 */
const HANDSHAKES_PER_TURN = 4;
/** The most certificates that are checked again in one turn. A check costs about a tenth of a handshake. */
const CHECKS_PER_TURN = 32;
/** The first byte of a TLS handshake (RFC 8446, 5.1). No HTTP request begins with it. */
const TLS_HANDSHAKE = 22;

/**
 * Why a socket is restricted. Such a socket may only ask for the listener's probe paths, and gets this
 * refusal for any other request.
 */
export type Restriction = ListenerRefusal & { readonly kind: RefusalKind };

const NEEDS_TLS: Restriction = {
  kind: 'plain',
  status: 426,
  reason:
    'this port needs TLS: use https, or give the caller --ca; between two nodes or two brokers, give it --tls-dir',
};

/** One TCP connection. */
interface Visitor {
  readonly socket: Socket;
  readonly host: string;
  readonly deadline: NodeJS.Timeout;
  restriction: Restriction | null;
  /** Set during the TLS handshake: what to report if the socket closes now. */
  failure: string | null;
  isHandedOn: boolean;
  /** The client's certificate, if OpenSSL has verified one. */
  chain: X509Certificate | null;
}

/** What the gate derives from one set of keys. */
interface Secure {
  readonly keys: TlsKeys;
  readonly server: Server;
  /** The trusted CAs, or `null` if the public CAs are trusted. */
  readonly anchors: TrustAnchors | null;
}

/** Everything that happens to a socket before HTTP: the limits by address, TLS, and the check of a certificate. */
export class SocketGate {
  readonly #options: ListenOptions;
  readonly #pass: (socket: Socket, restriction: Restriction | null) => void;
  readonly #shares: SocketShares;
  /**
   * The open connections, by the addresses of both ends. A TLS socket has the same key as the TCP socket
   * beneath it.
   */
  readonly #visitors = new Map<string, Visitor>();
  readonly #waiting: Socket[] = [];
  readonly #unsubscribe: (() => void) | undefined;
  #secure: Secure | null = null;

  /** @param pass - takes each socket that is ready for HTTP. */
  constructor(options: ListenOptions, pass: (socket: Socket, restriction: Restriction | null) => void) {
    this.#options = options;
    this.#pass = pass;
    this.#shares = new SocketShares(options.maxConnectionsPerAddress);
    const { tls } = options;
    this.#unsubscribe = tls?.keys.onDistrust(() => unawaited(this.#dropDistrusted(tls)));
  }

  accept(socket: Socket): void {
    const host = socket.remoteAddress;
    // The client has reset the connection already.
    if (host === undefined) return void socket.destroy();
    const ends = endsOf(socket);
    const limit = this.#shares.add(socket, host);
    const visitor: Visitor = {
      socket,
      host,
      deadline: setTimeout(() => socket.destroy(), HANDSHAKE_TIMEOUT_MS).unref(),
      restriction: limit === null ? null : { kind: 'limit', status: 429, reason: limit },
      failure: null,
      isHandedOn: false,
      chain: null,
    };
    this.#visitors.set(ends, visitor);
    socket.on('error', () => {});
    socket.once('close', () => {
      clearTimeout(visitor.deadline);
      this.#shares.delete(socket);
      if (visitor.failure !== null)
        this.#options.onRefused?.({ kind: 'handshake', host, reason: visitor.failure });
      if (this.#visitors.get(ends) === visitor) this.#visitors.delete(ends);
    });
    onFirstByte(socket, (byte) => this.#sort(visitor, byte));
  }

  /** Closes the sockets that were not yet passed to the HTTP server. */
  close(): void {
    this.#unsubscribe?.();
    for (const { socket, isHandedOn } of this.#visitors.values()) if (!isHandedOn) socket.destroy();
  }

  #sort(visitor: Visitor, firstByte: number | undefined): void {
    const { tls } = this.#options;
    if (tls !== undefined && firstByte === TLS_HANDSHAKE) {
      visitor.failure = 'the TLS handshake was not finished: the client may not trust this node';
      // If the client ends its side in the middle of the handshake, the socket can close at once.
      visitor.socket.allowHalfOpen = false;
      if (this.#waiting.push(visitor.socket) === 1) setImmediate(() => this.#shakeHands(tls));
      return;
    }
    if (tls?.allowPlain === false) visitor.restriction = NEEDS_TLS;
    this.#handOn(visitor, visitor.socket);
    visitor.socket.resume();
  }

  #shakeHands(tls: ListenTls): void {
    for (const socket of this.#waiting.splice(0, HANDSHAKES_PER_TURN)) {
      if (!socket.destroyed) this.#secureFor(tls).server.emit('connection', socket);
    }
    if (this.#waiting.length > 0) setImmediate(() => this.#shakeHands(tls));
  }

  #secureFor(tls: ListenTls): Secure {
    const keys = tls.keys.current;
    if (this.#secure?.keys === keys) return this.#secure;
    // The server accepts any certificate, and `#verify` then acts on OpenSSL's verdict, so that both ends
    // learn the reason for a refusal.
    const server = createServer(serverOptions(keys), (socket) => this.#verify(socket, tls));
    server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      const visitor = this.#visitors.get(endsOf(socket));
      if (visitor !== undefined) visitor.failure = `the TLS handshake failed: ${error.code}`;
      socket.destroy();
    });
    this.#secure = { keys, server, anchors: keys.ca === undefined ? null : new TrustAnchors(keys.ca) };
    return this.#secure;
  }

  #verify(socket: TLSSocket, tls: ListenTls): void {
    const visitor = this.#visitors.get(endsOf(socket));
    if (visitor === undefined) return void socket.destroy();
    visitor.failure = null;
    visitor.chain = verifiedChain(socket);
    // A handshake that began before a CA was removed still trusts that CA.
    const problem = this.#isDistrusted(visitor, tls) ? UNTRUSTED : clientProblem(socket, tls);
    if (problem !== null) {
      const reason = `${CLIENT_CERTIFICATE} ${problem}`;
      this.#options.onRefused?.({ kind: 'certificate', host: visitor.host, reason });
      refuseSocket(socket, { status: 403, reason });
      return;
    }
    // A client with a valid certificate is exempt from the limits, so that idle sockets of unauthenticated
    // clients cannot keep it out.
    if (tls.check !== undefined && visitor.restriction !== null) {
      this.#shares.delete(visitor.socket);
      visitor.restriction = null;
    }
    this.#handOn(visitor, socket);
  }

  #handOn(visitor: Visitor, socket: Socket): void {
    clearTimeout(visitor.deadline);
    visitor.isHandedOn = true;
    this.#pass(socket, visitor.restriction);
  }

  #isDistrusted({ chain }: Visitor, tls: ListenTls): boolean {
    return chain !== null && this.#secureFor(tls).anchors?.vouchFor(chain, Date.now()) === false;
  }

  /**
   * Closes the connections whose certificate is no longer trusted. Connections with a certificate of a
   * remaining CA stay open, because members that lost those links too would hold an election.
   */
  async #dropDistrusted(tls: ListenTls): Promise<void> {
    const certified = [...this.#visitors.values()].filter(({ chain }) => chain !== null);
    for (const [index, visitor] of certified.entries()) {
      if (this.#isDistrusted(visitor, tls)) visitor.socket.destroy();
      if ((index + 1) % CHECKS_PER_TURN === 0) await nextTurn();
    }
  }
}

function clientProblem(socket: TLSSocket, { check }: ListenTls): string | null {
  const certificate = verifiedCertificate(socket);
  if (certificate !== null) return check?.(certificate) ?? null;
  if (socket.getPeerX509Certificate() === undefined) return check === undefined ? null : 'is missing';
  const verdict = String(socket.authorizationError);
  return certificateProblem(verdict) ?? `is not valid: ${verdict}`;
}

/**
 * Calls back with the first byte that a socket receives. The socket is left paused, with all its bytes
 * unread.
 */
function onFirstByte(socket: Socket, callback: (byte: number | undefined) => void): void {
  const drop = (): void => void socket.destroy();
  socket.once('end', drop).once('data', (bytes: Buffer) => {
    socket.off('end', drop).pause().unshift(bytes);
    callback(bytes[0]);
  });
}

function endsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
