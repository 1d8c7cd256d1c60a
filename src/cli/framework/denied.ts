import type { AdminClient } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';

/**
 * A handler for `catch` that turns `permission_denied` into `null`. It is for reads that only serve a hint,
 * because credentials that are limited to some resources may not read the whole cluster.
 */
export function unlessDenied(error: unknown): null {
  if (error instanceof EvenkeelError && error.code === 'permission_denied') return null;
  throw error;
}

/**
 * Throws `permission_denied` if the credentials are limited to some resources, and so cannot watch the whole
 * cluster for `--wait`. Without this check the command would make its change and then fail, and a script
 * would think that the change was refused.
 */
export async function checkMayWait(client: AdminClient): Promise<void> {
  // A broker's role may not call this method. The check is skipped then, and the command itself reports any
  // denial.
  const caller = await client.call('security.whoami', { consistency: 'local' }).catch(unlessDenied);
  if (caller?.scope === undefined) return;
  throw new EvenkeelError(
    'permission_denied',
    '--wait of this command watches the whole cluster, and your credentials are limited to some resources, ' +
      'so nothing was changed: run it without --wait',
  );
}
