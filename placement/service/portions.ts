import { compareStrings } from '../model/index.ts';

/** A worker that can take shards of a resource. */
export interface Taker {
  readonly id: string;
  readonly weight: number;
  /** The number of the worker's shards of this resource. */
  readonly has: number;
  /** The number of the worker's shards of all resources. It breaks ties. */
  readonly total: number;
  /** How many more shards the worker's cap allows. */
  readonly free: number;
}

/** How many shards a worker is to get. */
export interface Portion {
  readonly id: string;
  left: number;
}

/**
 * The number of steps of the bisection. It is enough to tell the shards per weight of any two workers apart.
 */
const HALVINGS = 48;

/**
 * Divides shards among workers as if each shard in turn went to the worker with the fewest shards for its
 * weight. Because the result is known beforehand, the caller can give a worker its whole portion at once.
 *
 * @returns the portions that are not empty, starting with that of the emptiest worker
 */
export function dividePortions(takers: readonly Taker[], shards: number): Portion[] {
  const upTo = (perWeight: number, { weight, has, free }: Taker): number =>
    Math.max(0, Math.min(free, Math.ceil(perWeight * weight) - has));
  const sumUpTo = (perWeight: number): number =>
    takers.reduce((sum, taker) => sum + upTo(perWeight, taker), 0);
  let low = 0;
  let high = takers.reduce((most, { has, weight }) => Math.max(most, (has + shards + 1) / weight), 0);
  for (let step = 0; step < HALVINGS; step++) {
    const middle = (low + high) / 2;
    if (sumUpTo(middle) <= shards) low = middle;
    else high = middle;
  }
  // The workers that would get a shard between `low` and `high` are tied, and share the shards that are left.
  let rest = shards - sumUpTo(low);
  return takers
    .toSorted(emptiestFirst)
    .map((taker) => {
      const extra = Math.min(rest, upTo(high, taker) - upTo(low, taker));
      rest -= extra;
      return { id: taker.id, left: upTo(low, taker) + extra };
    })
    .filter(({ left }) => left > 0);
}

function emptiestFirst(a: Taker, b: Taker): number {
  return (
    a.has / a.weight - b.has / b.weight ||
    a.total / a.weight - b.total / b.weight ||
    compareStrings(a.id, b.id)
  );
}
