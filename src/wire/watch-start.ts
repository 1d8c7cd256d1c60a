import { EvenkeelError } from '../errors.ts';
import type { ControlNode } from '../node/index.ts';
import { discontinuity } from '../state/index.ts';

/**
 * Checks that a watch can continue from a position. A node that is behind it first applies all that is committed.
 *
 * @throws EvenkeelError `wrong_cluster` if the cluster's history does not lead through the position, `unavailable` if
 *   this node is behind it and cannot tell
 */
export async function checkWatchStart(
  node: ControlNode,
  from: { readonly revision: number; readonly stamp?: string | undefined },
  timeoutMs: number,
): Promise<void> {
  if (node.state.revision < from.revision) await catchUp(node, from.revision, timeoutMs);
  const why = discontinuity(node.state, from);
  if (why === null) return;
  throw new EvenkeelError(
    'wrong_cluster',
    `the watcher ${why}: the cluster went back in time, or is another one. Delete nothing on its word, ` +
      'check `evenkeel cluster health`, and read the state again before you watch',
    { reason: 'went_back' },
  );
}

/** Whether the cluster may have changes that this node's watches do not get. */
export function mayBeStale(node: ControlNode): boolean {
  return node.checkLeftBehind?.() === true || node.leadership().leaderId === null;
}

async function catchUp(node: ControlNode, revision: number, timeoutMs: number): Promise<void> {
  try {
    await node.readBarrier(timeoutMs);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    if (node.state.revision >= revision) return;
    throw new EvenkeelError(
      'unavailable',
      `this node has applied revision ${node.state.revision}, not yet ${revision}; retry, or ask another node`,
    );
  }
}
