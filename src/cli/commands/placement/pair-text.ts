import type { WorstPair } from '../../../../placement/model/index.ts';

/** Returns `worst pair: b1 and b2 share 30 of 120 shards (25 %)`, or no line if no two brokers share any. */
export function pairLines(
  pair: WorstPair<string | number> | undefined,
  unit: 'shards' | 'partitions',
): string[] {
  if (pair === undefined) return [];
  const { brokers, shared, of } = pair;
  return [
    `worst pair: ${brokers.join(' and ')} share ${shared} of ${of} ${unit} (${Math.round((100 * shared) / of)} %)`,
  ];
}
