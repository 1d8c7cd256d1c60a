import * as z from 'zod';
import { hasWorkerLabel, isService, resourceKey, type Resource } from '../../../placement/model/index.ts';
import { firstOf } from '../../command/index.ts';
import type { StateView } from '../../state/index.ts';

export const warning = z
  .string()
  .optional()
  .describe('only if a new resource wants more copies than there are live brokers');

/**
 * Returns the `warning` of an answer if too few brokers run for new resources. That is no reason to refuse them, because a
 * deployment may create its resources before it starts its brokers.
 */
export function brokerShortage({ brokers }: StateView, created: readonly Resource[]): { warning?: string } {
  const live = [...brokers.values()].filter(
    ({ lifecycle, labels }) => lifecycle === 'live' && !hasWorkerLabel(labels),
  ).length;
  const short = created.filter((resource) => !isService(resource) && resource.replicationFactor > live);
  if (short.length === 0) return {};
  const copies = Math.max(...short.map(({ replicationFactor }) => replicationFactor));
  const needed = Math.max(...short.map(({ minInSync = 1 }) => minInSync));
  const lack = `shards of ${firstOf(short.map(resourceKey))} want ${copies} ${copies === 1 ? 'copy' : 'copies'}, but the cluster has ${live} live broker${live === 1 ? '' : 's'}`;
  const effect = live < needed ? 'is unhealthy and refuses appends to them' : 'is unhealthy';
  const trial =
    copies === 1
      ? ''
      : '. For a trial on one broker, create or alter with --replication-factor 1 --min-in-sync 1 (replicationFactor and minInSync in a file or a call)';
  return { warning: `${lack}, so it ${effect} until more brokers run${trial}` };
}
