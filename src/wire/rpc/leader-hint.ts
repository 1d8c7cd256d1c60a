import type { DueRow } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { AnswerOf } from '../../node/index.ts';
import { listDue } from '../../views/index.ts';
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

/** Lists what is due later, by the Raft leader's clock or else by the time of the last entry. */
export async function dueLater(context: RpcContext): Promise<DueRow[]> {
  const { state } = context.node;
  return listDue(state, context.clock, (await leaderHint(context, 'cluster.time')) ?? state.timeMs);
}
