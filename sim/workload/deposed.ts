import type { VirtualCluster } from '../cluster.ts';
import { RecordClient } from './record-client.ts';

/** The clients keep at it for as long as a lease lasts, ms. */
const FOR_MS = 4_000;
const EVERY_MS = 200;
const SHARDS = 2;

/**
 * Reads at a broker that is being replaced, while appends go to whichever broker leads. A read must show every append that was
 * acknowledged before it began, so the old leader may answer none once its successor has acknowledged one.
 */
export function readAtDeposed(cluster: VirtualCluster, broker: string, name: string): void {
  const { world } = cluster;
  const routeTo = (shard: string): { address: string; waitMs: number } => ({
    address: cluster.newestPlacement?.addressOf(shard) ?? '',
    waitMs: EVERY_MS,
  });
  const run = async (shard: string): Promise<void> => {
    const client = new RecordClient(`${name} ${shard}`, cluster);
    const old = routeTo(shard);
    for (let n = 0, untilMs = world.nowMs + FOR_MS; world.nowMs < untilMs; n++) {
      const present = routeTo(shard);
      if (present.address !== '') await client.appendOnce(shard, `${name} ${shard} ${n}`, present);
      await client.readOnce(shard, old);
      await world.pause(EVERY_MS);
    }
  };
  for (const shard of cluster.newestPlacement?.ledBy(broker).slice(0, SHARDS) ?? []) world.guard(run(shard));
}
