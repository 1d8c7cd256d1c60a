import { hasWorkerLabel } from '../../../placement/model/broker/workers.ts';
import { resourceKey } from '../../../placement/model/fields/names.ts';
import type { Resource } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { resourceArgument } from './arguments.ts';
import type { Session } from './cluster-command.ts';

/** A service is a resource whose shards run on workers. */
export function isService({ constraints }: Pick<Resource, 'constraints'>): boolean {
  return hasWorkerLabel(constraints?.brokers);
}

/**
 * Whether a table about these resources should speak of workers and owners. The answer only chooses words, so it is
 * `false` if the node does not tell, and the node is not asked for a format without tables.
 *
 * @param keys - such as `stream:carts`; they may repeat.
 */
export async function areServices({ client, format }: Session, keys: readonly string[]): Promise<boolean> {
  const [first, ...others] = new Set(keys);
  if (first === undefined || (format !== 'table' && format !== 'wide')) return false;
  const local = { consistency: 'local' } as const;
  try {
    // The list of all resources may be long, and one stream settles the question.
    const { resource } = await client.call('resource.show', {
      ...resourceArgument(first, undefined),
      ...local,
    });
    if (!isService(resource) || others.length === 0) return isService(resource);
    const services = new Set(
      (await client.call('resource.list', local)).items.filter(isService).map(resourceKey),
    );
    return others.every((key) => services.has(key));
  } catch (error) {
    if (error instanceof EvenkeelError) return false;
    throw error;
  }
}
