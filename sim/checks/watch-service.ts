import { whyNoNewLeaders } from '../../placement/model/index.ts';
import { COPY_PATH } from '../../src/broker/index.ts';
import type { AssignmentRow, StateView } from '../../src/state/index.ts';
import type { VirtualCluster } from '../cluster.ts';
import { ANY_LEADER } from '../scenario.ts';
import { RecordClient } from '../workload/record-client.ts';
import { FenceChecks } from './fences.ts';

const CHECK_EVERY_MS = 1_000;
/** How long a try waits for its answer, besides the longest sync of each copy. */
const TRY_MS = 2_000;

/** Checks that shards take writes, fences end and cluster time advances. Tries the shards that no client writes. */
export async function watchService(cluster: VirtualCluster, isOver: () => boolean): Promise<void> {
  const { world, network, service } = cluster;
  const client = new RecordClient('trier', cluster);
  const fences = new FenceChecks();
  const trying = new Set<string>();
  const isHealthy = (broker: string): boolean => cluster.isHealthy(broker);
  const linkOf = (from: string, to: string): string => JSON.stringify(network.link(from, to));
  const canCopy = (from: string, to: string): boolean =>
    !network.isRefused(from, COPY_PATH) && network.isHealthy(from, to) && network.isHealthy(to, from);
  const tryOnce = async ({ shard, epoch, inSync }: AssignmentRow, address: string | null): Promise<void> => {
    const key = `${shard} ${epoch}`;
    if (address === null || trying.has(key)) return;
    trying.add(key);
    const waitMs = inSync.reduce((sum, id) => sum + cluster.disk(id).longestSyncMs, TRY_MS);
    await client.appendOnce(shard, `try ${Math.round(world.nowMs)}`, { address, waitMs });
    trying.delete(key);
  };
  while (!isOver()) {
    await world.pause(CHECK_EVERY_MS);
    const { nowMs } = world;
    const view = cluster.quorumIsHealthy ? cluster.member(cluster.resolve(ANY_LEADER))?.placement : null;
    service.checkTime(nowMs, view?.clusterTimeMs ?? null);
    const shards = view?.shards ?? null;
    fences.check({ nowMs, shards, isHealthy, linkOf });
    const owed = view?.shards.filter((row) => !isExcused(row, cluster, view.state)) ?? [];
    const incarnationOf = (broker: string): number => view?.state.brokers.get(broker)?.incarnation ?? 0;
    const toTry = service.check({ nowMs, shards: owed, isHealthy, canCopy, incarnationOf });
    for (const row of owed.filter(({ shard }) => toTry.includes(shard)))
      world.guard(tryOnce(row, view?.addressOf(row.shard) ?? null));
  }
}

/**
 * Whether a shard may be unserved without failing the run. A leader that sends only heartbeats keeps a shard
 * that it has served, until its process ends or it is evicted. A leader with a very slow disk keeps the shard
 * while no other in-sync copy may take it, or if operators cancel its hand-overs.
 */
function isExcused(
  { served, leader, inSync }: AssignmentRow,
  cluster: VirtualCluster,
  { brokers }: StateView,
): boolean {
  if (served === 'leader' && !cluster.isHeardOf(leader)) return true;
  const mayTakeIt = (id: string): boolean =>
    cluster.isHealthy(id) && whyNoNewLeaders(brokers.get(id)) === null;
  if (cluster.disk(leader).longestSyncMs <= TRY_MS) return false;
  return !inSync.some(mayTakeIt) || cluster.plan.faults.includes('movesCancelled');
}
