// How one worker proves to another that it is a worker. Each process has a key pair, and registers the public
// half as a label. Two processes derive a common secret from their own private key and the other's public one
// (X25519). So the nodes vouch for the workers, and yet they store no secret.
import {
  createHmac,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  timingSafeEqual,
  type KeyObject,
} from 'node:crypto';

/** The most secrets that are kept. A secret outlasts its worker's registration, since a stopped worker still passes requests on. */
const MAX_SECRETS = 4_096;

let own: { readonly privateKey: KeyObject; readonly text: string } | undefined;
const secrets = new Map<string, Buffer>();

function ownPair(): NonNullable<typeof own> {
  if (own !== undefined) return own;
  const { privateKey, publicKey } = generateKeyPairSync('x25519');
  // The key is the end of its DER form. An export as JWK can deadlock in Node, just after the key was made.
  const text = publicKey.export({ type: 'spki', format: 'der' }).subarray(-32).toString('base64url');
  return (own = { privateKey, text });
}

/** Returns the public key of this process. */
export function ownHopKey(): string {
  return ownPair().text;
}

export function isTrusted(key: string): boolean {
  return secrets.has(key);
}

/** Trusts a key that the nodes have named as that of a fellow worker. Returns `false` if it is no valid key. */
export function trust(key: string): boolean {
  if (secrets.has(key)) return true;
  try {
    const publicKey = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'X25519', x: key } });
    secrets.set(key, diffieHellman({ privateKey: ownPair().privateKey, publicKey }));
  } catch {
    return false;
  }
  if (secrets.size > MAX_SECRETS) secrets.delete(secrets.keys().next().value!);
  return true;
}

/** Returns a code for the text that only this process and the one with the trusted `key` can compute. */
export function sign(key: string, text: string): string {
  return createHmac('sha256', secrets.get(key)!).update(text).digest('base64url');
}

export function isSigned(key: string, text: string, code: string): boolean {
  if (!isTrusted(key)) return false;
  const [given, right] = [Buffer.from(code), Buffer.from(sign(key, text))];
  return given.length === right.length && timingSafeEqual(given, right);
}
