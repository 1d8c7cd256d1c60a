import { shardOf } from '../../client/index.ts';
import { quote } from '../../platform/text/printable.ts';
import { Violation } from './rules.ts';

/**
 * Test keys for the hash. Each provokes a common mistake: no bytes, bytes above 127, two UTF-16 units for one
 * character, or an overflow.
 */
const KEYS = [
  'customer-42',
  '',
  'a',
  'Zürich',
  '日本語',
  '🙂',
  'Mixed Case, and spaces ',
  'long-'.repeat(20),
];
/** Each key with two shard counts. The large count keeps a wrong hash from being right by chance. */
const PAIRS = [8, 100_000].flatMap((shards) => KEYS.map((key) => [key, shards] as const));

/** The value of `EVENKEEL_CHECK_KEYS`: JSON of `[key, shards]` pairs, in ASCII so that no locale can change it. */
export const KEYS_VARIABLE = JSON.stringify(PAIRS).replaceAll(
  /[^ -~]/g,
  (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
);

/**
 * Checks the shards that the program has computed for the test keys.
 * @throws {Violation} unless they are the right shards, in the order of `PAIRS`.
 */
export function judgeKeys(id: string, given: readonly number[]): void {
  if (given.length !== PAIRS.length)
    throw new Violation('keys', id, `named ${given.length} shards for ${PAIRS.length} keys`);
  for (const [at, [key, shards]] of PAIRS.entries()) {
    const right = shardOf(key, shards);
    if (given[at] !== right)
      throw new Violation(
        'keys',
        id,
        `maps the key ${quote(key)} to shard ${given[at]} of ${shards}, not to ${right}`,
      );
  }
}
