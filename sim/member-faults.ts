import type { Configuration, ConfigurationChange } from '../raft/index.ts';
import type { Member } from './kit.ts';
import { ANY_FOLLOWER, type SimPlan, type TopologyAction } from './plan.ts';
import type { SimRandom } from './random.ts';
import type { TopologyHost } from './topology-faults.ts';

type Of<T extends TopologyAction['type']> = Extract<TopologyAction, { type: T }>;

/** Shorter than most commits, so that a new leader is asked before the first entry of its term commits. */
const LOOK_MS = 2;
const PROMOTE_EVERY_MS = 200;
/** A removed id never comes back, so removals are rare. */
const REMOVAL_PART = 0.02;
const LEAST_VOTERS = 2;

/** An impatient operator asks every member that believes it leads for random changes, and each new leader at once. */
export function changeMembers({ atMs, everyMs, forMs }: Of<'changeMembers'>, host: TopologyHost): void {
  const { cluster } = host;
  const { world, plan } = cluster;
  const random = world.random(`operator ${atMs}`);
  /** By term. */
  const askedAtMs = new Map<number, number>();
  repeat(host, { everyMs: LOOK_MS, forMs }, () => {
    for (const id of plan.members) {
      const member = cluster.member(id);
      if (member?.leads !== true || world.nowMs - (askedAtMs.get(member.term) ?? -Infinity) < everyMs)
        continue;
      askedAtMs.set(member.term, world.nowMs);
      host.ask(id, (leader) => changeAnything(leader, plan, random));
    }
  });
}

/** A follower dies and becomes a learner, and an operator tries again and again to promote it (hazard 29). */
export function silenceLearner({ forMs }: Of<'silenceLearner'>, host: TopologyHost): void {
  const { cluster } = host;
  const id = cluster.resolve(ANY_FOLLOWER);
  cluster.kill(id, { powerCut: true, downMs: forMs });
  repeat(host, { everyMs: PROMOTE_EVERY_MS, forMs }, () => {
    if (cluster.leader === null) return;
    host.ask(cluster.leader, async (leader) => {
      const { voters, learners } = leader.configuration;
      if (learners.includes(id)) await leader.changeMember('promote', id);
      else if (voters.length > LEAST_VOTERS) await leader.changeVoters([{ type: 'addLearner', id }]);
    });
  });
}

async function changeAnything(leader: Member, { newcomer, core }: SimPlan, random: SimRandom): Promise<void> {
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

function repeat(host: TopologyHost, times: { everyMs: number; forMs: number }, run: () => void): void {
  const { world } = host.cluster;
  const untilMs = world.nowMs + times.forMs;
  const next = (): void => {
    if (host.isHealed || world.nowMs >= untilMs) return;
    run();
    world.schedule(times.everyMs, 'operator', next);
  };
  next();
}
