import type { Levels } from '../model/index.ts';
import type { QueuedMove } from '../walk/index.ts';

type Counts = Map<string, number>;

/** Adds to the levels of a cluster what they will be once the moves have finished. */
export function withAfterMoves(levels: Levels, moves: readonly QueuedMove[], balancesLoad: boolean): Levels {
  if (moves.length === 0) return levels;
  const leadersTotal: Counts = new Map(Object.entries(levels.leadersTotal));
  const copiesTotal: Counts = new Map(Object.entries(levels.copiesTotal));
  const bytes: Counts = new Map(Object.entries(levels.bytesTotal ?? {}));
  const loadChange: Counts = new Map();
  const leaders = new Map<string, Counts>();
  for (const { row, resource, role, from, to, drops, adds } of moves) {
    // A move in flight adds nothing, because its destination counts as a copy already.
    shift(copiesTotal, drops, adds ? to : null, 1);
    shift(bytes, drops, adds ? to : null, row.sizeBytes ?? 0);
    if (!leaders.has(resource))
      leaders.set(resource, new Map(Object.entries(levels.leaders[resource] ?? {})));
    if (role !== 'leader') continue;
    shift(leadersTotal, from, to, 1);
    if (balancesLoad && row.load) shift(loadChange, from, to, row.load);
    shift(leaders.get(resource)!, from, to, 1);
  }
  return {
    ...levels,
    ...(levels.bytesTotal && { bytesAfterMoves: Object.fromEntries(bytes) }),
    ...(loadChange.size > 0 && { loadChange: Object.fromEntries(loadChange) }),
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

function shift(counts: Counts, from: string | null, to: string | null, amount: number): void {
  if (to !== null) counts.set(to, (counts.get(to) ?? 0) + amount);
  if (from !== null) counts.set(from, (counts.get(from) ?? 0) - amount);
}
