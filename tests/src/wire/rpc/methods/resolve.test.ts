import { afterEach, expect, it } from 'vitest';
import { AdminNode } from '../../../../support/fakes/admin-node.ts';
import { assignment, importedBroker, replicated } from '../../../../support/rows.ts';
import { importOf } from '../../../apply/harness.ts';

let admin: AdminNode;
afterEach(() => admin.stop());

it('resolve names no leader that is down', async () => {
  admin = await AdminNode.start();
  const rows = {
    brokers: [importedBroker('b1'), importedBroker('b2', { lifecycle: 'down', downSinceMs: 0 })],
    resources: [replicated('a', 2)],
    assignments: [assignment('stream:a/0', ['b1']), assignment('stream:a/1', ['b2'])],
  };
  for (const command of importOf(rows)) admin.node.harness.ok(command);

  expect(await admin.call('resolve', { name: 'a', shard: 0 })).toMatchObject({ result: { leader: 'b1' } });
  expect((await admin.call('resolve', { name: 'a', shard: 1 })).error).toMatchObject({
    message: expect.stringContaining('nobody serves stream:a/1'),
    data: { code: 'unavailable' },
  });
});
