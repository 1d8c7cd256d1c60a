import { compareStrings, policyInForce, type Levels, type PlacementSnapshot } from '../model/index.ts';
import type { QueuedMove } from '../walk/index.ts';

type Counts = Map<string, number>;

/** Loads are added up in whole thousandths, so that a sum does not depend on the order of the rows. */
const PARTS = 1_000;

/** Adds to the levels of a cluster what they will be once the moves have finished. */
export function withAfterMoves(
  levels: Levels,
  moves: readonly QueuedMove[],
  snapshot: PlacementSnapshot,
): Levels {
  if (moves.length === 0) return levels;
  const leadersTotal: Counts = new Map(Object.entries(levels.leadersTotal));
  const copiesTotal: Counts = new Map(Object.entries(levels.copiesTotal));
  const bytes: Counts = new Map(Object.entries(levels.bytesTotal ?? {}));
  const loadsBefore = sumLoads(snapshot);
  const loads = new Map(loadsBefore);
  const leaders = new Map<string, Counts>();
  for (const { row, resource, role, from, to, drops, adds } of moves) {
    // A move in flight adds nothing, because its destination counts as a copy already.
    shift(copiesTotal, drops, adds ? to : null, 1);
    shift(bytes, drops, adds ? to : null, row.sizeBytes ?? 0);
    if (!leaders.has(resource))
      leaders.set(resource, new Map(Object.entries(levels.leaders[resource] ?? {})));
    if (role !== 'leader') continue;
    shift(leadersTotal, from, to, 1);
    shift(loads, from, to, inParts(row.load));
    shift(leaders.get(resource)!, from, to, 1);
  }
  return {
    ...levels,
    ...(levels.bytesTotal && { bytesAfterMoves: Object.fromEntries(bytes) }),
    ...(loadsBefore.size > 0 && { loadTotal: asLoads(loadsBefore), loadAfterMoves: asLoads(loads) }),
    afterMoves: {
      leaders: Object.fromEntries(
        Array.from(leaders, ([key, counts]) => [
          key,
          Object.fromEntries([...counts].filter(([, n]) => n > 0)),
        ]),
      ),
      leadersTotal: Object.fromEntries(leadersTotal),
      copiesTotal: Object.fromEntries(copiesTotal),
    },
  };
}

/** Returns the load that each broker leads, in parts, or nothing unless the policy balances load. */
function sumLoads({ policy, assignments }: PlacementSnapshot): Counts {
  const loads: Counts = new Map();
  if (policyInForce(policy).loadTolerance === null) return loads;
  for (const { leader, load } of assignments) if (load) shift(loads, null, leader, inParts(load));
  return loads;
}

function inParts(load = 0): number {
  return Math.round(load * PARTS);
}

function asLoads(parts: Counts): Record<string, number> {
  const sorted = [...parts].sort(([a], [b]) => compareStrings(a, b));
  return Object.fromEntries(sorted.map(([id, sum]) => [id, sum / PARTS]));
}

function shift(counts: Counts, from: string | null, to: string | null, amount: number): void {
  if (to !== null) counts.set(to, (counts.get(to) ?? 0) + amount);
  if (from !== null) counts.set(from, (counts.get(from) ?? 0) - amount);
}
