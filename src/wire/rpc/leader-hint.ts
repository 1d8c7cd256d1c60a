import { releaseOf, type DueRow } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { askObservations, type AnswerOf, type ParamsOf } from '../../node/index.ts';
import { Conditions, listDeploys, listDue, type DeployRow } from '../../views/index.ts';
import type { RpcContext } from './method.ts';

const TIMEOUT_MS = 500;
/**
 * How long to wait for the Raft leader's observations of shards, in ms. It is longer than the wait for hints,
 * because a busy leader must not make every shard unknown.
 */
const OBSERVE_MS = 2_000;

/** Asks the Raft leader for facts that a read can do without. Resolves with null if no leader replies soon. */
export async function leaderHint<
  K extends 'broker.contacts' | 'cluster.time' | 'cluster.lease' | 'shard.catchUps' | 'broker.awaitChecks',
>(context: RpcContext, service: K, params: ParamsOf<K> = {}): Promise<AnswerOf<K> | null> {
  const { node } = context;
  if (node.leadership().leaderId === null) return null;
  try {
    return await node.askLeader(service, params, Math.min(TIMEOUT_MS, context.remainingMs()));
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

/** Returns the conditions of all shards, or of one. They are unknown unless a Raft leader replies soon. */
export async function conditionsNow(
  context: RpcContext,
  shard?: string,
  timeoutMs = Math.min(OBSERVE_MS, context.remainingMs() / 2),
): Promise<Conditions> {
  const { node } = context;
  return new Conditions(node.state, await askObservations(node, timeoutMs, shard));
}

/** Returns the field `deploys` of a status, if any is under way. */
export async function deploysNow(context: RpcContext): Promise<{ deploys?: DeployRow[] }> {
  const { state } = context.node;
  if (!state.brokers.values().some(releaseOf)) return {};
  const deploys = listDeploys(
    state.brokers.values(),
    (await leaderHint(context, 'cluster.time')) ?? state.timeMs,
  );
  return deploys.length === 0 ? {} : { deploys };
}
