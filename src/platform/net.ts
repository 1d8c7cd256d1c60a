import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';

/**
 * The interface to the network: full-duplex connections that carry messages. WebSockets in production,
 * simulated links in tests and the simulator.
 */
export interface Net {
  /**
   * Opens a connection to `ws://address/path`.
   * @throws EvenkeelError `unreachable` if it is refused or times out
   */
  connect(address: string, options: ConnectOptions): Promise<Connection>;
  listen(address: string, options: ListenOptions): Promise<Listener>;
}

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
}

export interface Route {
  /**
   * The subprotocols this route accepts. If there are any, an upgrade that offers none of them gets status
   * 400.
   */
  readonly subprotocols: readonly string[];
  /** Subprotocols that the route chooses if they are offered, but does not ask for. */
  readonly optionalSubprotocols?: readonly string[];
  readonly maxPayloadBytes: number;
  onConnection(connection: Connection): void;
}

export interface ListenOptions {
  /** By path. An upgrade to any other path gets status 404. */
  readonly routes: Readonly<Record<string, Route>>;
  /** Handles plain HTTP on the same port. The simulator has none. */
  readonly http?: (request: IncomingMessage, response: ServerResponse) => void;
}

export interface Listener {
  /** The bound address, for example `127.0.0.1:7401`, with the actual port if 0 was requested. */
  readonly address: string;
  close(): Promise<void>;
}

/**
 * Set the handlers in `onConnection` or right after `connect` resolves, in the same turn. None is called
 * before that turn ends.
 */
export interface Connection {
  readonly subprotocol: string;
  readonly remoteAddress: string;
  /** Simulated connections have none. */
  readonly handshake?: Handshake;
  /** Bytes sent that the system has not taken yet. */
  readonly bufferedBytes: number;
  /**
   * Sends a string as a text frame and bytes as a binary frame. With `more`, the next call continues the same
   * message with data of the same type; the other end receives one message. Does nothing on a closed
   * connection.
   */
  send(data: string | Uint8Array, more?: boolean): void;
  close(code: number, reason: string): void;
  /** Drops the connection at once, without a close message. */
  terminate(): void;
  /** The receiver owns the bytes: they never alias a shared buffer. */
  onMessage: (data: string | Uint8Array) => void;
  /** Called once. */
  onClose: (code: number, reason: string) => void;
}

/** What the other end of a connection or request has shown. */
export interface Handshake {
  /** Its IP address, without the port. */
  readonly host: string;
  /** By lower-case name. They may carry a token: never log them. */
  readonly headers: Readonly<IncomingHttpHeaders>;
  /** Whether the connection uses TLS. */
  readonly encrypted: boolean;
  /** Its certificate, if a trusted CA has signed it and it was valid when the connection opened. */
  readonly certificate: Certificate | null;
}

/** The subject alternative names of a certificate, and its end. */
export interface Certificate {
  readonly uris: readonly string[];
  readonly dnsNames: readonly string[];
  /** Ms since 1970. */
  readonly expiresAtMs: number;
}
