import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';

const MAX_NAMED = 5;

export interface Load {
  leaders: number;
  copies: number;
  outOfSync: number;
  /** How many shards the broker leads without another in-sync copy, and the first few of them. */
  readonly ledAlone: { count: number; readonly shards: string[] };
}

export function emptyLoad(): Load {
  return { leaders: 0, copies: 0, outOfSync: 0, ledAlone: { count: 0, shards: [] } };
}

/**
 * Counts how many shards each broker leads, and how many copies it has. Moves in flight count as not
 * finished.
 */
export const countLoads = perRevisionInSlices(async (state, clock): Promise<ReadonlyMap<string, Load>> => {
  const byBroker = new Map<string, Load>();
  for (const id of state.brokers.keys()) byBroker.set(id, emptyLoad());
  // Rows are immutable, so this list stays as it is while the state changes.
  await inSlices(state.assignments.list(), clock, ({ shard, leader, replicas, inSync }) => {
    for (const broker of replicas) {
      const load = byBroker.get(broker);
      if (load === undefined) continue;
      load.copies += 1;
      if (inSync.length < replicas.length && !inSync.includes(broker)) load.outOfSync += 1;
      if (broker !== leader) continue;
      load.leaders += 1;
      if (inSync.some((id) => id !== leader)) continue;
      if (++load.ledAlone.count <= MAX_NAMED) load.ledAlone.shards.push(shard);
    }
  });
  return byBroker;
});
