// Divides load among brokers as evenly as the constraints of resources allow (max-min fairness).
// Example: only e1 and e2 may lead a load of 600, and any of e1, e2 and u1 a further 30. The fair shares are 300, 300 and 30.
import { entryOf } from '../../model/index.ts';

/** Load that only certain brokers may lead. */
export interface PoolLoad {
  readonly members: readonly number[];
  readonly load: number;
}

/** Brokers that can pass load to each other, directly or through other brokers, and the pools that link them. */
export interface LinkedPools<Pool> {
  /** The brokers, sorted. */
  readonly members: readonly number[];
  readonly pools: readonly Pool[];
}

/** Sorts pools that have members into linked groups. The groups are in the order of their last pools. */
export function connectPools<Pool extends PoolLoad>(pools: readonly Pool[]): LinkedPools<Pool>[] {
  if (pools.length === 1) return [{ members: pools[0]!.members, pools }];
  const parents = new Map<number, number>();
  const rootOf = (start: number): number => {
    let root = start;
    while (parents.has(root)) root = parents.get(root)!;
    if (root !== start) parents.set(start, root);
    return root;
  };
  for (const { members } of pools) {
    const first = rootOf(members[0]!);
    for (const b of members) if (rootOf(b) !== first) parents.set(rootOf(b), first);
  }
  const groups = new Map<number, Pool[]>();
  for (const pool of pools) {
    const root = rootOf(pool.members[0]!);
    const own = groups.get(root) ?? [];
    own.push(pool);
    groups.delete(root);
    groups.set(root, own);
  }
  return Array.from(groups.values(), (own) => ({
    members: [...new Set(own.flatMap(({ members }) => members))].sort((a, b) => a - b),
    pools: own,
  }));
}

/** Returns a function for the load that only some brokers may lead, divided by their total weight. */
export function meansWithin(
  pools: readonly PoolLoad[],
  weight: Int32Array,
): (brokers: readonly number[]) => number {
  const byFirstMember = new Map<number, number[]>();
  pools.forEach(({ members }, at) => entryOf(byFirstMember, members[0]!, () => []).push(at));
  return (brokers) => {
    const set = new Set(brokers);
    const load = brokers
      .flatMap((b) => byFirstMember.get(b) ?? [])
      .filter((at) => pools[at]!.members.every((b) => set.has(b)))
      .sort((a, b) => a - b)
      .reduce((sum, at) => sum + pools[at]!.load, 0);
    return load / brokers.reduce((sum, b) => sum + weight[b]!, 0);
  };
}

/**
 * Returns each broker's fair share. The pool or group with the highest mean load gets that mean. The
 * remaining brokers then divide the remaining load in the same way.
 *
 * @param without - for each broker, 1 if the broker gets no share
 */
export function fairShares(
  pools: readonly PoolLoad[],
  weight: Int32Array,
  without: Uint8Array,
): Float64Array {
  const shares = new Float64Array(weight.length);
  const isDone = without.slice();
  const open = [pools];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const rest = excluding(next, isDone);
    // What one group of brokers gets has no bearing on another group.
    for (const group of connectPools(rest)) {
      const { brokers, mean } = busiestPart(group, weight);
      for (const b of brokers) {
        shares[b] = mean * weight[b]!;
        isDone[b] = 1;
      }
      if (brokers.length < group.members.length) open.push(group.pools);
    }
  }
  return shares;
}

/** Returns the members and the mean load of the group, or of the pool with the highest mean if that is higher. */
function busiestPart(
  group: LinkedPools<PoolLoad>,
  weight: Int32Array,
): { readonly brokers: readonly number[]; readonly mean: number } {
  const { members: all, pools } = group;
  if (pools.length === 1)
    return { brokers: all, mean: pools[0]!.load / all.reduce((sum, b) => sum + weight[b]!, 0) };
  const meanWithin = meansWithin(pools, weight);
  return [group, ...pools]
    .map(({ members }) => ({ brokers: members, mean: meanWithin(members) }))
    .reduce((highest, other) => (other.mean > highest.mean ? other : highest));
}

/**
 * Removes the brokers of `without` from the pools. Pools that then have the same members are merged, and empty pools are
 * dropped.
 */
function excluding(pools: readonly PoolLoad[], without: Uint8Array): PoolLoad[] {
  const merged = new Map<string, PoolLoad>();
  for (const pool of pools) {
    const members = pool.members.filter((b) => without[b] === 0);
    const key = pools.length === 1 ? '' : members.join();
    if (members.length > 0) merged.set(key, { members, load: pool.load + (merged.get(key)?.load ?? 0) });
  }
  return [...merged.values()];
}
