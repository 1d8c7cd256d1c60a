import { createSecureContext, type ConnectionOptions, type SecureContextOptions } from 'node:tls';
import { EvenkeelError } from '../../../../errors.ts';
import { decodeText, markedEncoding } from '../../../../platform/encoding/decode-text.ts';
import { readBinaryFile } from '../../../../platform/encoding/text-file.ts';
import type { Store } from './key-stores.ts';
import type { Properties } from './properties.ts';

const MAX_STORE_BYTES = 5_000_000;
const BACKSLASHES = String.raw`. In a properties file, write each backslash of a path as / or \\`;
const STORE_TYPES = ['JKS', 'PKCS12', 'PEM'];
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;

/** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` */
export async function tlsOf(properties: Properties): Promise<ConnectionOptions> {
  const options = {
    ...versionsOf(properties),
    ...(await trustOf(properties)),
    ...(await identityOf(properties)),
  };
  const checksName = properties.get('ssl.endpoint.identification.algorithm') !== '';
  try {
    return {
      secureContext: createSecureContext(options),
      // Kafka's client has no switch for this, so NODE_TLS_REJECT_UNAUTHORIZED must not be one.
      rejectUnauthorized: true,
      ...(!checksName && { checkServerIdentity: () => undefined }),
    };
  } catch (error) {
    const key = properties.get('ssl.keystore.location') ? 'ssl.keystore.location' : 'ssl.keystore.key';
    throw properties.error(
      key,
      `has a key that cannot be used (${(error as Error).message}). Check ssl.key.password, and that the key fits its certificate`,
    );
  }
}

function versionsOf(properties: Properties): SecureContextOptions {
  const named = properties.get('ssl.enabled.protocols');
  const enabled = VERSIONS.filter((version) => !named || named.split(/\s*,\s*/).includes(version));
  if (enabled.length === 0)
    throw properties.needsTools('ssl.enabled.protocols', `has neither ${VERSIONS.join(' nor ')}`);
  return { minVersion: enabled[0], maxVersion: enabled.at(-1) };
}

async function trustOf(properties: Properties): Promise<SecureContextOptions> {
  const inline = properties.get('ssl.truststore.certificates');
  const store = inline ? readPem(inline) : await readStore(properties, 'truststore');
  if (store === null) return {};
  if (store.certificates.length === 0)
    throw properties.error(`ssl.truststore.${inline ? 'certificates' : 'location'}`, 'has no certificate');
  // Java trusts each certificate of the store, also one that is not a root.
  return { ca: [...store.certificates], allowPartialTrustChain: true };
}

async function identityOf(properties: Properties): Promise<SecureContextOptions> {
  const inline = properties.get('ssl.keystore.key');
  const chain = properties.get('ssl.keystore.certificate.chain') ?? '';
  const store = inline ? readPem(`${inline}\n${chain}`) : await readStore(properties, 'keystore');
  // Like Java, the client goes on without a certificate if its key store has no key.
  if (store === null || (store.identity === null && !inline)) return {};
  if (store.identity === null || store.identity.chain.length === 0)
    throw properties.error(
      `ssl.keystore.${inline ? 'key' : 'location'}`,
      'needs both a private key and its certificate',
    );
  const { key, chain: certificates } = store.identity;
  return { key, cert: certificates.join(''), passphrase: properties.get('ssl.key.password') ?? '' };
}

/** The content decides the format, since keytool writes PKCS12 also into files whose names end in .jks. */
async function readStore(properties: Properties, kind: 'keystore' | 'truststore'): Promise<Store | null> {
  properties.choice(`ssl.${kind}.type`, STORE_TYPES, 'JKS');
  const key = `ssl.${kind}.location`;
  const path = properties.get(key);
  if (!path) return null;
  const bytes = await readBinaryFile(path, MAX_STORE_BYTES).catch((error: EvenkeelError) => {
    // A line that ends with a backslash takes in the next one, which may have a password.
    if (/=|password/i.test(path))
      throw properties.error(
        key,
        'names no file that can be read. Check that its line does not end with a backslash',
      );
    throw new EvenkeelError(
      error.code,
      `${key}: ${error.message}${/^[a-z]:[^/\\]/i.test(path) ? BACKSLASHES : ''}`,
    );
  });
  if (bytes.includes('-----BEGIN ') || markedEncoding(bytes) !== null)
    return readPem(decodeText(bytes, path));
  const password = properties.get(`ssl.${kind}.password`);
  const keyPassword = kind === 'keystore' ? (properties.get('ssl.key.password') ?? password ?? '') : null;
  const { readKeyStore, StoreProblem } = await import('./key-stores.ts');
  try {
    return readKeyStore(bytes, password, keyPassword);
  } catch (error) {
    if (!(error instanceof StoreProblem)) throw error;
    const hasTwoPasswords = keyPassword !== null && keyPassword !== password;
    const note = hasTwoPasswords
      ? ". If it is PKCS12 and its key has a password of its own, only Kafka's tools can read it"
      : '';
    throw properties.error(key, `cannot be read with ssl.${kind}.password: ${error.message}${note}`);
  }
}

/** A properties file joins its lines, so the PEM in it may have spaces or nothing in place of line ends. */
function readPem(text: string): Store {
  const blocks = Array.from(
    text.matchAll(/-----BEGIN ([A-Z ]{1,40})-----([^-]*)-----END/g),
    ([, label = '', body = '']) => {
      const lines = body.replaceAll(/\s/g, '').replaceAll(/.{1,64}/g, '$&\n');
      return { label, pem: `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n` };
    },
  );
  const certificates = blocks.flatMap(({ label, pem }) => (label === 'CERTIFICATE' ? pem : []));
  const key = blocks.find(({ label }) => label.endsWith('PRIVATE KEY'))?.pem;
  return { certificates, identity: key === undefined ? null : { key, chain: certificates } };
}
