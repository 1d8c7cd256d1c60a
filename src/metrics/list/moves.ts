import { MOVE_ROLES, moveFields, REASONS, type Move } from '../../../placement/model/index.ts';
import type { ControlNode } from '../../node/index.ts';
import { MOVE_RESULTS, moveResult, type MoveResult } from '../../views/index.ts';
import { counter, gauge, histogram, onLeaderChanges } from '../metric.ts';

/**
 * The histogram buckets for moves, in seconds: from a hand-over between in-sync copies to a copy that takes
 * hours.
 */
const MOVE_BUCKETS = [0.03, 0.1, 0.3, 1, 3, 10, 30, 100, 300, 1_000, 3_000, 10_000];

function onMoveEnded(node: ControlNode, listener: (move: Move, result: MoveResult) => void): void {
  onLeaderChanges(node, ({ changes }) => {
    for (const change of changes) {
      if (change.kind !== 'assignment' || !change.previous?.move) continue;
      const result = moveResult(change.previous, change.assignment);
      if (result !== null) listener(change.previous.move, result);
    }
  });
}

export const MOVE_METRICS = [
  gauge(
    'placement_moves_in_flight',
    'Moves in flight by step and reason',
    ({ placement }) => placement.moves.map(({ step, reason, count }) => [{ step, reason }, count]),
    { step: moveFields.step.of, reason: REASONS },
  ),
  counter({
    name: 'placement_moves_total',
    help: 'Moves that ended while this node was the leader',
    labels: { reason: REASONS, result: MOVE_RESULTS },
    follow: ({ node }, count) => onMoveEnded(node, ({ reason }, result) => count({ reason, result })),
  }),
  histogram({
    name: 'placement_move_seconds',
    help: 'Duration of the moves that ended while this node was the leader',
    labels: { role: MOVE_ROLES, result: MOVE_RESULTS },
    buckets: MOVE_BUCKETS,
    follow: ({ node }, observe) =>
      onMoveEnded(node, ({ role, startedAtMs }, result) =>
        observe(Math.max(0, node.state.timeMs - startedAtMs), { role, result }),
      ),
  }),
];
