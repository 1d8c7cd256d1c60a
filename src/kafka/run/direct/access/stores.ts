// Reads the certificates and keys that a setting has or names.
import { join } from 'node:path';
import { EvenkeelError } from '../../../../errors.ts';
import { decodeText, markedEncoding } from '../../../../platform/encoding/decode-text.ts';
import type { Store } from './key-stores.ts';
import type { Properties } from './properties.ts';

const MAX_STORE_BYTES = 5_000_000;
const BACKSLASHES = String.raw`. In a properties file, write each backslash of a path as / or \\`;
/** In a directory of certificates, OpenSSL trusts only the files that have a hash for a name. */
const HASHED = /^[\da-f]{8}\.\d+$/;

/** Returns the PEM in a setting, or in the file or directory that a setting like `ssl.ca.location` names. */
export async function pemAt(properties: Properties, key: string): Promise<string> {
  const value = properties.get(key) ?? '';
  if (value === '' || !key.endsWith('.location')) return value;
  const names = await properties.files.list(value);
  const paths = names?.filter((name) => HASHED.test(name)).map((name) => join(value, name)) ?? [value];
  let text = '';
  for (const path of paths) {
    const bytes = await bytesAt(properties, key, path);
    text += markedEncoding(bytes) === null ? bytes.toString('latin1') : decodeText(bytes, path);
  }
  return text;
}

/** The content decides the format, since keytool writes PKCS12 also into files whose names end in .jks. */
export async function readStore(
  properties: Properties,
  kind: 'keystore' | 'truststore',
): Promise<Store | null> {
  const key = `ssl.${kind}.location`;
  const path = properties.get(key);
  if (!path) return null;
  const bytes = await bytesAt(properties, key, path);
  if (bytes.includes('-----BEGIN ') || markedEncoding(bytes) !== null)
    return readPem(decodeText(bytes, path));
  const { readKeyStore, StoreProblem } = await import('./key-stores.ts');
  const passwords = properties.passwords(`ssl.${kind}.password`);
  const keyPasswords = passwords.map((password, at) =>
    kind === 'keystore' ? (properties.passwords('ssl.key.password')[at] ?? password ?? '') : null,
  );
  let problem = '';
  for (const [at, keyPassword] of keyPasswords.entries()) {
    try {
      return readKeyStore(bytes, passwords[at], keyPassword);
    } catch (error) {
      if (!(error instanceof StoreProblem)) throw error;
      problem = error.message;
    }
  }
  const hasTwoPasswords = keyPasswords[0] !== null && keyPasswords[0] !== passwords[0];
  const note = hasTwoPasswords
    ? ". If it is PKCS12 and its key has a password of its own, only Kafka's tools can read it: add --via tools"
    : '';
  throw properties.error(
    key,
    `cannot be read with ssl.${kind}.password: ${problem}${properties.quotesNote(`ssl.${kind}.password`)}${note}`,
  );
}

/** A properties file joins its lines, so the PEM in it may have spaces, `\n` or nothing in place of line ends. */
export function readPem(text: string): Store {
  const blocks = Array.from(
    text.matchAll(/-----BEGIN ([A-Z ]{1,40})-----([^-]*)-----END/g),
    ([, label = '', body = '']) => {
      const lines = body.replaceAll(/\s|\\[nr]/g, '').replaceAll(/.{1,64}/g, '$&\n');
      return { label, pem: `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n` };
    },
  );
  const certificates = blocks.flatMap(({ label, pem }) => (label === 'CERTIFICATE' ? pem : []));
  const keys = blocks.filter(({ label }) => label.endsWith('PRIVATE KEY'));
  const identity = keys[0] === undefined ? null : { key: keys[0].pem, chain: certificates };
  return { certificates, identity, keyCount: keys.length };
}

function bytesAt(properties: Properties, key: string, path: string): Promise<Buffer> {
  return properties.files.read(path, MAX_STORE_BYTES).catch((error: EvenkeelError) => {
    if (path.includes('-----BEGIN')) throw properties.error(key, 'must name a file, and has PEM itself');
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
}
