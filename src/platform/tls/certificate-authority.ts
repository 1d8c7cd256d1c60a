// The X.509 library needs this import to be loaded first.
import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';

/** The algorithm of new keys. Every TLS 1.3 implementation supports it (RFC 8446, 9.1). */
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
/** The algorithm for signing with a CA that has an RSA key, such as the one that Helm makes. */
const RSA = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
/** The longest common name (RFC 5280, appendix A.1). */
const MAX_COMMON_NAME_LENGTH = 64;

/** A certificate and its private key, as PEM texts. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

/** What a certificate says about its owner. */
export interface Subject extends Validity {
  /** The common name. It is for people, and no check reads it. */
  readonly name: string;
  readonly uris: readonly string[];
  /** DNS names and IP addresses. */
  readonly hosts: readonly string[];
  readonly uses: readonly ('serverAuth' | 'clientAuth')[];
}

/** Makes a CA that can sign certificates, but no further CAs. */
export async function createAuthority(validity: Validity): Promise<KeyPair> {
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...validity,
    // The name has a random part, because an old and a new CA share a bundle during a rotation and must
    // differ.
    name: [{ CN: [`evenkeel CA ${randomBytes(4).toString('hex')}`] }],
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return pemOf(certificate, keys);
}

/** Makes a new key, and a certificate for it that a CA with a P-256 or RSA key signs. */
export async function issueCertificate(authority: KeyPair, subject: Subject): Promise<KeyPair> {
  const { name, uris, hosts, uses, notBefore, notAfter } = subject;
  const issuer = new x509.X509Certificate(authority.cert);
  const issuerKey = createPrivateKey(authority.key);
  const signingAlgorithm = issuerKey.asymmetricKeyType === 'rsa' ? RSA : ALGORITHM;
  // The issuer's key id is taken from its certificate if it has one, because other tools derive the id in
  // other ways.
  const { keyId } =
    issuer.getExtension(x509.SubjectKeyIdentifierExtension) ??
    (await x509.SubjectKeyIdentifierExtension.create(issuer.publicKey));
  const der = issuerKey.export({ type: 'pkcs8', format: 'der' });
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [name.slice(0, MAX_COMMON_NAME_LENGTH)] }],
    issuer: issuer.subjectName,
    notBefore,
    notAfter: notAfter < issuer.notAfter ? notAfter : issuer.notAfter,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', der, signingAlgorithm, false, ['sign']),
    signingAlgorithm,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(uses.map((use) => x509.ExtendedKeyUsage[use])),
      new x509.SubjectAlternativeNameExtension([
        ...uris.map((value) => ({ type: 'url', value }) as const),
        ...hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const),
      ]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      new x509.AuthorityKeyIdentifierExtension(keyId),
    ],
  });
  return pemOf(certificate, keys);
}

/** Returns the DNS names and IP addresses of a PEM certificate. */
export function hostsIn(cert: string): string[] {
  const names = new x509.X509Certificate(cert).getExtension(x509.SubjectAlternativeNameExtension)?.names;
  return (names?.items ?? []).filter(({ type }) => type === 'dns' || type === 'ip').map(({ value }) => value);
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

function pemOf(certificate: x509.X509Certificate, { privateKey }: webcrypto.CryptoKeyPair): KeyPair {
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { cert: `${certificate.toString('pem')}\n`, key };
}
