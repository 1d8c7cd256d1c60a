import { hasWorkerLabel, namedResources } from '../../../placement/model/broker/workers.ts';
import { delaysShutdown, type BrokerRegistration } from '../../../placement/model/index.ts';
import { parseResource, quote, SHARD_COUNT_ADVICE } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { ControlNode } from '../../node/index.ts';
import { rowsWithCopyOn, type StateView } from '../../state/index.ts';
import { resourceOfRow } from '../../watch/index.ts';

/** How long the linearizable read may take, ms. */
const WAIT_MS = 5_000;

/**
 * Refuses a worker that would never get a shard of a resource that it names. Other brokers pass.
 *
 * @throws EvenkeelError `conflict`, or `not_found` with the missing keys in `data.resources`
 */
export async function checkWorker(node: ControlNode, { labels }: BrokerRegistration): Promise<void> {
  if (!hasWorkerLabel(labels)) return;
  await node.readBarrier(WAIT_MS);
  const { resources } = node.state;
  const missing: string[] = [];
  for (const { resource: key, shards } of namedResources(labels)) {
    if (parseResource(key) === null || !key.includes(':')) {
      const rule = 'a name has 1 to 3 segments joined by /, of letters, digits, ., _ and -';
      throw new EvenkeelError('invalid_argument', `${quote(key)} is not a valid resource: ${rule}`);
    }
    const row = resources.get(key);
    if (row === undefined) missing.push(key);
    else if (!hasWorkerLabel(row.constraints?.brokers))
      throw new EvenkeelError('conflict', `${key} exists, but not for workers: choose another name`);
    else if (String(row.shards) !== shards) {
      const advice = `name that number. ${SHARD_COUNT_ADVICE}`;
      throw new EvenkeelError('conflict', `${key} has ${row.shards} shards, not ${shards}: ${advice}`);
    }
  }
  if (missing.length > 0)
    throw new EvenkeelError('not_found', `no resource named ${missing.join(', ')}`, { resources: missing });
}

/**
 * Whether a stopping worker must keep running for one of its shards. The worker cannot tell that itself,
 * because it does not see the other workers.
 */
export function isNeeded(state: StateView, worker: string): boolean {
  // The search for a successor may read all brokers. Its result is the same for all shards of a resource that
  // are not moving, so it runs once for each resource.
  const searched = new Set<string>();
  return rowsWithCopyOn(state, worker).some((row) => {
    if (row.move === null && row.replicas.length === 1 && row.inSync.length === 1) {
      const resource = resourceOfRow(row);
      if (searched.has(resource)) return false;
      searched.add(resource);
    }
    return delaysShutdown(row, worker, state.brokers);
  });
}
