/**
 * Rendezvous scores: a fixed 32-bit hash, without BigInt or floating point. Nodes of different versions must agree
 * on it, so a test freezes its values. `docs/internals/solver.md` defines it.
 */

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/** The finalizer of MurmurHash3: every input bit changes about half of the output bits. */
function finish(hash: number): number {
  let h = hash;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/** Hashes a text to an int32: FNV-1a over its UTF-16 units, followed by the finalizer. */
export function hashText(text: string): number {
  let h = FNV_OFFSET | 0;
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), FNV_PRIME);
  return finish(h);
}

/** The score of a key on a broker, from their hashes; unsigned. The higher score wins. */
export function scoreOf(key: number, broker: number): number {
  return finish(key ^ broker) >>> 0;
}
