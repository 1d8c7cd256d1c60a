// What programs written for release 0.0.0 rely on.
import { expect, it, onTestFinished } from 'vitest';
import { DEFAULT_POLICY } from '../../../placement/index.ts';
import { AdminClient, createSystemClock, createWebSocketNet, Lease } from '../../../src/client/index.ts';
import { AdminNode } from '../../support/fakes/admin-node.ts';
import { assignment, importedBroker, replicated } from '../../support/rows.ts';

it('write and read import a cluster that has `moved` and lacks the newer keys of the policy', async () => {
  const admin = await AdminNode.start();
  const client = new AdminClient({
    net: createWebSocketNet(),
    clock: createSystemClock(),
    endpoints: [admin.address],
  });
  onTestFinished(() => {
    client.close();
    return admin.stop();
  });
  const {
    approval: _approval,
    copyTolerance: _tolerance,
    rejoinLost: _rejoinLost,
    ...policy
  } = DEFAULT_POLICY;
  const row = assignment('stream:s/0', ['b1']);

  const { importId } = await client.write<{ importId: string }>('import.begin');
  await client.write('import.part', {
    importId,
    part: 0,
    brokers: [importedBroker('b1')],
    resources: [replicated('s', 1, { replicationFactor: 1 })],
    assignments: [{ ...row, moved: { phase: 1, leader: true, copies: [] } }],
  });
  await client.write('import.commit', { importId, parts: 1, policy: { ...policy, settleMs: 7 } });

  const { cluster } = await client.read<{ cluster: { policy: object; assignments: object[] } }>('export');
  expect(cluster.policy).toEqual({ ...DEFAULT_POLICY, settleMs: 7 });
  expect(cluster.assignments).toEqual([row]);
  await expect(client.read('broker.show', { id: 'b9' })).rejects.toMatchObject({ code: 'not_found' });
});

it.each([
  ['a length alone', 4_000, 100],
  ['a larger margin of the cluster', { leaseMs: 4_000, marginMs: 500 }, 100],
  ['a smaller margin of the cluster', { leaseMs: 4_000, marginMs: 50 }, 50],
])('a lease with its own margin, renewed with %s, survives the shorter sleep', (_what, terms, marginMs) => {
  let wallMs = 0;
  const lease = new Lease({ ...createSystemClock(), now: () => 0, wallNow: () => wallMs }, 100);
  lease.renew(lease.moment(), terms);
  wallMs = marginMs;
  expect(lease.isValid()).toBe(true);
  wallMs += 1;
  expect(lease.isValid()).toBe(false);
});
