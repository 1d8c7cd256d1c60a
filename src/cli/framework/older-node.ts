import type { AdminClient } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { VERSION } from '../../version.ts';

/**
 * Explains a command that has tripped over an answer, if a node runs an earlier release, whose answers may lack fields.
 * Otherwise the error is a bug, and is returned as it is.
 */
export async function blameOlderNode(error: unknown, client: AdminClient): Promise<unknown> {
  const status = await client.call('cluster.status', { consistency: 'local' }).catch(() => null);
  // The first release does not name itself.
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
