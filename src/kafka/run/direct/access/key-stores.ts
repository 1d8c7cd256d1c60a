// Reads Java's key stores. Node reads no JKS, and no PKCS12 that has the encryption of Java 8.
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import forge from 'node-forge';

const JKS_MAGIC = 'feedfeed';
const JKS_TAG = { key: 1, certificate: 2 };
const SHA1_BYTES = 20;
const WRONG_PASSWORD = 'its password is wrong or missing';
const DAMAGED = 'it is damaged, or is not JKS, PKCS12 or PEM';

// PKCS12 gives a password to its checksum and its old ciphers as UTF-16, and to PBES2 as UTF-8. The library gives PBES2 one byte
// for each character, and takes only one password for a store, so the conversion has to happen inside it.
const { pbe } = forge.pki as unknown as {
  pbe: { getCipherForPBES2: (oid: string, params: unknown, password: string, ...rest: unknown[]) => unknown };
};
const cipherOfBytes = pbe.getCipherForPBES2;
pbe.getCipherForPBES2 = (oid, params, password, ...rest) =>
  cipherOfBytes(oid, params, Buffer.from(password).toString('binary'), ...rest);

/** The content of a key store or trust store, in PEM. */
export interface Store {
  readonly certificates: readonly string[];
  /** The first private key, with its certificate and those of its issuers. */
  readonly identity: { readonly key: string; readonly chain: readonly string[] } | null;
  readonly keyCount: number;
}

export class StoreProblem extends Error {}

/**
 * @param keyPassword The password of the private key, or `null` if only the certificates are wanted.
 * @throws StoreProblem
 */
export function readKeyStore(bytes: Buffer, password: string | undefined, keyPassword: string | null): Store {
  try {
    return bytes.toString('hex', 0, 4) === JKS_MAGIC
      ? readJks(bytes, password, keyPassword)
      : readPkcs12(bytes, password);
  } catch (error) {
    if (error instanceof StoreProblem) throw error;
    throw new StoreProblem(/password/i.test(String(error)) ? WRONG_PASSWORD : DAMAGED);
  }
}

function readPkcs12(bytes: Buffer, password = ''): Store {
  const { asn1, pkcs12, pki } = forge;
  const derOf = (value: forge.asn1.Asn1): Buffer => Buffer.from(asn1.toDer(value).getBytes(), 'binary');
  const store = pkcs12.pkcs12FromAsn1(asn1.fromDer(bytes.toString('binary')), password);
  const bags = store.safeContents.flatMap(({ safeBags }) => safeBags);
  // The library decodes only RSA, and leaves other keys and certificates as ASN.1.
  const certificates = bags
    .filter(({ type }) => type === pki.oids['certBag'])
    .map(({ cert, asn1: raw }) => new X509Certificate(derOf(cert ? pki.certificateToAsn1(cert) : raw)));
  const keys = bags.filter(({ type }) => type !== pki.oids['certBag']);
  const [bag] = keys;
  if (bag === undefined) return { certificates: certificates.map(String), identity: null, keyCount: 0 };
  const der = derOf(bag.key ? pki.wrapRsaPrivateKey(pki.privateKeyToAsn1(bag.key)) : bag.asn1);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  // The store does not keep its certificates in the order of the chain.
  const chain: X509Certificate[] = [];
  for (let next = certificates.find((each) => each.checkPrivateKey(key)); next !== undefined;) {
    const last = next;
    chain.push(last);
    next = certificates.find((each) => !chain.includes(each) && last.checkIssued(each));
  }
  // Java does not trust the issuers of a key's certificate, unless the store has them once more.
  const trusted = certificates.filter((each) => chain.indexOf(each) < 1);
  return {
    certificates: trusted.map(String),
    identity: { key: keyPem(der), chain: chain.map(String) },
    keyCount: keys.length,
  };
}

/** The libraries for JKS read only RSA keys. The format is a count and a list of entries, followed by a digest. */
function readJks(bytes: Buffer, password: string | undefined, keyPassword: string | null): Store {
  const body = bytes.subarray(0, -SHA1_BYTES);
  // Java opens a trust store without its password, and then does not check the digest.
  if (password && !sha1(password, Buffer.from('Mighty Aphrodite'), body).equals(bytes.subarray(-SHA1_BYTES)))
    throw new StoreProblem(`${WRONG_PASSWORD}, or it is damaged`);
  let at = 8;
  const take = (length: number): Buffer => {
    if (length > body.length - at) throw new StoreProblem(DAMAGED);
    return body.subarray(at, (at += length));
  };
  const number = (): number => take(4).readUInt32BE();
  const skipText = (): void => void take(take(2).readUInt16BE());
  const certificate = (): string => {
    skipText();
    return new X509Certificate(take(number())).toString();
  };
  const certificates: string[] = [];
  let identity: Store['identity'] = null;
  let keyCount = 0;
  for (let entries = number(); entries > 0; entries--) {
    const tag = number();
    // The alias and the time of the entry are of no use here.
    skipText();
    take(8);
    if (tag !== JKS_TAG.key && tag !== JKS_TAG.certificate) throw new StoreProblem(DAMAGED);
    const sealed = tag === JKS_TAG.key ? take(number()) : null;
    const chain: string[] = [];
    for (let left = sealed === null ? 1 : number(); left > 0; left--) chain.push(certificate());
    certificates.push(...chain.slice(0, 1));
    if (sealed !== null) keyCount++;
    if (sealed !== null && keyPassword !== null) identity ??= { key: decryptKey(sealed, keyPassword), chain };
  }
  return { certificates, identity, keyCount };
}

/** JKS stores a salt, the key XORed with a chain of SHA-1 digests, and a checksum. */
function decryptKey(info: Buffer, password: string): string {
  const [, data] = forge.asn1.fromDer(info.toString('binary')).value as forge.asn1.Asn1[];
  const sealed = Buffer.from(data!.value as string, 'binary');
  const key = Buffer.from(sealed.subarray(SHA1_BYTES, -SHA1_BYTES));
  let pad: Buffer = sealed.subarray(0, SHA1_BYTES);
  for (let at = 0; at < key.length; at++) {
    if (at % SHA1_BYTES === 0) pad = sha1(password, pad);
    key[at]! ^= pad[at % SHA1_BYTES]!;
  }
  if (!sha1(password, key).equals(sealed.subarray(-SHA1_BYTES)))
    throw new StoreProblem('ssl.key.password is wrong or missing');
  return keyPem(key);
}

function sha1(password: string, ...parts: readonly Buffer[]): Buffer {
  const hash = createHash('sha1').update(Buffer.from(password, 'utf16le').swap16());
  for (const part of parts) hash.update(part);
  return hash.digest();
}

function keyPem(der: Buffer): string {
  return createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }).export({
    format: 'pem',
    type: 'pkcs8',
  });
}
