// Divides load among brokers as evenly as the constraints of resources allow (max-min fairness).
// Example: only e1 and e2 may lead a load of 600, and any of e1, e2 and u1 a further 30. The fair shares are 300, 300 and 30.

/** Load that only certain brokers may lead. */
export interface PoolLoad {
  readonly members: readonly number[];
  readonly load: number;
}

/**
 * Returns the groups of brokers that can pass load to each other, directly or through other brokers. Each
 * group is sorted.
 */
export function connectPools(pools: readonly Pick<PoolLoad, 'members'>[]): number[][] {
  let groups: Set<number>[] = [];
  for (const { members } of pools) {
    const met = groups.filter((group) => members.some((b) => group.has(b)));
    const joined = new Set([...members, ...met.flatMap((group) => [...group])]);
    groups = [...groups.filter((group) => !met.includes(group)), joined];
  }
  return groups.map((group) => [...group].sort((a, b) => a - b));
}

/** Returns the load that only these brokers may lead, divided by their total weight. */
export function meanWithin(
  brokers: readonly number[],
  pools: readonly PoolLoad[],
  weight: Int32Array,
): number {
  const set = new Set(brokers);
  const within = pools.filter(({ members }) => members.every((b) => set.has(b)));
  return within.reduce((sum, { load }) => sum + load, 0) / brokers.reduce((sum, b) => sum + weight[b]!, 0);
}

/**
 * Returns each broker's fair share. The pool or group with the highest mean load gets that mean. The
 * remaining brokers then divide the remaining load in the same way.
 *
 * @param without - the brokers that get no share
 */
export function fairShares(
  pools: readonly PoolLoad[],
  weight: Int32Array,
  without: ReadonlySet<number>,
): Float64Array {
  const shares = new Float64Array(weight.length);
  let open = excluding(pools, without);
  while (open.length > 0) {
    const { brokers, mean } = [...connectPools(open), ...open.map(({ members }) => members)]
      .map((set) => ({ brokers: set, mean: meanWithin(set, open, weight) }))
      .reduce((highest, other) => (other.mean > highest.mean ? other : highest));
    for (const b of brokers) shares[b] = mean * weight[b]!;
    open = excluding(open, new Set(brokers));
  }
  return shares;
}

/**
 * Removes the brokers from the pools. Pools that then have the same members are merged, and empty pools are
 * dropped.
 */
function excluding(pools: readonly PoolLoad[], brokers: ReadonlySet<number>): PoolLoad[] {
  const merged = new Map<string, PoolLoad>();
  for (const pool of pools) {
    const members = pool.members.filter((b) => !brokers.has(b));
    const key = members.join();
    if (members.length > 0) merged.set(key, { members, load: pool.load + (merged.get(key)?.load ?? 0) });
  }
  return [...merged.values()];
}
