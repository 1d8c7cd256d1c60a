// This is the only module that imports msgpackr. The entry point that it uses loads no native code.
import { Packr } from 'msgpackr/pack';

export { decodeFrame, decodeStored, decodeStoredAt, TruncatedValue } from './msgpack-decoder.ts';

/**
 * `toJSON` is not called, because a user's label may have that name. msgpackr's record extension is off,
 * because it decodes to wrong fields if the two ends know different structures.
 */
const packr = new Packr({ useRecords: false, useToJSON: false });

/**
 * Encodes a value for the log, a snapshot or another member. An integer beyond 32 bits becomes a float, which is exact,
 * and the only form that every release reads there.
 * @returns a view of a buffer that is shared with other results: copy it to keep it
 */
export function encodeStored(value: unknown): Uint8Array {
  return packr.pack(value);
}

/**
 * Encodes a message for a decoder in any language: integers of every size are integers, and a key whose value is
 * `undefined` is left out, as in JSON. The caller owns the bytes.
 */
export function encodeFrame(message: unknown): Uint8Array {
  return new Uint8Array(packr.pack(portable(message)));
}

/**
 * Prepares a value so that msgpackr writes standard MessagePack: large integers become bigints, and
 * `undefined` is removed. A value that needs no change is not copied.
 */
function portable(value: unknown): unknown {
  if (typeof value === 'number') {
    const isLong = (value > 0xffff_ffff || value < -0x8000_0000) && Number.isSafeInteger(value);
    return isLong ? BigInt(value) : value;
  }
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value ?? null;
  if (Array.isArray(value)) {
    let copy: unknown[] | undefined;
    for (let i = 0; i < value.length; i++) {
      const item = portable(value[i]);
      if (item !== value[i]) (copy ??= [...value])[i] = item;
    }
    return copy ?? value;
  }
  const map = value as Record<string, unknown>;
  let copy: Record<string, unknown> | undefined;
  for (const key in map) {
    const given = map[key];
    const item = portable(given);
    if (item === given) continue;
    copy ??= { ...map };
    if (given === undefined) delete copy[key];
    else copy[key] = item;
  }
  return copy ?? value;
}
