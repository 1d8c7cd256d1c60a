import { modesOf, resourceRow, type Assignment, type Broker } from '../../placement/model/index.ts';
import { exportCluster } from '../../src/cluster-file/index.ts';
import type { ControlNode, LocalNode } from '../../src/node/index.ts';
import { shardIdOf, type AssignmentRow } from '../../src/state/index.ts';
import { RENAMED } from '../scenario.ts';
import type { RenameRequest } from './target.ts';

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
  // The cancellation is ended at once, so that later faults still meet moves.
  if (node.state.stops.length > 0) await rebalance(node, deadlineMs);
}

/**
 * Ends all cancellations, and lets the planner undo moves that were made by hand. If there are none, nothing
 * is sent, because the planner must then need no help.
 */
export async function rebalance(node: ControlNode, deadlineMs: number): Promise<void> {
  const { stops, assignments } = node.state;
  const isByHand = assignments.list().some(({ decision }) => decision?.reason === 'operator');
  if (stops.length > 0 || isByHand) await node.propose({ type: 'rebalance' }, { deadlineMs });
}

/** The time that a healed cluster gets to finish an import, ms. */
export const IMPORT_MS = 3_000;

/**
 * Exports a cluster and imports it over itself, as `evenkeel export` and `import --overwrite` do, with all
 * times shifted by `byMs`.
 */
export async function reimport(node: LocalNode, byMs: number, deadlineMs: number): Promise<void> {
  const steps = exportCluster(node.state, node.clusterTimeMs());
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  const { brokers, resources, assignments, policy, timeMs = node.clusterTimeMs() } = step.value;
  const { value } = await node.propose({ type: 'openSession' }, { deadlineMs });
  const importId = String((value as { session: number }).session);
  const rows = { brokers: brokers.map(moved), resources, assignments: assignments.map(movedRow) };
  await node.propose({ type: 'importPart', importId, part: 0, ...rows }, { deadlineMs });
  const whole = { parts: 1, policy, overwrite: true, keepsRecords: true, timeMs: at(timeMs) };
  await node.propose({ type: 'importCommit', importId, ...whole }, { deadlineMs });

  function at<T extends number | null>(ms: T): T {
    return (ms === null ? null : Math.max(0, ms + byMs)) as T;
  }
  function moved(broker: Broker): Broker {
    return {
      ...broker,
      ...modesOf(broker, at),
      registeredAtMs: at(broker.registeredAtMs),
      downSinceMs: at(broker.downSinceMs),
    };
  }
  function movedRow(row: Assignment): Assignment {
    if (row.move === null) return row;
    const { startedAtMs, progressAtMs } = row.move;
    return { ...row, move: { ...row.move, startedAtMs: at(startedAtMs), progressAtMs: at(progressAtMs) } };
  }
}

/** A new resource may take a name that has just become free, until there are this many. */
const MOST_RESOURCES = 3;

/** Gives a resource the other name. If that is taken, the two resources swap their names. */
export async function rename(
  node: LocalNode,
  { name, other, creates }: RenameRequest,
  deadlineMs: number,
): Promise<void> {
  const { resources, appliedIndex } = node.state;
  const count = [...resources.keys()].filter((key) => key.startsWith('stream:r')).length;
  const row = resources.get(`stream:${name}`);
  if (row === undefined || count < RENAMED.length) return;
  const move = (from: string, to: string): Promise<unknown> =>
    node.propose(
      { type: 'renameResource', kind: 'stream', name: from, to, expectedRevision: null },
      { deadlineMs },
    );
  if (resources.has(`stream:${other}`)) {
    const spare = `r-${appliedIndex}`;
    await Promise.all([move(other, spare), move(name, other), move(spare, name)]);
    return;
  }
  await move(name, other);
  if (!creates || count >= MOST_RESOURCES) return;
  const { id: _id, ...resource } = resourceRow(row);
  await node.propose({ type: 'createResource', resource }, { deadlineMs });
}

/**
 * Returns a row under the shard's id in place of its name. The checks follow a shard by its id, as brokers
 * do.
 */
export function byId(row: AssignmentRow): AssignmentRow {
  return row.resourceId === undefined ? row : { ...row, shard: shardIdOf(row) };
}
