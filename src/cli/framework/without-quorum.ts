import type { AdminClient, AdminParams } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';

/** Whether a read has failed because the node that answers it has no quorum. */
export function lacksQuorum(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && (error.code === 'no_leader' || error.code === 'deadline_exceeded');
}

/**
 * Reads who owns a shard. Without a quorum, the owner of a resource that is not exclusive keeps serving. For
 * such a resource the read therefore falls back to what one node last knew.
 */
export async function readOwner<T>(
  client: AdminClient,
  { kind, name }: AdminParams<'resource.show'>,
  read: (consistency: { readonly consistency?: 'local' }) => Promise<T>,
): Promise<T> {
  try {
    return await read({});
  } catch (error) {
    if (!lacksQuorum(error)) throw error;
    const { resource } = await client.call('resource.show', { kind, name, consistency: 'local' });
    if (resource.exclusive !== false) throw error;
    return read({ consistency: 'local' });
  }
}
