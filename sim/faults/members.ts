import type { Configuration, ConfigurationChange } from '../../raft/index.ts';
import type { VirtualCluster } from '../cluster.ts';
import { ANY_FOLLOWER, ANY_LEADER, type HostSelector, type Scenario } from '../scenario.ts';
import type { Member } from '../targets/target.ts';
import { SimRandom } from '../world/random.ts';
import { unawaited } from '../../src/platform/unawaited.ts';
import {
  drawActions,
  type Draw,
  type DrawBasis,
  type DrawnFaults,
  type Family,
  type Kinds,
} from './family.ts';
import type { Injector } from './injector.ts';

/** One seed in this many loses the disks of nodes, and another changes the members. */
const SEEDS_PER_KIND = 6;
const LOSSES = ['memberLost'];
const CHANGES = ['membersChange', 'silentLearner'];
/**
 * How often the operator checks for a new leader, in ms. That is shorter than most commits, so a new leader
 * is asked before the first entry of its term commits.
 */
const POLL_MS = 2;
const PROMOTE_EVERY_MS = 200;
/** The fraction of changes that remove a member. Removals are rare, because a removed node stays down. */
const REMOVAL_PART = 0.02;
const LEAST_VOTERS = 2;
const RETRY_MS = 200;
const ASK_MS = 1_000;

/** Changes of the members of the group. */
export type MembershipAction = { readonly atMs: number } &
  /** A node loses its disk, unless another one has not been replaced yet. An operator replaces it. */
  (
    | { readonly type: 'loseMember'; readonly target: HostSelector; readonly downMs: number }
    /** An operator adds, promotes, demotes and removes members, one or several at once. */
    | { readonly type: 'changeMembers'; readonly everyMs: number; readonly forMs: number }
    /** An operator tries to promote a learner that is down. */
    | { readonly type: 'silenceLearner'; readonly forMs: number }
  );

const KINDS: Kinds<MembershipAction> = {
  memberLost: ({ random, members, atMs, electionTimeoutMs }) => ({
    type: 'loseMember',
    atMs,
    target: random.chance(0.3) ? ANY_LEADER : random.pick(members),
    downMs: Math.round(electionTimeoutMs * random.between(0.1, 6)),
  }),
  membersChange: ({ random, atMs, electionTimeoutMs }) => ({
    type: 'changeMembers',
    atMs,
    everyMs: random.pick([20, 100, 400]),
    forMs: Math.round(electionTimeoutMs * random.between(1, 6)),
  }),
  silentLearner: ({ random, atMs, electionTimeoutMs }) => ({
    type: 'silenceLearner',
    atMs,
    forMs: Math.round(electionTimeoutMs * random.between(1, 5)),
  }),
};

interface MembersOptions {
  /**
   * Whether nodes may lose their disks. That needs whole nodes, because consensus alone cannot replace a
   * member.
   */
  readonly mayLoseDisks: boolean;
  /**
   * Whether the members may change. They may not in runs with long cuts, whose checks count every node as a
   * voter.
   */
  readonly mayChange: boolean;
  readonly only: readonly string[] | undefined;
}

/**
 * Draws either nodes that lose their disks or changes of the members: a group of two voters does not survive a lost
 * disk. They have their own random stream, so the rest of the plan does not depend on them.
 */
export function drawMembers(
  { seed, core }: Pick<Scenario, 'seed' | 'core'>,
  basis: DrawBasis,
  { mayLoseDisks, mayChange, only }: MembersOptions,
): DrawnFaults<MembershipAction> & Pick<Scenario, 'newcomer'> {
  const random = new SimRandom(seed, 'members');
  const wanted = only ?? [LOSSES, CHANGES][random.below(SEEDS_PER_KIND)] ?? [];
  const losses = wanted.filter((kind) => mayLoseDisks && LOSSES.includes(kind));
  const faults = losses.length > 0 ? losses : wanted.filter((kind) => mayChange && CHANGES.includes(kind));
  const actions = faults.flatMap((kind) => drawActions(random, KINDS[kind] as Draw<MembershipAction>, basis));
  const joinsLater = faults.includes('membersChange') && random.chance(0.5);
  return {
    faults,
    actions,
    newcomer: joinsLater ? (basis.members.find((id) => !core.includes(id)) ?? null) : null,
  };
}

export const MEMBERS: Family<MembershipAction> = {
  ownKinds: Object.keys(KINDS),
  inject: {
    loseMember({ target, downMs }, { cluster }) {
      const id = cluster.resolve(target);
      const directory = cluster.newestPlacement?.memberOf(id)?.directory;
      if (cluster.lostMember !== null || directory === undefined || cluster.process(id) === null) return;
      cluster.lostMember = id;
      cluster.kill(id, { powerCut: false, downMs });
      cluster.disk(id).wipe();
      cluster.checks.wiped(id);
      replaceMember(cluster, { id, lost: directory }, () => (cluster.lostMember = null));
    },

    /** An impatient operator asks every member that believes it leads for random changes, and each new leader at once. */
    changeMembers({ atMs, everyMs, forMs }, injector) {
      const { cluster } = injector;
      const { world, plan } = cluster;
      const random = world.random(`operator ${atMs}`);
      /** When the leader of each term was last asked. */
      const askedAtMs = new Map<number, number>();
      repeat(injector, { everyMs: POLL_MS, forMs }, () => {
        for (const id of plan.members) {
          const member = cluster.member(id);
          if (member?.leads !== true || world.nowMs - (askedAtMs.get(member.term) ?? -Infinity) < everyMs)
            continue;
          askedAtMs.set(member.term, world.nowMs);
          injector.ask(id, (leader) => changeAnything(leader, plan, random));
        }
      });
    },

    /** A follower dies and becomes a learner, and an operator tries again and again to promote it (hazard 29). */
    silenceLearner({ forMs }, injector) {
      const { cluster } = injector;
      const id = cluster.resolve(ANY_FOLLOWER);
      cluster.kill(id, { powerCut: true, downMs: forMs });
      repeat(injector, { everyMs: PROMOTE_EVERY_MS, forMs }, () => {
        if (cluster.leader === null) return;
        injector.ask(cluster.leader, async (leader) => {
          const { voters, learners } = leader.configuration;
          if (learners.includes(id)) await leader.changeMember('promote', id);
          else if (voters.length > LEAST_VOTERS) await leader.changeVoters([{ type: 'addLearner', id }]);
        });
      });
    },
  },
};

async function changeAnything(
  leader: Member,
  { newcomer, core }: Scenario,
  random: SimRandom,
): Promise<void> {
  const { configuration } = leader;
  const { members, removed, voters } = configuration;
  const ids = random.shuffle(Object.keys(members));
  const spare = ids.find((id) => !core.includes(id));
  const waits = newcomer !== null && !ids.includes(newcomer) && !removed.includes(newcomer);
  if (waits && random.chance(0.3)) return await leader.changeMember('add', newcomer);
  if (spare !== undefined && voters.length > LEAST_VOTERS && random.chance(REMOVAL_PART))
    return await leader.changeMember('remove', spare);
  const changes = ids.slice(0, 1 + random.below(3)).map((id) => otherRole(configuration, id, random));
  const gained = changes.reduce((sum, { type }) => sum + (type === 'addVoter' ? 1 : -1), 0);
  if (voters.length + gained >= LEAST_VOTERS) await leader.changeVoters(changes);
}

/** Promotes a learner, or demotes a voter. The leader promotes some of these again by itself. */
function otherRole({ voters, members }: Configuration, id: string, random: SimRandom): ConfigurationChange {
  const record = members[id];
  if (record === undefined || !voters.includes(id)) return { type: 'addVoter', id };
  return { type: 'addLearner', id, record: { ...record, promote: random.chance(0.3) } };
}

function repeat(injector: Injector, times: { everyMs: number; forMs: number }, run: () => void): void {
  const { world } = injector.cluster;
  const untilMs = world.nowMs + times.forMs;
  const next = (): void => {
    if (injector.isHealed || world.nowMs >= untilMs) return;
    run();
    world.schedule(times.everyMs, 'operator', next);
  };
  next();
}

/**
 * Does what an operator does: runs `member replace` until a node that lost its disk votes again.
 * @param lost the data directory that the node had
 * @param onDone called then. Only from then on may another node lose its disk
 */
export function replaceMember(
  cluster: VirtualCluster,
  { id, lost }: { readonly id: string; readonly lost: string },
  onDone: () => void,
): void {
  const { world, plan } = cluster;
  // The node must vote for this long before it counts as replaced, because the leader's configuration may not
  // be committed yet. A leader that is cut off gives up sooner than this.
  const calmMs = 3 * plan.settings.electionTimeoutMs;
  let votesSinceMs: number | null = null;
  const poll = (): void => {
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
      // The request is refused until the node waits to be let in, and while another change is under way.
      cluster.process(leader)?.deliver(() => {
        if (view) unawaited(view.replaceMember(id, ASK_MS).catch(() => {}));
      });
    }
    world.schedule(RETRY_MS, 'operator', poll);
  };
  poll();
}
