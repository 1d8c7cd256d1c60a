// How one worker proves to another that it is a worker. Each process has a key pair, and registers the public
// half as a label. Two processes derive a common secret from their own private key and the other's public one
// (X25519), and from that a token for each direction. So the nodes vouch for the workers, and yet they store no
// secret, and a request costs no cryptography.
import {
  createHmac,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  timingSafeEqual,
  type KeyObject,
} from 'node:crypto';

/** The most keys that are trusted. Trust outlasts a worker's registration, since a stopped worker still passes requests on. */
export const MAX_TRUSTED = 4_096;

let own: { readonly privateKey: KeyObject; readonly text: string } | undefined;
/** The tokens that this process shares with the holder of each trusted key. */
const tokens = new Map<string, { readonly sent: string; readonly expected: Buffer }>();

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
  return tokens.has(key);
}

/** Trusts a key that the nodes have named as that of a fellow worker. Returns `false` if it is not a valid key. */
export function trust(key: string): boolean {
  if (tokens.has(key)) return true;
  try {
    const publicKey = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'X25519', x: key } });
    const secret = diffieHellman({ privateKey: ownPair().privateKey, publicKey });
    const tokenOf = (sender: string): string =>
      createHmac('sha256', secret).update(sender).digest('base64url');
    tokens.set(key, { sent: tokenOf(ownHopKey()), expected: Buffer.from(tokenOf(key)) });
  } catch {
    return false;
  }
  if (tokens.size > MAX_TRUSTED) tokens.delete(tokens.keys().next().value!);
  return true;
}

/** Returns the token that this process shows to the holder of a trusted key. */
export function tokenFor(key: string): string {
  return tokens.get(key)!.sent;
}

/** Whether the key is trusted, and the token is the one that its holder shows to this process. */
export function isTokenOf(key: string, token: string): boolean {
  const [given, expected] = [Buffer.from(token), tokens.get(key)?.expected];
  return given.length === expected?.length && timingSafeEqual(given, expected);
}
