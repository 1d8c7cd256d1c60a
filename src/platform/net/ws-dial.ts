import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import { EvenkeelError } from '../../errors.ts';
import { describeCertificate } from './handshake.ts';
import type { ConnectOptions, Connection, DialTls } from './net.ts';
import { CLIENT_CERTIFICATE, reasonOf } from './refusal.ts';
import { createSharedLookup } from './shared-lookup.ts';
import { messageOf } from '../thrown.ts';
import { certificateProblem, contextOf } from '../tls/tls.ts';
import { WebSocket } from './ws.ts';
import { WebSocketConnection } from './ws-connection.ts';

const lookup = createSharedLookup();

/** `Net.connect` over a real WebSocket. */
export function connect(address: string, options: ConnectOptions): Promise<Connection> {
  const { path, tls, subprotocol } = options;
  return new Promise((resolve, reject) => {
    const url = `${tls === undefined ? 'ws' : 'wss'}://${address}${path}`;
    const ofSocket: object = { lookup, ...(tls !== undefined && tlsOptions(tls)) };
    const socket = new WebSocket(url, subprotocol === undefined ? [] : [subprotocol], {
      ...ofSocket,
      perMessageDeflate: false,
      maxPayload: options.maxPayloadBytes,
      handshakeTimeout: options.timeoutMs,
      followRedirects: false,
      headers: { ...options.headers },
      // A masking key of zeros.
      ...(options.unmasked === true ? { generateMask: () => {} } : {}),
    });
    const fail = ({ why, ...data }: Failure): void => {
      const text = `cannot connect to ${address}${path}: ${why}`;
      reject(new EvenkeelError('unreachable', text, { address, ...data }));
    };
    let upgrade: IncomingMessage | null = null;
    socket.once('upgrade', (response) => (upgrade = response));
    socket.once('unexpected-response', (_, response) => {
      const why = reasonOf(response);
      const ofCertificate = why.startsWith(CLIENT_CERTIFICATE) && { refusedCertificate: true as const };
      fail({ why, handshake: 'refused', status: response.statusCode ?? 0, ...ofCertificate });
      socket.terminate();
    });
    socket.on('error', (error) => fail(explainFailure(error)));
    socket.once('open', () => {
      socket.removeAllListeners('error');
      if (upgrade === null) throw new Error('a WebSocket opened without an upgrade');
      resolve(new WebSocketConnection(socket, upgrade, address));
    });
  });
}

function tlsOptions({ keys, check, serverName }: DialTls): ConnectionOptions {
  // `rejectUnauthorized` is set explicitly, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn the check off.
  const options: ConnectionOptions = { secureContext: contextOf(keys), rejectUnauthorized: true };
  if (serverName !== undefined)
    options.checkServerIdentity = (_, certificate) => checkServerIdentity(serverName, certificate);
  if (check !== undefined) {
    options.checkServerIdentity = (_, { raw }) => {
      const problem = check(describeCertificate(new X509Certificate(raw)));
      return problem === null ? undefined : new EvenkeelError('refused', problem);
    };
  }
  return options;
}

interface Failure {
  readonly why: string;
  readonly handshake?: 'refused' | 'untrusted' | 'plain';
  /** The HTTP status with which the upgrade was refused. */
  readonly status?: number;
  /** The node does not accept this client's certificate. */
  readonly refusedCertificate?: true;
  /** The code of the system's error, such as `ECONNREFUSED`. */
  readonly cause?: string;
}

function explainFailure(error: NodeJS.ErrnoException): Failure {
  const problem = error instanceof EvenkeelError ? error.message : certificateProblem(error.code);
  if (problem !== null) return { why: `its certificate ${problem}`, handshake: 'untrusted' };
  // OpenSSL reports these errors when the server answers a TLS handshake with plain HTTP.
  if (/wrong version number|packet length too long/.test(error.message))
    return { why: 'it does not use TLS', handshake: 'plain' };
  return { why: messageOf(error), ...(error.code !== undefined && { cause: error.code }) };
}
