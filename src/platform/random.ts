import { randomFillSync } from 'node:crypto';
import type { Random } from '../../raft/index.ts';

export type { Random };

const POOL_WORDS = 256;

/** The system's randomness, drawn from the operating system in blocks. */
export function createSystemRandom(): Random {
  const pool = new Uint32Array(POOL_WORDS);
  let used = POOL_WORDS;
  return {
    nextUint32() {
      if (used === POOL_WORDS) {
        randomFillSync(pool);
        used = 0;
      }
      return pool[used++] ?? 0;
    },
  };
}
