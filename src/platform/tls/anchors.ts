import { X509Certificate } from 'node:crypto';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';
/** The DER of OpenSSL's trust settings "trusted for clientAuth", as `openssl x509 -addtrust clientAuth` appends it. */
const TRUSTED_FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex');

/** The CAs of a PEM bundle. Each is a trust anchor, whether it is a root or an intermediate. */
export class TrustAnchors {
  readonly #cas: readonly X509Certificate[];

  constructor(bundle: string) {
    this.#cas = Array.from(bundle.matchAll(CERTIFICATE), ([pem]) => new X509Certificate(pem));
  }

  /** Whether the bundle has an intermediate together with the CA that signed it. */
  get hasChain(): boolean {
    return this.#cas.some((ca) => !ca.checkIssued(ca) && this.#cas.some((parent) => hasSigned(parent, ca)));
  }

  /** Whether a CA of the bundle has itself signed the certificate. */
  hasIssuerOf(certificate: X509Certificate): boolean {
    return this.#cas.some((ca) => hasSigned(ca, certificate));
  }

  /**
   * The intermediates as TRUSTED CERTIFICATE blocks, at which OpenSSL ends a client's chain. `tls.Server` ignores
   * `allowPartialTrustChain`, so it needs these.
   */
  get trustedIntermediates(): string[] {
    return this.#cas
      .filter((ca) => ca.ca && !ca.checkIssued(ca) && maySignClients(ca))
      .map(({ raw }) => Buffer.concat([raw, TRUSTED_FOR_CLIENTS]).toString('base64'))
      .map((text) => text.replace(/.{1,64}/g, '$&\n'))
      .map((lines) => `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`);
  }

  /**
   * Whether signatures lead from a certificate to a CA that is valid now. It adds to OpenSSL's verdict, which is
   * given once for a connection and ignores the dates of a trusted intermediate.
   * @param presented - with the intermediates that its owner has sent as `issuerCertificate`.
   */
  vouchFor(presented: X509Certificate, nowMs: number): boolean {
    const valid = this.#cas.filter(
      (ca) => ca.validFromDate.getTime() <= nowMs && nowMs <= ca.validToDate.getTime(),
    );
    const unused = new Set<X509Certificate>();
    for (let next = presented.issuerCertificate; next !== undefined; next = next.issuerCertificate)
      unused.add(next);
    const reached = [presented];
    for (const certificate of reached) {
      if (valid.some((ca) => ca.raw.equals(certificate.raw) || hasSigned(ca, certificate))) return true;
      const issuers = [...unused].filter((each) => each.ca && hasSigned(each, certificate));
      for (const issuer of issuers) unused.delete(issuer);
      reached.push(...issuers);
    }
    return false;
  }
}

function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/**
 * Whether a CA's extended key usage (`keyUsage` in Node) allows client certificates. This must be checked
 * first, because trust settings would override it.
 */
function maySignClients(ca: X509Certificate): boolean {
  return (ca.keyUsage as string[] | undefined)?.includes(CLIENT_AUTH) ?? true;
}
