import type { RaftNode } from '../../../raft/index.ts';
import type { ControlNode } from '../control-node.ts';
import { fromRaft } from '../errors.ts';

/** Serves `raft.snapshot`: takes a snapshot of the applied state and waits until it is on disk. */
export function serveSnapshot(node: ControlNode, raft: Pick<RaftNode, 'snapshotNow'>): void {
  node.serve('raft.snapshot', async () => {
    try {
      return { id: node.nodeId, index: await raft.snapshotNow() };
    } catch (error) {
      throw fromRaft(error);
    }
  });
}
