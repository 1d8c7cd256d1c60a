import type { VirtualCluster } from '../cluster.ts';
import { TOPOLOGIES } from '../faults/topologies.ts';
import { CatchUpChecks, catchUpView } from './catch-up.ts';
import { ElectionChecks, electionView } from './elections.ts';

const BOUNDS_EVERY_MS = 1_000;
/** How often the checks look for a leader with a quorum. */
const ELECTIONS_EVERY_MS = 50;
/** The most messages that a member may send in a virtual second. */
const MAX_MESSAGES_PER_SECOND = 10_000;
/**
 * The most bytes that a node or a broker may send in a virtual second. The whole state of a run has less than
 * a hundred KiB.
 */
const MAX_BYTES_PER_SECOND = 8 * 1024 * 1024;
const MAX_UNREAD_BYTES = 8 * 1024 * 1024;

/** Checks for the whole run that members keep their limits, catch up and elect a leader. */
export function watchMembers(cluster: VirtualCluster): void {
  const { world, plan } = cluster;
  const before = new Map<string, number>();
  const bytesBefore = new Map<string, number>();
  const catchUp = new CatchUpChecks();
  const check = (): void => {
    catchUp.check(catchUpView(cluster));
    for (const id of plan.members) {
      cluster.member(id)?.checkBounds();
      const sent = cluster.sent.get(id) ?? 0;
      const rate = ((sent - (before.get(id) ?? 0)) * 1_000) / BOUNDS_EVERY_MS;
      before.set(id, sent);
      if (rate > MAX_MESSAGES_PER_SECOND) throw new Error(`bound: ${id} sends ${rate} messages a second`);
    }
    for (const id of cluster.hosts) {
      const sent = cluster.network.sentBytes.get(id) ?? 0;
      const rate = ((sent - (bytesBefore.get(id) ?? 0)) * 1_000) / BOUNDS_EVERY_MS;
      bytesBefore.set(id, sent);
      if (rate > MAX_BYTES_PER_SECOND) throw new Error(`bound: ${id} sends ${rate} bytes a second`);
      const unread = cluster.network.unreadBytes(id);
      if (unread > MAX_UNREAD_BYTES) throw new Error(`bound: ${unread} bytes wait in the sockets of ${id}`);
    }
    world.schedule(BOUNDS_EVERY_MS, 'bounds', check);
  };
  world.schedule(BOUNDS_EVERY_MS, 'bounds', check);
  // Elections are checked only in runs with topology faults. With other faults, messages of a dead leader may
  // wait on a slow link for seconds.
  if (plan.faults.some((fault) => TOPOLOGIES.includes(fault))) {
    watchElections(cluster, new ElectionChecks(plan.settings.electionTimeoutMs));
  }
}

function watchElections(cluster: VirtualCluster, checks: ElectionChecks): void {
  checks.check(electionView(cluster));
  cluster.world.schedule(ELECTIONS_EVERY_MS, 'elections', () => watchElections(cluster, checks));
}
