import { constants } from 'node:crypto';
import {
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type TlsOptions,
} from 'node:tls';
import type { Net, TlsKeys } from '../net/net.ts';
import { TrustAnchors } from './anchors.ts';

/**
 * Returns a network that dials with TLS 1.3, and checks that a server's certificate names the host that was dialed. It
 * never falls back to plain text.
 *
 * @param keys - PEM texts, or a function that returns them for each new connection, so that they can be rotated.
 * @param serverName the name that certificates must have, in place of the host that is dialed
 * @example
 * const net = withTls(createWebSocketNet(), { ca: readFileSync('ca.crt', 'utf8') });
 */
export function withTls(net: Net, keys: TlsKeys | (() => TlsKeys), serverName?: string): Net {
  return {
    connect: async (address, options) =>
      net.connect(address, {
        ...options,
        tls: {
          keys: typeof keys === 'function' ? keys() : keys,
          ...(serverName !== undefined && { serverName }),
        },
      }),
    listen: (address, options) => net.listen(address, options),
    lifetime: net.lifetime,
  };
}

/** The settings of both ends. Sessions are not resumed: that would skip the check of a certificate. */
function contextOptions({ ca, cert, key }: TlsKeys): SecureContextOptions {
  const pem = { ca: ca && withMarkersApart(ca), cert: cert && withMarkersApart(cert), key };
  return { ...pem, minVersion: 'TLSv1.3', secureOptions: constants.SSL_OP_NO_TICKET };
}

/**
 * Puts each PEM marker on a line of its own, as OpenSSL needs it. A bundle is often made by appending to a file that
 * lacks its last line break.
 */
function withMarkersApart(bundle: string): string {
  return bundle.replace(/-----BEGIN /g, '\n$&').replace(/-----END [A-Z ]+-----/g, '$&\n');
}

/** The settings of a listener. It asks for a certificate, and leaves it to its owner to act on OpenSSL's verdict. */
export function serverOptions(keys: TlsKeys): TlsOptions {
  // The intermediates with trust settings come first, because OpenSSL keeps the first of two forms of one
  // certificate.
  const ca = keys.ca && new TrustAnchors(keys.ca).trustedIntermediates.join('') + keys.ca;
  return { ...contextOptions({ ...keys, ca }), requestCert: true, rejectUnauthorized: false };
}

const contexts = new WeakMap<TlsKeys, SecureContext>();

/** The settings of a dialer. Parses the keys once, not for each connection. */
export function contextOf(keys: TlsKeys): SecureContext {
  return contexts.getOrInsertComputed(keys, () =>
    createSecureContext({ ...contextOptions(keys), allowPartialTrustChain: keys.ca !== undefined }),
  );
}

export const UNTRUSTED = 'is not signed by a trusted CA';
const PROBLEMS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet: check the clocks',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is self-signed',
  INVALID_PURPOSE: 'is not meant for this use: check its extended key usage',
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  ERR_TLS_CERT_ALTNAME_INVALID: 'does not name this host: dial a name that the certificate lists',
};

/** Puts OpenSSL's verdict into words that follow "the certificate"; null if the code is not a known verdict. */
export function certificateProblem(code: unknown): string | null {
  return PROBLEMS[String(code)] ?? null;
}
