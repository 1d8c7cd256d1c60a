import { expect, it } from 'vitest';
import { Callers } from '../callers.ts';

it('a backup is one line of the audit log, however many chunks it has', async () => {
  const c = new Callers();
  c.node.serve('backup.begin', async () => ({ backupId: 1, revision: 5 }));
  c.node.serve('backup.read', async ({ chunk }) => ({ data: '', done: chunk === 1 }));
  const { member, backupId } = await c.call('backup.begin');
  for (const chunk of [0, 1]) await c.call('backup.read', { member, backupId, chunk });
  expect(c.audited).toEqual(['backup.begin ok']);
});
