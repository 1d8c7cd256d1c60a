import type { CommandOf } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { ControlNode } from '../control-node.ts';
import type { Logger } from '../../platform/logging/logger.ts';

const DEADLINE_MS = 10_000;

type GroupEvent = CommandOf<'noteGroup'>['event'];

/**
 * Adds an event of the Raft group to the history, on the leader. Nothing waits for the write, so the event is
 * lost if the term ends first.
 */
export function recordInHistory(node: ControlNode, event: GroupEvent, member: string, by?: string): void {
  const { term } = node.leadership();
  const options = { deadlineMs: DEADLINE_MS, inTerm: term, ...(by !== undefined && { by }) };
  unawaited(
    node.propose({ type: 'noteGroup', event, member, term }, options).catch((error: unknown) => {
      if (!(error instanceof EvenkeelError)) throw error;
    }),
  );
}

/**
 * Records each election that this node wins, once the cluster has a history.
 * @returns a function that ends this
 */
export function recordElections(node: ControlNode): () => void {
  let seenTerm = 0;
  const recordIfElected = (): void => {
    const { established, term } = node.leadership();
    if (!established || term === seenTerm) return;
    seenTerm = term;
    if (node.state.history.size > 0) recordInHistory(node, 'leader_elected', node.nodeId);
  };
  recordIfElected();
  return node.onLeadership(recordIfElected);
}

/** Logs each change of the leader. */
export function logLeadership(node: ControlNode, logger: Logger): void {
  let seen = '';
  node.onLeadership(({ term, leaderId, established }) => {
    const now = `${term} ${leaderId} ${established}`;
    if (now === seen) return;
    seen = now;
    const index = node.state.appliedIndex;
    if (established) logger.info({ term, index }, 'this node is the leader');
    else
      logger.info(
        { term, index, leader: leaderId },
        leaderId === null ? 'no leader is known' : `${leaderId} is the leader`,
      );
  });
}
