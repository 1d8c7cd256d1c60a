import type { ControlNode } from '../src/node/index.ts';

/**
 * Ends the moves in flight in one of an operator's three ways: one by one, all at once, or by replacing them. The
 * revision chooses, so that the plan of a seed does not depend on it.
 */
export async function cancelMoves(node: ControlNode, deadlineMs: number): Promise<void> {
  const { moving, brokers, revision } = node.state;
  const way = (['each', 'all', 'replace'] as const)[revision % 3];
  if (way === 'all')
    await node.askLeader('move.cancelAll', { scope: 'all', name: '', request: null }, deadlineMs);
  for (const { shard, leader, move } of way === 'all' ? [] : [...moving.values()]) {
    const params = { shard, expectedGeneration: null, request: null };
    const to = [...brokers.keys()].sort().find((id) => id !== leader && id !== move?.to);
    if (way === 'each' || to === undefined) await node.askLeader('move.cancel', params, deadlineMs);
    else {
      const other = { role: 'leader', from: null, to, replace: true, dryRun: false } as const;
      await node.askLeader('move.start', { ...params, ...other }, deadlineMs);
    }
  }
  // The faults that follow should still meet moves.
  if (node.state.stops.length > 0) await rebalance(node, deadlineMs);
}

/** Ends all cancellations, and lets the planner undo moves by hand. Without them it must need no help. */
export async function rebalance(node: ControlNode, deadlineMs: number): Promise<void> {
  const { stops, assignments } = node.state;
  const isByHand = assignments.list().some(({ decision }) => decision?.reason === 'operator');
  if (stops.length > 0 || isByHand) await node.propose({ type: 'rebalance' }, { deadlineMs });
}
