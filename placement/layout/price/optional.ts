// Splits the copies of a layout into needed copies, and optional copies that only improve balance.
// Example: a shard on b1, b2 and the draining b3 is to end on b1, b4 and b5. One of the two new copies
// replaces the copy on b3, and is needed. The other replaces the copy on b2, and is optional.
import { IDLE, type LayoutInput } from '../input/input.ts';
import type { Places, Sets } from '../input/sets.ts';
import { touchedShards } from '../rules/classes.ts';
import { Draft } from '../rules/draft.ts';
import { compareObjectives, copyParts, countNewCopies } from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';

/** The move of one copy: the copy's position in a draft, and the broker that it goes to. */
export interface CopyMove {
  readonly position: number;
  readonly to: number;
}

/** Returns the brokers that lose their copy of the shard in `copies`, although they could keep it. */
export function couldStay(cluster: LayoutInput, copies: Sets, s: number): number[] {
  const today = cluster.copies;
  const { live } = cluster.pool(s);
  return today.without(s, copies).filter((b) => live[b] === 1 && !cluster.stale.has(today.positionOf(s, b)));
}

/** Returns the layout without its optional copies, and the moves that would make them. Leaders are not changed. */
export function withoutOptional(
  cluster: LayoutInput,
  targets: Targets,
  whole: Places,
): { draft: Draft; optional: CopyMove[] } {
  const draft = new Draft(cluster, targets, whole);
  const most = targets.cap.map((cap, b) => Math.max(cap, draft.copiesOn(b)));
  let optional: CopyMove[] = [];
  for (const s of touchedShards(cluster, targets, whole)) {
    if (cluster.state[s] === IDLE || whole.copies.beyond(s, cluster.copies) === 0) continue;
    const staying = couldStay(cluster, whole.copies, s);
    for (let left = Math.min(staying.length, countNewCopies(cluster, whole.copies, s)); left > 0; left--) {
      const { position, to } = bestReturn(draft, s, staying);
      optional.push({ position, to: draft.copies.broker[position]! });
      draft.move(position, to);
    }
  }
  // A move that frees capacity on a full broker is needed too, so make those moves again.
  for (let count = Infinity; optional.length < count;) {
    count = optional.length;
    optional = optional.filter(({ position, to }) => {
      const from = draft.copies.broker[position]!;
      const isNeeded = draft.copiesOn(from) > most[from]!;
      if (isNeeded) draft.move(position, to);
      return !isNeeded;
    });
  }
  return { draft, optional };
}

/**
 * Returns the best way to undo one new copy of the shard in favour of a broker in `staying`, judged by zones
 * and counts.
 */
function bestReturn(draft: Draft, s: number, staying: readonly number[]): CopyMove {
  const { copies, cluster, targets } = draft;
  const moves: CopyMove[] = [];
  for (let position = copies.first[s]!; position < copies.end[s]!; position++) {
    if (cluster.copies.has(s, copies.broker[position]!)) continue;
    for (const to of staying) if (!copies.has(s, to)) moves.push({ position, to });
  }
  if (moves.length === 1) return moves[0]!;
  const ranked = moves.map((move) => {
    const from = copies.broker[move.position]!;
    draft.move(move.position, move.to);
    const rank = [...copyParts(targets, draft.change), Number(from === draft.leader[s])];
    draft.move(move.position, from);
    return { move, rank };
  });
  return ranked.sort((a, b) => compareObjectives(a.rank, b.rank))[0]!.move;
}
