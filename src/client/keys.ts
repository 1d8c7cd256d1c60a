import { resourceKey } from '../../placement/model/fields/names.ts';
import type { ResourceKind } from '../../placement/model/index.ts';
import { EvenkeelError } from '../errors.ts';
import { shardOfKey } from '../protocol/index.ts';

/**
 * Returns the shard of a key, as workers, routers and `resolve` compute it.
 *
 * @param shards The number of shards of the resource.
 * @returns 0 to `shards - 1`.
 * @throws {EvenkeelError} `invalid_argument`
 */
export function shardOf(key: string, shards: number): number {
  if (typeof key !== 'string')
    throw new EvenkeelError('invalid_argument', `a key must be a string, not ${typeof key}`);
  if (!Number.isSafeInteger(shards) || shards < 1)
    throw new EvenkeelError('invalid_argument', `shards must be a whole number above 0, not ${shards}`);
  return shardOfKey(key, shards);
}

/**
 * Parses a resource name such as `jobs`, `stream:jobs` or `cache:sessions`. Whether the name is valid is left
 * to the cluster.
 */
export function parseResource(text: string): { kind: ResourceKind; name: string; key: string } {
  if (typeof text !== 'string' || text === '')
    throw new EvenkeelError('invalid_argument', 'a resource must be a name, such as jobs or cache:sessions');
  const kind = text.startsWith('cache:') ? 'cache' : 'stream';
  const name = text.replace(/^(?:stream|cache):/, '');
  return { kind, name, key: resourceKey({ kind, name }) };
}
