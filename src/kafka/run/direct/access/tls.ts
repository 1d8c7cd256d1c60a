import { createPrivateKey } from 'node:crypto';
import { createSecureContext, type ConnectionOptions, type SecureContextOptions } from 'node:tls';
import type { Store } from './key-stores.ts';
import type { Properties } from './properties.ts';
import { pemAt, readPem, readStore } from './stores.ts';

const STORE_TYPES = ['JKS', 'PKCS12', 'PEM'];
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;
const TRUST_STORE = 'ssl.truststore.location';
const KEY_STORE = 'ssl.keystore.location';
const NEEDS_BOTH = 'needs both a private key and its certificate';

export interface Tls {
  readonly options: ConnectionOptions;
  /** Says which key was taken, if there was a choice. */
  readonly keyNote: string | null;
}

/** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` */
export async function tlsOf(properties: Properties): Promise<Tls> {
  for (const kind of ['key', 'trust']) {
    properties.choice(`ssl.${kind}store.type`, STORE_TYPES, 'JKS', 'tools');
    properties.choice(`ssl.${kind}manager.algorithm`, ['PKIX', 'SunX509'], 'PKIX', 'tools');
  }
  const versions = versionsOf(properties);
  const trust = await trustOf(properties, [
    TRUST_STORE,
    'ssl.truststore.certificates',
    'ssl.ca.location',
    'ssl.ca.pem',
  ]);
  const source = properties.nameAmong(KEY_STORE, 'ssl.keystore.key', 'ssl.key.location', 'ssl.key.pem');
  const { identity, keyCount = 0 } = (await keysOf(properties, source)) ?? {};
  const own = identity && {
    key: identity.key,
    cert: identity.chain.join(''),
    passphrase: passphraseOf(identity.key, properties),
  };
  const checks = checksOf(properties);
  try {
    return {
      options: { secureContext: createSecureContext({ ...versions, ...trust, ...own }), ...checks },
      keyNote:
        keyCount > 1
          ? `${source} has ${keyCount} keys, and evenkeel has taken the first. If the broker trusts another, give that key a store of its own`
          : null,
    };
  } catch (error) {
    throw properties.error(
      source,
      `has a key that cannot be used (${(error as Error).message}). Check ssl.key.password, and that the key fits its certificate${properties.quotesNote('ssl.key.password')}`,
    );
  }
}

/** @param names The settings that may have the certificates to trust. */
export async function trustOf(
  properties: Properties,
  names: [string, ...string[]],
): Promise<SecureContextOptions> {
  const key = properties.nameAmong(...names);
  // With `probe`, librdkafka looks for the usual authorities.
  if (!properties.get(key) || properties.get(key) === 'probe') return {};
  const store =
    key === TRUST_STORE ? await readStore(properties, 'truststore') : readPem(await pemAt(properties, key));
  if (!store?.certificates.length) throw properties.error(key, 'has no certificate');
  // Java trusts each certificate of the store, also one that is not a root.
  return { ca: [...store.certificates], allowPartialTrustChain: true };
}

function passphraseOf(key: string, properties: Properties): string {
  const [passphrase = '', asUtf8 = ''] = properties.passwords('ssl.key.password');
  try {
    createPrivateKey({ key, passphrase });
    return passphrase;
  } catch {
    return asUtf8;
  }
}

function checksOf(properties: Properties): ConnectionOptions {
  const name = 'ssl.endpoint.identification.algorithm';
  const checksName =
    properties.get(name) !== '' && properties.choice(name, ['https', 'none'], 'https') === 'https';
  return {
    // This is always set, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn the check off.
    rejectUnauthorized:
      properties.choice('enable.ssl.certificate.verification', ['true', 'false'], 'true') === 'true',
    ...(!checksName && { checkServerIdentity: () => undefined }),
  };
}

function versionsOf(properties: Properties): SecureContextOptions {
  // In Java, this names the newest version to use.
  const newest = properties.choice('ssl.protocol', [...VERSIONS, 'TLS', 'SSL'], 'TLS', 'tools');
  const named = properties.get('ssl.enabled.protocols');
  const enabled = VERSIONS.filter((version) => !named || named.split(/\s*,\s*/).includes(version));
  if (enabled.length === 0)
    throw properties.needsTools('ssl.enabled.protocols', `has neither ${VERSIONS.join(' nor ')}`);
  return { minVersion: enabled[0], maxVersion: newest === 'TLSv1.2' ? enabled[0] : enabled.at(-1) };
}

async function keysOf(properties: Properties, source: string): Promise<Store | null> {
  // Like Java, the client goes on without a certificate if its key store has no key.
  const store = properties.get(KEY_STORE)
    ? await readStore(properties, 'keystore')
    : await pairOf(properties, source);
  if (store?.identity?.chain.length === 0) throw properties.error(source, NEEDS_BOTH);
  return store;
}

/** The key and its certificate may be in one file, which both settings then name. */
async function pairOf(properties: Properties, source: string): Promise<Store | null> {
  const chainSource = properties.nameAmong(
    'ssl.keystore.certificate.chain',
    'ssl.certificate.location',
    'ssl.certificate.pem',
  );
  const given = [source, chainSource].find((key) => properties.get(key));
  if (given === undefined) return null;
  const keys = readPem(await pemAt(properties, source));
  if (keys.identity === null) throw properties.error(given, NEEDS_BOTH);
  const { certificates } = properties.get(chainSource) ? readPem(await pemAt(properties, chainSource)) : keys;
  return { ...keys, identity: { key: keys.identity.key, chain: certificates } };
}
