import { namedResources } from '../../placement/model/broker/workers.ts';
import type { Reach } from '../access/index.ts';
import { parseResource } from '../command/index.ts';

/** Returns the key of a resource as a caller has written it. A text that is not a name matches no limit. */
export function keyOfResource(text: string): string {
  const parsed = parseResource(text);
  return parsed === null ? '' : `${parsed.kind}:${parsed.name}`;
}

/** Returns the key of the resource to which a shard belongs, given the shard's name or id. */
export function keyOfShard(shard: string): string {
  return keyOfResource(shard.replace(/(?:@\d+)?\/\d+$/, ''));
}

/**
 * Returns the resources that a broker with these labels concerns. A worker concerns the resources that it
 * names. Any other broker may get shards of any resource, so it concerns the whole cluster.
 */
export function reachOfBroker(labels: Readonly<Record<string, string>> | undefined): Reach {
  const named = namedResources(labels).map(({ resource }) => resource);
  return named.length === 0 ? null : named;
}
