import type { AdminClient } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';

/** For `catch`, on a read that only serves a hint. Credentials that are limited to resources may not read the whole cluster. */
export function unlessDenied(error: unknown): null {
  if (error instanceof EvenkeelError && error.code === 'permission_denied') return null;
  throw error;
}

/**
 * Refuses a `--wait` for the whole cluster to limited credentials. Otherwise the command would make its change and then fail,
 * and a script would take the change for refused.
 */
export async function checkMayWait(client: AdminClient): Promise<void> {
  const caller = await client.call('security.whoami', { consistency: 'local' }).catch((error: unknown) => {
    // A node of 0.1.0 lacks the method, and a broker's role may not call it. The command reports a denial of its own.
    if (error instanceof EvenkeelError && error.code === 'unknown_method') return null;
    return unlessDenied(error);
  });
  if (caller?.scope === undefined) return;
  throw new EvenkeelError(
    'permission_denied',
    '--wait of this command watches the whole cluster, and your credentials are limited to some resources, ' +
      'so nothing was changed: run it without --wait',
  );
}
