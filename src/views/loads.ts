import { inSlices, perRevisionInSlices } from './per-revision.ts';

export interface Load {
  leaders: number;
  copies: number;
}

/** By broker: how many shards it leads and how many copies it has now. Moves in flight count as not finished. */
export const countLoads = perRevisionInSlices(async (state, clock): Promise<ReadonlyMap<string, Load>> => {
  const byBroker = new Map<string, Load>();
  for (const id of state.brokers.keys()) byBroker.set(id, { leaders: 0, copies: 0 });
  // Rows are immutable, so this list stays as it is while the state changes.
  await inSlices(state.assignments.list(), clock, ({ leader, replicas }) => {
    for (const broker of replicas) {
      const load = byBroker.get(broker);
      if (load === undefined) continue;
      load.copies += 1;
      if (broker === leader) load.leaders += 1;
    }
  });
  return byBroker;
});
