import { EvenkeelError } from '../../src/errors.ts';
import type { VirtualCluster } from '../cluster.ts';
import { ANY_LEADER, FAULTS_END_MS, KEYS, type HostSelector } from '../scenario.ts';
import { HEALTHY_DISK, type DiskFaults } from '../world/disk.ts';
import { SimRandom } from '../world/random.ts';
import type { DrawBasis, DrawContext, DrawnFaults, Family, Kinds } from './family.ts';
import type { Injector } from './injector.ts';
import { replaceMember } from './members.ts';

const FIRST_AT_MS = 5_000;
const MIN_LAST_MS = 8_000;
const MAX_LAST_MS = 12_000;
/** The pause between two faults, in which the cluster recovers, in ms. */
const REST_MS = 6_000;
/** Within this time the cluster must notice a disk in trouble and act, in ms. */
const NOTICE_MS = 7_000;
const ASK_MS = 500;
const LITTLE_BYTES = 2 ** 20;
const RESTART_TAKES_MS = 100;
/** Within this time a node that has started has met all others, in ms. */
const MET_MS = 3_000;

/** Faults of the members' disks. They come one at a time and without other faults. */
export type MemberDiskAction = { readonly atMs: number; readonly forMs: number } & (
  | { /** Each sync of the leader takes `syncMs`. */ readonly type: 'hangingDisk'; readonly syncMs: number }
  /** These members have less free space than their reserve. */
  | { readonly type: 'nearlyFullDisks'; readonly members: readonly string[] }
  /** Every write of every member fails. */
  | { readonly type: 'fullDisks' }
  /** A member restarts on a copy of its disk that was made before its last start. */
  | { readonly type: 'oldDisk'; readonly target: HostSelector }
);

interface Context extends DrawContext {
  readonly forMs: number;
}

const KINDS: Kinds<MemberDiskAction, Context> = {
  leaderDiskHangs: ({ atMs, forMs, random, electionTimeoutMs }) => ({
    type: 'hangingDisk',
    atMs,
    forMs,
    syncMs: Math.round(electionTimeoutMs * random.between(2.5, 5)),
  }),
  disksNearlyFull: ({ atMs, forMs, random, members }) => ({
    type: 'nearlyFullDisks',
    atMs,
    forMs,
    members: random.shuffle(members).slice(0, 1 + random.below(members.length)),
  }),
  disksFull: ({ atMs, forMs }) => ({ type: 'fullDisks', atMs, forMs }),
  memberRestored: ({ atMs, forMs, random, members }) => ({
    type: 'oldDisk',
    atMs,
    forMs,
    target: random.chance(0.5) ? ANY_LEADER : random.pick(members),
  }),
};

/** Draws the faults of members' disks. They occur only if `--only` names them. */
export function drawMemberDisks(
  seed: number,
  basis: DrawBasis,
  only: readonly string[],
): DrawnFaults<MemberDiskAction> {
  const faults = only.filter((kind) => kind in KINDS);
  const actions: MemberDiskAction[] = [];
  if (faults.length === 0) return { faults, actions };
  const random = new SimRandom(seed, 'disks');
  for (let atMs = FIRST_AT_MS; ;) {
    const forMs = Math.round(random.between(MIN_LAST_MS, MAX_LAST_MS));
    if (atMs + forMs > FAULTS_END_MS) return { faults, actions };
    const draw = KINDS[random.pick(faults)] as (context: Context) => MemberDiskAction;
    actions.push(draw({ ...basis, random, atMs, forMs }));
    atMs += forMs + REST_MS;
  }
}

export const MEMBER_DISKS: Family<MemberDiskAction> = {
  ownKinds: Object.keys(KINDS),
  inject: {
    hangingDisk({ syncMs, forMs }, injector) {
      const { cluster } = injector;
      const { plan, world } = cluster;
      const leader = cluster.resolve(ANY_LEADER);
      const { syncMinMs } = HEALTHY_DISK;
      const hangs = { syncMinMs: syncMs, syncMaxMs: syncMs };
      const works = { syncMinMs, syncMaxMs: plan.settings.syncMaxMs };
      injector.during(forMs, setter(cluster, [leader], hangs), setter(cluster, [leader], works));
      onceNoticed(injector, () => {
        if (cluster.leader !== leader) return;
        world.fail(new Error(`unserved: ${leader} leads for ${NOTICE_MS} ms though its disk hangs`));
      });
    },

    nearlyFullDisks({ members, forMs }, injector) {
      const { cluster } = injector;
      const { plan } = cluster;
      const { freeBytes } = HEALTHY_DISK;
      injector.during(
        forMs,
        setter(cluster, members, { freeBytes: LITTLE_BYTES }),
        setter(cluster, members, { freeBytes }),
      );
      const hasSpace = (plan.members.length - members.length) * 2 > plan.members.length;
      onceNoticed(injector, () => askLeader(injector, members, hasSpace));
    },

    oldDisk: ({ target }, { cluster }) => restoreMember(cluster, cluster.resolve(target)),

    fullDisks({ forMs }, { cluster }) {
      for (const id of cluster.plan.members) cluster.failDisk(id, true, forMs);
    },
  },
};

function setter(
  cluster: VirtualCluster,
  members: readonly string[],
  faults: Partial<DiskFaults>,
): () => void {
  return () => members.forEach((id) => Object.assign(cluster.disk(id).faults, faults));
}

function onceNoticed(injector: Injector, check: () => void): void {
  injector.cluster.world.schedule(NOTICE_MS, 'look at disks', () => {
    if (!injector.isHealed) check();
  });
}

/**
 * Checks that the leader accepts a write that is not urgent if a quorum has free space, and refuses it
 * otherwise.
 */
function askLeader(injector: Injector, nearlyFull: readonly string[], hasSpace: boolean): void {
  const { cluster } = injector;
  injector.ask(cluster.resolve(ANY_LEADER), async (member) => {
    const outcome = await member.prepare([KEYS[0]], ASK_MS).then(
      () => 'taken',
      (error: unknown) => (error instanceof EvenkeelError ? error.code : 'failed'),
    );
    const wrong = hasSpace ? outcome === 'no_space' : outcome === 'taken';
    if (!wrong) return;
    const what = `with little space on ${nearlyFull.join(' ')} a write was ${outcome}`;
    cluster.world.fail(new Error(`unserved: ${what}`));
  });
}

/**
 * Copies a node's disk while it is down, lets it run, and restarts it on the copy (hazard 33). The others must refuse
 * it, and an operator then replaces it.
 */
function restoreMember(cluster: VirtualCluster, id: string): void {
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
