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
    return await node.askLeader('shard.observations', shard === undefined ? {} : { shard }, timeoutMs);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return null;
  }
}
