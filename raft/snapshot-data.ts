import type { Snapshot } from './types.ts';

const POLYNOMIAL = 0xedb88320;
const TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
  return crc;
});

/** Returns the CRC-32 of `data`, or of everything so far if `before` is the checksum of what precedes it. */
export function crc32(data: Uint8Array, before = 0): number {
  let crc = ~before;
  for (const byte of data) crc = (crc >>> 8) ^ (TABLE[(crc ^ byte) & 0xff] ?? 0);
  return ~crc >>> 0;
}

/** Whether two descriptions are of the same bytes. */
export function isSameSnapshot(a: Snapshot, b: Snapshot): boolean {
  return (
    a.meta.index === b.meta.index && a.meta.term === b.meta.term && a.bytes === b.bytes && a.crc === b.crc
  );
}

/**
 * Regroups parts of any size into chunks of equal size; only the last may be shorter. Each step takes one part at most:
 * null means that no chunk is complete yet.
 */
export function* inChunks(
  parts: Iterator<Uint8Array>,
  chunkBytes: number,
): Generator<Uint8Array | null, void> {
  let pieces: Uint8Array[] = [];
  let filled = 0;
  for (let part = parts.next(); part.done !== true; part = parts.next()) {
    let rest = part.value;
    while (filled + rest.length >= chunkBytes) {
      yield joined([...pieces, rest.subarray(0, chunkBytes - filled)]);
      rest = rest.subarray(chunkBytes - filled);
      pieces = [];
      filled = 0;
    }
    pieces.push(rest);
    filled += rest.length;
    yield null;
  }
  if (filled > 0) yield joined(pieces);
}

/** Joins chunks into one array. */
export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}
