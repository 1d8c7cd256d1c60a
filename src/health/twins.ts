import { EvenkeelError } from '../errors.ts';
import type { ControlNode } from '../node/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/** Returns a failing check if a restored node finds another cluster with its id among the nodes of its `--members`. */
export async function twinChecks(node: ControlNode, timeoutMs: number): Promise<Finding[]> {
  if (node.state.origin.restore === undefined) return [];
  const twins = await node.askMember(node.nodeId, 'node.twins', {}, timeoutMs).catch((error: unknown) => {
    if (error instanceof EvenkeelError) return [];
    throw error;
  });
  if (twins.length === 0) return [];
  const names = twins.map(({ id, address }) => `${id} at ${address}`).join(', ');
  const detail =
    `another cluster with the id ${node.clusterId} runs on ${names}: it was restored too, or is left from before the ` +
    'restore. Two quorums give one shard two owners. Keep the quorum that has the brokers, stop the nodes of the other, ' +
    'start them on empty directories and run `evenkeel member add` for each';
  return [
    {
      name: 'twins',
      ok: false,
      detail,
      facts: twins.map(({ id, address }) => fact('twin_cluster', { member: id, address })),
    },
  ];
}
