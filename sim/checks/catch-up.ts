import type { VirtualCluster } from '../cluster.ts';

/**
 * A member that lacks entries must apply some within this time, however slow its link. Sending one frame
 * takes less.
 */
const CATCH_UP_BOUND_MS = 28_000;

/** A member that lacks entries and that the leader reaches. */
interface Follower {
  readonly id: string;
  readonly appliedIndex: number;
  /** Names the leader and the state of its links to this member. Changes when any of them does. */
  readonly path: string;
}

/** The facts that these checks need, collected about once a second. */
export interface CatchUpView {
  readonly nowMs: number;
  /** Members that the leader reaches and that have applied less than it. */
  readonly behind: readonly Follower[];
}

/** Checks that every running member that the leader reaches keeps up with the log. */
export class CatchUpChecks {
  readonly #since = new Map<string, { readonly follower: Follower; readonly sinceMs: number }>();

  check({ nowMs, behind }: CatchUpView): void {
    const ids = new Set(behind.map(({ id }) => id));
    for (const id of this.#since.keys()) if (!ids.has(id)) this.#since.delete(id);
    for (const follower of behind) {
      const { id, appliedIndex, path } = follower;
      const known = this.#since.get(id);
      if (known?.follower.path !== path || known.follower.appliedIndex !== appliedIndex) {
        this.#since.set(id, { follower, sinceMs: nowMs });
      } else if (nowMs - known.sinceMs > CATCH_UP_BOUND_MS) {
        const stays = `stays at ${appliedIndex} for ${Math.round(nowMs - known.sinceMs)} ms`;
        throw new Error(`unserved: ${id} ${stays}, though its leader reaches it`);
      }
    }
  }
}

/** Collects the facts of a cluster at this moment. */
export function catchUpView(cluster: VirtualCluster): CatchUpView {
  const { network, world, leader } = cluster;
  const leading = leader === null ? null : cluster.member(leader);
  const isUp = (id: string): boolean => cluster.process(id)?.stalled === false && cluster.disk(id).isHealthy;
  if (leader === null || leading === null || !isUp(leader)) return { nowMs: world.nowMs, behind: [] };
  const behind = Object.keys(leading.configuration.members).flatMap((id): Follower[] => {
    const appliedIndex = cluster.member(id)?.appliedIndex ?? leading.appliedIndex;
    const links = [network.link(leader, id), network.link(id, leader)];
    if (appliedIndex >= leading.appliedIndex || !isUp(id) || links.some(({ cut }) => cut)) return [];
    return [{ id, appliedIndex, path: `${leader} ${leading.term} ${JSON.stringify(links)}` }];
  });
  return { nowMs: world.nowMs, behind };
}
