// The examples of KAFKA-19507, and a search through all layouts that shares no code with placement/.

/** For 120 shards of three copies: the copies on each broker, and the fewest shards that then span only two racks. */
export const SEED_RACKS = [
  { letters: 'ABCAB', each: 72, narrow: 48 },
  { letters: 'ABCDA', each: 72, narrow: 24 },
  { letters: 'ABCA', each: 90, narrow: 60 },
];

/** Ways to cut 120 shards into streams. */
export const CUTS: readonly (readonly number[])[] = [
  ...[1, 2, 3, 6, 12, 120].map((size) => Array<number>(120 / size).fill(size)),
  [50, 12, 12, 7, 6, 6, 3, 3, 3, 2, 2, 2, 2, ...Array<number>(10).fill(1)],
];

/**
 * The fewest zones that shards give up in any layout whose copies are balanced in each stream and in total.
 *
 * @param letters The zone of each broker; `-` is none.
 */
export function fewestZonesGivenUp(letters: string, sizes: readonly number[], factor: number): number {
  const zones = letters.split('').map((letter, b) => (letter === '-' ? b : letter));
  const widest = Math.min(factor, new Set(zones).size);
  const ofShard = new Map<string, number>();
  for (let bits = 0; bits < 2 ** zones.length; bits++) {
    const has = zones.map((_, b) => (bits >> b) & 1);
    const taken = zones.filter((_, b) => has[b] === 1);
    const span = new Set(taken).size;
    if (taken.length === factor && span > 1) ofShard.set(has.join(), widest - span);
  }
  const ofStream = (size: number): Choices =>
    balanced(Array.from({ length: size }, () => ofShard).reduce(combined));
  return Math.min(...balanced(sizes.map(ofStream).reduce(combined)).values());
}

/** By the copies on each broker, such as `1,0,2`: the fewest zones given up. */
type Choices = Map<string, number>;

const countsOf = (key: string): number[] => key.split(',').map(Number);

function combined(first: Choices, second: Choices): Choices {
  const both: Choices = new Map();
  for (const [a, lostA] of first) {
    for (const [b, lostB] of second) {
      const added = countsOf(b);
      const key = countsOf(a)
        .map((count, i) => count + added[i]!)
        .join();
      both.set(key, Math.min(lostA + lostB, both.get(key) ?? Infinity));
    }
  }
  return both;
}

function balanced(choices: Choices): Choices {
  return new Map(
    [...choices].filter(([key]) => Math.max(...countsOf(key)) - Math.min(...countsOf(key)) <= 1),
  );
}
