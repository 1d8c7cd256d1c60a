import type { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Certificate, Handshake } from './net.ts';

/** One alternative name as Node prints it. A value with a comma or a quote is a JSON string. */
const ALTERNATIVE_NAME = /([^:,]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/gy;

interface Verified {
  readonly chain: X509Certificate;
  readonly described: Certificate;
}

/**
 * The verified certificate of each socket. It is read only once, because an HTTP connection carries many
 * requests, and Node returns the intermediates only at the first call.
 */
const certificates = new WeakMap<TLSSocket, Verified | null>();

/** Returns what is known about the other end of an HTTP request, or of the response to an upgrade. */
export function handshakeOf({ socket, headers }: IncomingMessage): Handshake {
  const encrypted = socket instanceof TLSSocket;
  const certificate = encrypted ? verifiedCertificate(socket) : null;
  return { host: socket.remoteAddress ?? '', headers, encrypted, certificate };
}

/** Returns the certificate of the other end; null if it has none, or one that is not trusted. */
export function verifiedCertificate(socket: TLSSocket): Certificate | null {
  return verifiedPeerOf(socket)?.described ?? null;
}

/** Like `verifiedCertificate`, with the intermediates that the other end has sent. */
export function verifiedChain(socket: TLSSocket): X509Certificate | null {
  return verifiedPeerOf(socket)?.chain ?? null;
}

function verifiedPeerOf(socket: TLSSocket): Verified | null {
  return certificates.getOrInsertComputed(socket, () => {
    const chain = socket.authorized ? socket.getPeerX509Certificate() : undefined;
    return chain === undefined ? null : { chain, described: describeCertificate(chain) };
  });
}

/** Reads the alternative names and the expiry. The subject's common name never counts (RFC 9525, 2). */
export function describeCertificate({ subjectAltName = '', validToDate }: X509Certificate): Certificate {
  const names = [...subjectAltName.matchAll(ALTERNATIVE_NAME)];
  const ofType = (wanted: string): string[] =>
    names.flatMap(([, type, value = '']) => (type === wanted && !value.startsWith('"') ? [value] : []));
  return { uris: ofType('URI'), dnsNames: ofType('DNS'), expiresAtMs: validToDate.getTime() };
}
