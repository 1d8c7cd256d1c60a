import { EvenkeelError } from '../../errors.ts';
import type { AnswerOf } from '../../node/index.ts';
import type { RpcContext } from './method.ts';

const TIMEOUT_MS = 500;

/** Asks the Raft leader for facts that a read can do without. Resolves with null if no leader replies soon. */
export async function leaderHint<K extends 'broker.contacts' | 'cluster.time'>(
  context: RpcContext,
  service: K,
): Promise<AnswerOf<K> | null> {
  const { node } = context;
  if (node.leadership().leaderId === null) return null;
  try {
    return await node.askLeader(service, {}, Math.min(TIMEOUT_MS, context.remainingMs()));
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return null;
  }
}
