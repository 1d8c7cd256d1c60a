/** `cap` of a broker without `maxShards`: larger than any number of copies. */
export const NO_CAP = 0x7fffffff;
/**
 * The tolerance for comparing shares. It is above their rounding error, and below the smallest fraction that
 * weights can produce.
 */
export const EPSILON = 2e-8;

/** How many leaderships or copies each broker should have. All arrays are by broker. */
export interface Shares {
  readonly floor: Int32Array;
  readonly ceiling: Int32Array;
  /** The share before rounding. */
  readonly exact: Float64Array;
  /**
   * For each broker, an extra cost for each leadership above its ceiling, on top of the squared distance. It
   * is set only if the brokers have several ranks, or if shards are pinned.
   */
  readonly rankPenalty?: Int32Array | undefined;
}

/** One broker in `waterFill`: its weight, and the bounds of its part. */
export interface Vessel {
  readonly weight: number;
  readonly least: number;
  readonly most: number;
}

/**
 * Divides `total` by weight within bounds, by water-filling (Bitran and Hax, 1981). Each vessel gets its
 * weight times a common water level, clamped to its bounds. If the bounds do not allow the total, every
 * vessel ends at a bound.
 */
export function waterFill(total: number, vessels: readonly Vessel[]): Float64Array {
  const parts = new Float64Array(vessels.length);
  let left = total;
  for (let open = [...vessels.keys()]; open.length > 0;) {
    const waterLevel = left / open.reduce((sum, i) => sum + vessels[i]!.weight, 0);
    const cutOff = (i: number): number => vessels[i]!.weight * waterLevel - parts[i]!;
    for (const i of open) {
      const { weight, least, most } = vessels[i]!;
      parts[i] = Math.max(least, Math.min(most, weight * waterLevel));
    }
    // If the upper bounds cut off more than the lower bounds add, the true water level is higher, so the
    // vessels at their upper bounds are final. The reverse holds for the lower bounds.
    const side = Math.sign(open.reduce((sum, i) => sum + cutOff(i), 0));
    if (side === 0) break;
    for (const i of open) if (Math.sign(cutOff(i)) === side) left -= parts[i]!;
    open = open.filter((i) => Math.sign(cutOff(i)) !== side);
  }
  return parts;
}

/**
 * Rounds each share down to a floor and up to a ceiling. With a `tolerance` in percent, the two are widened
 * to include every count that is that close to the share.
 */
export function rounded(parts: Float64Array, tolerance = 0): Shares {
  const exact = new Float64Array(parts.length);
  const floor = new Int32Array(parts.length);
  const ceiling = new Int32Array(parts.length);
  for (let b = 0; b < parts.length; b++) {
    if (parts[b] === 0) continue;
    const whole = Math.round(parts[b]!);
    const part = (exact[b] = Math.abs(parts[b]! - whole) < EPSILON ? whole : parts[b]!);
    const slack = (part * tolerance) / 100;
    floor[b] = Math.min(Math.floor(part), Math.ceil(part - slack));
    ceiling[b] = Math.max(Math.ceil(part), Math.floor(part + slack));
  }
  return { floor, ceiling, exact, rankPenalty: undefined };
}

/**
 * Divides `total` leaderships by weight. A broker whose cap is below its share gets its cap, and the others
 * divide the rest.
 *
 * @param brokers By broker: 1 if it may lead, its weight, and the most shards that it may lead.
 */
export function shares(
  total: number,
  brokers: { readonly live: Uint8Array; readonly weight: Int32Array; readonly cap: Int32Array },
): Shares {
  const { live, weight, cap } = brokers;
  const among: number[] = [];
  for (let b = live.indexOf(1); b >= 0; b = live.indexOf(1, b + 1)) among.push(b);
  const vessels = among.map((b) => ({ weight: weight[b] || 1, least: 0, most: cap[b]! }));
  const parts = new Float64Array(live.length);
  waterFill(total, vessels).forEach((part, i) => (parts[among[i]!] = part));
  return rounded(parts);
}

/**
 * Returns the shares for a cluster in which some brokers are closed. A closed broker may have any count. The
 * open brokers keep their `usual` floors and ceilings while those can be met, so closing a broker of a
 * balanced cluster moves nothing.
 *
 * @param rest - the open brokers' shares of everything that the closed brokers do not have
 */
export function beside(closed: readonly number[], usual: Shares, rest: Shares): Shares {
  const sum = (values: Int32Array | Float64Array): number => {
    let all = 0;
    for (let b = 0; b < values.length; b++) all += values[b]!;
    return all - closed.reduce((held, b) => held + values[b]!, 0);
  };
  const count = Math.round(sum(rest.exact));
  const kept = sum(usual.floor) <= count && count <= sum(usual.ceiling) ? usual : rest;
  const floor = kept.floor.slice();
  const ceiling = kept.ceiling.slice();
  for (const b of closed) {
    floor[b] = 0;
    ceiling[b] = NO_CAP;
  }
  return { floor, ceiling, exact: rest.exact, rankPenalty: undefined };
}

/** Returns the same shares with a `rankPenalty`. */
export function withRankPenalty({ floor, ceiling, exact }: Shares, rankPenalty: Int32Array): Shares {
  return { floor, ceiling, exact, rankPenalty };
}

/** How far a broker's count is outside floor and ceiling. */
export function outside({ floor, ceiling }: Shares, b: number, count: number): number {
  return Math.max(0, floor[b]! - count, count - ceiling[b]!);
}

/** How the square of `outside` changes when the count grows by one. */
export function squaredStep({ floor, ceiling }: Shares, b: number, count: number): number {
  if (count < floor[b]!) return 2 * (count - floor[b]!) + 1;
  return count < ceiling[b]! ? 0 : 2 * (count - ceiling[b]!) + 1;
}

/**
 * Returns the cost of one more leadership of a resource on the broker. The distance from the share counts
 * linearly, or squared if the shares have a `rankPenalty`.
 */
export function leaderStep(shares: Shares, b: number, count: number): number {
  const step = squaredStep(shares, b, count);
  if (shares.rankPenalty === undefined) return Math.sign(step);
  return step > 0 ? step + shares.rankPenalty[b]! : step;
}
