import { createPrivateKey, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import type { TlsKeys } from '../net/net.ts';
import { readPrivateFile, readPublicFile } from '../disk/private-file.ts';

/** The paths of the files that `TlsKeys` are read from. */
export type TlsPaths = { readonly [Name in keyof TlsKeys]: string | undefined };

/** The three files of a directory, named as in a TLS secret of Kubernetes. */
export function tlsPathsIn(directory: string): Record<keyof TlsKeys, string> {
  return { ca: join(directory, 'ca.crt'), cert: join(directory, 'tls.crt'), key: join(directory, 'tls.key') };
}

/**
 * Reads the files that are given, and checks that they fit together.
 * @throws EvenkeelError `invalid_argument`, which names the file and never quotes it
 */
export function readTlsFiles(paths: TlsPaths): TlsKeys {
  const ca = paths.ca === undefined ? undefined : readPublicFile(paths.ca);
  if (ca !== undefined) parse(`${paths.ca} is not a list of PEM certificates`, () => certificatesIn(ca));
  if (paths.cert === undefined && paths.key === undefined) return { ca };
  if (paths.cert === undefined || paths.key === undefined)
    throw new EvenkeelError('invalid_argument', 'give a certificate and its key together');
  const cert = readPublicFile(paths.cert);
  const key = readPrivateFile(paths.key);
  const [own] = parse(`${paths.cert} is not a PEM certificate`, () => certificatesIn(cert));
  const privateKey = parse(`${paths.key} is not a PEM key without a passphrase`, () =>
    createPrivateKey({ key, passphrase: '' }),
  );
  if (own?.checkPrivateKey(privateKey) !== true)
    throw new EvenkeelError('invalid_argument', `${paths.key} is not the key of ${paths.cert}`);
  return { ca, cert, key };
}

/** Parses a PEM bundle. Throws if it is empty, or ends within a certificate as a half-written file does. */
export function certificatesIn(bundle: string): X509Certificate[] {
  const blocks = bundle.match(/-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g) ?? [''];
  return blocks.map((block) => new X509Certificate(block));
}

function parse<T>(problem: string, parser: () => T): T {
  try {
    return parser();
  } catch {
    throw new EvenkeelError('invalid_argument', problem);
  }
}
