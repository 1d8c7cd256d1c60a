import { modesOf, type Assignment, type Broker } from '../placement/model/index.ts';
import { exportCluster } from '../src/cluster-file/index.ts';
import type { LocalNode } from '../src/node/index.ts';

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
