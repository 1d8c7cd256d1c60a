import type { Assignment } from '../../placement/model/index.ts';

/** `abandoned`: the move failed, an operator cancelled it, or a failover made it pointless. */
export const MOVE_RESULTS = ['finished', 'abandoned'] as const;
export type MoveResult = (typeof MOVE_RESULTS)[number];

/** Returns how the move of a shard ended with one write, or null if it had none or the move continues. */
export function moveResult({ move }: Assignment, next: Assignment): MoveResult | null {
  if (move === null || (next.move?.to === move.to && next.move.role === move.role)) return null;
  const hasArrived = move.role === 'leader' ? next.leader === move.to : next.inSync.includes(move.to);
  return hasArrived ? 'finished' : 'abandoned';
}
