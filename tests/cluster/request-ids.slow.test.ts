import { expect, it, onTestFinished } from 'vitest';
import { Cluster, rpc, until } from '../support/processes/cluster.ts';

// `AdminClient` would replace the `requestId` with its own.
it('snapshots, transfers and changes of members ignore a requestId that other writes refuse', async () => {
  const cluster = await Cluster.start();
  onTestFinished(() => cluster.stop());
  const call = async (method: string, params = {}) =>
    rpc(cluster.address(await cluster.leader()), method, { ...params, requestId: '999:1' });
  await expect(call('placement.policy.set', { settleMs: 1 })).rejects.toThrow(/session/);

  await until('a snapshot', () => call('raft.snapshot'));
  await until('a transfer', () => call('raft.transfer'));
  const leader = await cluster.leader();
  await until('a removal', () => call('member.remove', { id: `n${((leader + 1) % 3) + 1}` }));
  expect(await rpc(cluster.address(leader), 'member.list')).toHaveProperty('items.length', 2);
});
