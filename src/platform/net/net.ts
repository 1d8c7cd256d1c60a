import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { Lifetime } from '../process/lifetime.ts';

/**
 * The interface to the network: full-duplex connections that carry messages. WebSockets in production,
 * simulated links in tests and the simulator.
 */
export interface Net {
  /**
   * Opens a connection to `ws://address/path`.
   * @throws EvenkeelError `unreachable` if it is refused or times out. If a server answered, `data.handshake` is
   *   `refused` (by the server), `untrusted` (its certificate) or `plain` (it does not use TLS).
   */
  connect(address: string, options: ConnectOptions): Promise<Connection>;
  /** Binds `host:port`, and accepts connections on the given routes. */
  listen(address: string, options: ListenOptions): Promise<Listener>;
  /** Reports the death of the process that owns the connections. Without it, no death is reported. */
  readonly lifetime?: Lifetime | undefined;
}

/** What `Net.connect` takes. */
export interface ConnectOptions {
  /** `/peer`, `/broker` or `/rpc`. */
  readonly path: string;
  readonly subprotocol?: string;
  /** Further headers of the upgrade request, such as `authorization`. */
  readonly headers?: Readonly<Record<string, string>>;
  /** A larger incoming message closes the connection with 1009. */
  readonly maxPayloadBytes: number;
  readonly timeoutMs: number;
  /**
   * Sends with a masking key of 0, which saves a pass over the bytes. Masking protects proxies from scripts
   * in browsers (RFC 6455, 10.3); members run no such scripts.
   */
  readonly unmasked?: boolean;
  readonly tls?: DialTls;
}

/** How a listener treats the connections to one path. */
export interface Route {
  /**
   * The subprotocols this route accepts. If there are any, an upgrade that offers none of them gets status
   * 400.
   */
  readonly subprotocols: readonly string[];
  /** Subprotocols that the route chooses if they are offered, but does not ask for. */
  readonly optionalSubprotocols?: readonly string[];
  readonly maxPayloadBytes: number;
  /**
   * A client that sends nothing for this long, not even the reply to a ping, is closed with 1013. By default it is
   * dropped as soon as it misses one ping.
   */
  readonly maxSilenceMs?: number;
  /** Called for each accepted connection. */
  onConnection(connection: Connection): void;
}

/** What `Net.listen` takes. */
export interface ListenOptions {
  /** By path. An upgrade to any other path gets status 404. */
  readonly routes: Readonly<Record<string, Route>>;
  /** Handles plain HTTP on the same port. The simulator has none. */
  readonly http?: (request: IncomingMessage, response: ServerResponse) => void;
  /** HTTP paths that are served even without TLS, and beyond the limits on connections. */
  readonly probes?: readonly string[];
  /** Names that `Host` may have, beside IP addresses, `localhost` and the names in the listener's certificate. */
  readonly hosts?: readonly string[];
  /** 2,500 by default. */
  readonly maxConnectionsPerAddress?: number | undefined;
  readonly tls?: ListenTls | undefined;
  /**
   * Called when the listener has refused a client. Anybody can cause a refusal, so the callback must cope
   * with a flood.
   */
  readonly onRefused?: ((refused: Refused) => void) | undefined;
}

/** What a listener turns clients away for. */
export const REFUSAL_KINDS = ['certificate', 'handshake', 'host', 'limit', 'origin', 'plain'] as const;
/** Why a listener has turned a client away. */
export type RefusalKind = (typeof REFUSAL_KINDS)[number];

/** A client that a listener has turned away. */
export interface Refused {
  readonly kind: RefusalKind;
  /** The client's IP address; empty if it has left already. */
  readonly host: string;
  readonly reason: string;
}

/** What one end of a TLS connection trusts and shows, as PEM texts. */
export interface TlsKeys {
  /** One or more CA certificates. Without them, the public CAs that Node trusts. */
  readonly ca?: string | undefined;
  /** This end's certificate, followed by any intermediate ones. */
  readonly cert?: string | undefined;
  /** The private key of `cert`. */
  readonly key?: string | undefined;
}

/** Keys that may change while a process runs. */
export interface RotatingKeys {
  /** The keys in use. It is the same object until the keys change. */
  readonly current: TlsKeys;
  /** Calls back when a CA is no longer trusted. Returns a function that removes the callback. */
  onDistrust(callback: () => void): () => void;
}

/** Judges a verified certificate. Returns what is wrong, in words that follow "the certificate", or null. */
type CertificateCheck = (certificate: Certificate) => string | null;

/** The TLS settings of the end that connects. */
export interface DialTls {
  readonly keys: TlsKeys;
  /** Replaces the check of the host name. */
  readonly check?: CertificateCheck;
  /** The name that the certificate must have, in place of the host that is dialed. */
  readonly serverName?: string;
}

/** The TLS settings of a listener. */
export interface ListenTls {
  /** When a CA is no longer trusted, the listener drops the clients that have shown a certificate of it. */
  readonly keys: RotatingKeys;
  /** Whether the port also serves clients without TLS. */
  readonly allowPlain: boolean;
  /** With this, each TLS client needs a certificate that passes. Without it, a client may show none. */
  readonly check?: CertificateCheck;
}

/** A bound port that accepts connections. */
export interface Listener {
  /** The bound address, for example `127.0.0.1:7401`, with the actual port if 0 was requested. */
  readonly address: string;
  /** Stops listening, and frees the port. */
  close(): Promise<void>;
}

/**
 * Set the handlers in `onConnection` or right after `connect` resolves, in the same turn. None is called
 * before that turn ends.
 */
export interface Connection {
  readonly subprotocol: string;
  readonly remoteAddress: string;
  /** Simulated connections may have none. */
  readonly handshake?: Handshake;
  /** Bytes sent that the system has not taken yet. */
  readonly bufferedBytes: number;
  /**
   * Sends a string as a text frame and bytes as a binary frame. With `more`, the next call continues the same
   * message with data of the same type; the other end receives one message. Does nothing on a closed
   * connection.
   */
  send(data: string | Uint8Array, more?: boolean): void;
  /**
   * Buffers what is sent until the end of this turn, and then writes it all at once. Without this call, the
   * first message of a turn is written by itself. Simulated connections do not have this method.
   */
  gather?(): void;
  /** Writes what is gathered now, for a process that has no further turn. */
  flush?(): void;
  /** Ends the connection, and tells the other end the WebSocket close code and the reason. */
  close(code: number, reason: string): void;
  /** Drops the connection at once, without a close message. */
  terminate(): void;
  /**
   * Drops the connection once more than `maxBytes` have arrived, even within an unfinished message, and reads
   * its bytes in small slices. It is for a peer that has not authenticated yet. Returns a function that lifts
   * the limit. Simulated connections do not have this method.
   */
  limitInput?(maxBytes: number): () => void;
  /** Stops reading from the socket until `resume`. Messages that were read already still arrive. */
  pause?(): void;
  /** Reads from the socket again after `pause`. */
  resume?(): void;
  /** The receiver owns the bytes: they never alias a shared buffer. */
  onMessage: (data: string | Uint8Array) => void;
  /** Called once. */
  onClose: (code: number, reason: string) => void;
}

/** What is known about the other end of a connection or request. */
export interface Handshake {
  /** Its IP address, without the port. */
  readonly host: string;
  /** The HTTP headers, by lower-case name. They may carry a token, so never log them. */
  readonly headers: Readonly<IncomingHttpHeaders>;
  /** Whether the connection uses TLS. */
  readonly encrypted: boolean;
  /** Its certificate, if a trusted CA has signed it and it was valid when the connection opened. */
  readonly certificate: Certificate | null;
}

/** The subject alternative names of a certificate, and its expiry. */
export interface Certificate {
  readonly uris: readonly string[];
  readonly dnsNames: readonly string[];
  /** When the certificate expires, in ms since 1970. */
  readonly expiresAtMs: number;
}
