import { splitShard } from '../../../placement/model/index.ts';
import { ownerForGivenUp } from '../../../placement/service/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { AssignmentRow, StateView } from '../../state/index.ts';
import type { LeaderTerm } from '../leader-term.ts';
import { startMove } from '../operator-service.ts';

/**
 * Moves an ephemeral shard away from a worker that has given it up. This is the way for a worker that does
 * not report `failing`, and for clusters below version 4. If no move can start now, nothing happens, and the
 * worker asks again.
 */
export async function release(leaderTerm: LeaderTerm, state: StateView, row: AssignmentRow): Promise<void> {
  const { shard, leader, generation } = row;
  if (state.resources.get(splitShard(shard).resource)?.durable !== false) return;
  const to = ownerForGivenUp(row, state.brokers);
  if (to === undefined) return;
  const move = { shard, role: 'leader', from: leader, to, dryRun: false } as const;
  try {
    const asked = { expectedGeneration: generation, request: null, by: leader };
    await startMove(leaderTerm, state, { ...move, ...asked });
  } catch (error) {
    if (!(error instanceof EvenkeelError) || error.retriable) throw error;
  }
}
