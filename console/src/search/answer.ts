import { BROKERS } from '../brokers/reads.ts';
import { lastAnswer, read } from '../data/last-answers.ts';
import { href } from '../data/route.ts';
import { asCallError } from '../data/rpc.ts';
import { CLUSTER_STATUS } from '../pages/nodes.tsx';
import { RESOURCES } from '../resources/reads.ts';
import { keyOf } from '../resources/state.ts';
import { splitResource } from '../ui/text.ts';
import { find, findsNodes } from './find.ts';

/** Returns the address of the best answer to a search, or `null` if there is none. A whole name beats a part of one. */
export async function bestAnswer(text: string): Promise<string | null> {
  const [brokers, resources] = await Promise.all([
    read(...BROKERS).catch(() => lastAnswer(...BROKERS)?.data),
    read(...RESOURCES).catch(() => lastAnswer(...RESOURCES)?.data),
  ]);
  const found = find(text, brokers?.items ?? [], resources?.items ?? []);
  const [[key], [resource], [broker]] = [found.keys, found.resources, found.brokers];
  const shard = key === undefined ? found.shards[0] : await shardOf(key.resource, key.key);
  if (shard !== undefined) return href(`shard/${shard}`);
  if (broker !== undefined && (resource === undefined || broker.id === text.trim()))
    return href(`broker/${broker.id}`);
  if (resource !== undefined) return href(`resource/${keyOf(resource)}`);
  return findsNodes(text, lastAnswer(...CLUSTER_STATUS)?.data.members) ? href('nodes') : null;
}

/** The error of a shard that nobody serves names that shard. */
function shardOf(resource: string, key: string): Promise<string | undefined> {
  return read('resolve', { ...splitResource(resource), key }).then(
    ({ shard }) => shard,
    (error: unknown) => asCallError(error).shard,
  );
}
