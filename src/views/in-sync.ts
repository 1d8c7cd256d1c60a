import { isServing, type Broker } from '../../placement/model/index.ts';

/**
 * Returns the copies that count as in sync wherever they are shown or counted. The stored set keeps a copy on a broker that is
 * down until an append has waited for it, which in an idle shard never happens.
 */
export function copiesInSync(
  { inSync }: { readonly inSync: readonly string[] },
  brokers: ReadonlyMap<string, Pick<Broker, 'lifecycle'>>,
): readonly string[] {
  const isUp = (id: string): boolean => isServing(brokers.get(id));
  return inSync.every(isUp) ? inSync : inSync.filter(isUp);
}
