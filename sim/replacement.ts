import { EvenkeelError } from '../src/errors.ts';
import type { SimCluster } from './cluster.ts';

const LOOK_EVERY_MS = 200;
const ASK_MS = 1_000;
const RESTART_TAKES_MS = 100;
/** By then a node that has started has met all others. */
const MET_MS = 3_000;

/**
 * Does what an operator does: runs `member replace` until a node that lost its disk votes again.
 * @param lost the data directory that the node had
 * @param onDone called then. Only from then on may another node lose its disk
 */
export function replaceMember(
  cluster: SimCluster,
  { id, lost }: { readonly id: string; readonly lost: string },
  onDone: () => void,
): void {
  const { world, plan } = cluster;
  // The leader's configuration may not be committed yet. A leader that is cut off gives up sooner than this.
  const calmMs = 3 * plan.settings.electionTimeoutMs;
  let votesSinceMs: number | null = null;
  const look = (): void => {
    const { leader } = cluster;
    const view = leader === null ? null : (cluster.member(leader)?.placement ?? null);
    const found = view?.memberOf(id);
    const votes = found !== undefined && found.voter && found.directory !== lost;
    votesSinceMs = votes ? (votesSinceMs ?? world.nowMs) : null;
    if (votesSinceMs !== null && world.nowMs - votesSinceMs >= calmMs) {
      onDone();
      return;
    }
    if (leader !== null && !votes) {
      // It is refused until the node waits, and while another change is under way.
      cluster.process(leader)?.deliver(() => void view?.replaceMember(id, ASK_MS).catch(() => {}));
    }
    world.schedule(LOOK_EVERY_MS, 'operator', look);
  };
  look();
}

/**
 * Copies a node's disk while it is down, lets it run, and restarts it on the copy (hazard 33). The others must refuse
 * it, and an operator then replaces it.
 */
export function restoreMember(cluster: SimCluster, id: string): void {
  const { world, checks } = cluster;
  const disk = cluster.disk(id);
  const lost = cluster.newestPlacement?.memberOf(id)?.directory;
  if (lost === undefined) return;
  const restart = (change: () => void): void => {
    cluster.kill(id, { powerCut: false, downMs: RESTART_TAKES_MS });
    change();
    checks.wiped(id);
  };
  cluster.kill(id, { powerCut: false, downMs: RESTART_TAKES_MS });
  const copy = disk.copy();
  world.schedule(MET_MS, 'old disk', () => {
    restart(() => disk.restore(copy));
    cluster.expectedExits.set(id, (error) => {
      if (!(error instanceof EvenkeelError) || error.code !== 'old_directory') return false;
      cluster.expectedExits.delete(id);
      restart(() => disk.wipe());
      replaceMember(cluster, { id, lost }, () => {});
      return true;
    });
  });
  world.schedule(2 * MET_MS, 'look at the old disk', () => {
    if (cluster.expectedExits.has(id)) throw new Error(`unsafe: ${id} runs on an older copy of its disk`);
  });
}
