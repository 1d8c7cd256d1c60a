import { hasWorkerLabel, type ResourceKind } from '../../../placement/model/index.ts';
import { type BrokerAnswers, shardOfKey } from '../../protocol/index.ts';
import { parseResource } from '../../command/index.ts';
import type { ControlNode } from '../../node/index.ts';
import { EvenkeelError, notFound } from '../../errors.ts';
import { shardIdOf, type StateView } from '../../state/index.ts';
import { causeText } from '../../views/condition-text.ts';
import { Conditions, type ShardCondition } from '../../views/index.ts';
import type { BrokerRequest } from './requests.ts';

/** How long a linearizable read may take, ms. */
const WAIT_MS = 5_000;

/** Returns the leader of a shard, given by its number or by a key in it. */
export async function resolve(
  node: ControlNode,
  request: Extract<BrokerRequest, { type: 'resolve' }>,
): Promise<BrokerAnswers['resolve']> {
  if (request.linearizable) await node.readBarrier(WAIT_MS);
  const name = parseResource(request.resource);
  if (name === null) {
    const message = `${JSON.stringify(request.resource.slice(0, 80))} is not a resource: write kind:name, as in stream:orders`;
    throw new EvenkeelError('invalid_argument', message);
  }
  const answer = findLeader(node.state, name, request);
  const found = Conditions.byRows(node.state).of(answer.shard);
  // Only workers are checked. A broker may resolve a leader that is down, in order to wait for its return.
  const isWorker = hasWorkerLabel(node.state.brokers.get(answer.leader)?.labels);
  if (isWorker) checkServed(answer, found);
  return answer;
}

/** Throws `unavailable` if the shard's owner does not serve it, so that a request to it would be in vain. */
export function checkServed({ shard, leader }: BrokerAnswers['resolve'], found: ShardCondition): void {
  if (found.condition !== 'unserved' && found.condition !== 'unwanted') return;
  const mayPass = found.condition === 'unserved' && found.cause !== 'parked';
  const message = `nobody serves ${shard}, which is assigned to ${leader}: ${causeText(found)}${mayPass ? '; retry' : ''}`;
  throw new EvenkeelError('unavailable', message, { shardCause: found.cause, shard });
}

/** Returns the leader as the state has it. Either `shard` or `key` is given. */
export function findLeader(
  state: StateView,
  name: { readonly kind: ResourceKind; readonly name: string },
  request: { readonly shard: number | null; readonly key: string | null },
): BrokerAnswers['resolve'] {
  const key = `${name.kind}:${name.name}`;
  const resource = state.resources.get(key);
  if (resource === undefined) throw notFound(name.kind, name.name);
  const number = request.shard ?? shardOfKey(request.key ?? '', resource.shards);
  if (number >= resource.shards) {
    const message = `${key} has ${resource.shards} shards, numbered from 0: shard ${number} does not exist`;
    throw new EvenkeelError('not_found', message);
  }
  const shard = `${key}/${number}`;
  const row = state.assignments.get(shard);
  if (row === undefined) throw new EvenkeelError('unavailable', `${shard} has not been placed yet; retry`);
  return {
    shard,
    shardId: shardIdOf(row),
    leader: row.leader,
    addresses: state.brokers.get(row.leader)?.addresses ?? {},
    epoch: row.epoch,
    generation: row.generation,
    revision: state.revision,
  };
}
