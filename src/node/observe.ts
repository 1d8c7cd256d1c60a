import type { Observations } from '../../placement/model/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode } from './control-node.ts';

/**
 * Asks the Raft leader what it knows about all shards, or about one. Resolves with `null` if this node cannot tell
 * whether its state is current: it has no leader that answers, or has not caught up.
 */
export async function askObservations(
  node: ControlNode,
  timeoutMs: number,
  shard?: string,
): Promise<Observations | null> {
  if (node.leadership().leaderId === null || !node.raftStatus().ready) return null;
  try {
    return await node
      .askLeader('shard.observations', shard === undefined ? {} : { shard }, timeoutMs)
      .catch((error: unknown) => askOlderLeader(node, timeoutMs, error));
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return null;
  }
}

/**
 * Gets the observations from a leader of release 0.3.0 or earlier, which knows only the silent brokers and
 * the shard that has waited longest.
 */
async function askOlderLeader(node: ControlNode, timeoutMs: number, error: unknown): Promise<Observations> {
  if (!(error instanceof EvenkeelError) || error.code !== 'unknown_method') throw error;
  const { nowMs, unheard, stuck } = await node.askLeader('cluster.concerns', {}, timeoutMs);
  return {
    nowMs,
    absent: unheard.map(({ broker, forMs }) => ({ broker, presence: 'silent', forMs: Math.round(forMs) })),
    reports: [],
    waits: stuck.longest ? [[stuck.longest.shard, Math.round(stuck.longest.forMs)]] : [],
  };
}
