import { type Cluster, rpc, until } from './cluster.ts';

export interface RaftStatus {
  readonly role: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
}

/** The view of one node. Asks only that node, so a stopped node does not delay the answer. */
export function raftStatus(cluster: Cluster, node: number): Promise<RaftStatus> {
  return rpc<RaftStatus>(cluster.address(node), 'raft.status', { consistency: 'local' }, 2_000);
}

/** The number of the node that leads in the highest term, by its own answer. */
export async function leaderOf(cluster: Cluster, nodes: readonly number[]): Promise<number> {
  const found = await until('a leader', async () => {
    const asked = nodes.map(async (node) => {
      const { role, term } = await raftStatus(cluster, node);
      return role === 'leader' ? [{ node, term }] : [];
    });
    const leaders = (await Promise.all(asked.map((answer) => answer.catch(() => [])))).flat();
    return leaders.sort((a, b) => b.term - a.term)[0];
  });
  return found.node;
}
