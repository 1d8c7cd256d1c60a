import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { EvenkeelError } from '../../errors.ts';
import { AdminClient } from '../admin/admin-client.ts';
import type { Connecting } from '../connecting/connection-options.ts';
import type { WorkerResource } from './options.ts';

/**
 * Creates a resource for workers. It also succeeds if another worker has just created it.
 *
 * @throws {EvenkeelError} `permission_denied`, with the command that an operator must run
 */
export async function createResource(
  connecting: Connecting,
  { kind, name, key, shards, exclusive }: WorkerResource,
): Promise<void> {
  const admin = new AdminClient(connecting);
  try {
    const constraints = { brokers: workerLabel(key, shards) };
    await admin.call('resource.create', {
      kind,
      name,
      shards,
      durable: false,
      constraints,
      ...(exclusive === false && { exclusive }),
    });
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    if (error.code === 'already_exists') return;
    if (error.code !== 'permission_denied') throw error;
    const command = `evenkeel ${kind} create ${name} --shards ${shards} --workers${exclusive === false ? ' --no-exclusive' : ''}`;
    const message = `${key} does not exist, and the role of a worker may not create it: ask an operator to run \`${command}\``;
    throw new EvenkeelError(error.code, message, error.data);
  } finally {
    admin.close();
  }
}
