import type { AdminClient } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { VERSION } from '../../version.ts';

/**
 * Explains an unexpected error of a command. If a node runs an earlier release, whose answers may lack
 * fields, this returns `upgrade_required`. Otherwise the error is a bug, and is returned unchanged.
 */
export async function blameOlderNode(error: unknown, client: AdminClient): Promise<unknown> {
  const status = await client.call('cluster.status', { consistency: 'local' }).catch(() => null);
  // Nodes of the first release report no version.
  const older = status?.members.filter(
    ({ role, version }) => role !== 'unreachable' && isEarlier(version ?? '0'),
  );
  if (older === undefined || older.length === 0) return error;
  return new EvenkeelError(
    'upgrade_required',
    `this command cannot read the answer of an older node: it needs release ${VERSION} on ` +
      `${older.map(({ id }) => id).join(', ')}. Upgrade the nodes, or use the CLI of their release. ` +
      'A change that was sent may have taken effect',
  );
}

function isEarlier(release: string): boolean {
  return release.localeCompare(VERSION, 'en', { numeric: true }) < 0;
}
