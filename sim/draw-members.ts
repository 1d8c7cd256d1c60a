import { drawActions, type Maker } from './draw-actions.ts';
import { ANY_LEADER, type SimAction, type SimPlan } from './plan.ts';
import { SimRandom } from './random.ts';

/** One seed in this many loses the disks of nodes, and another changes the members. */
const SEEDS_PER_KIND = 6;
const LOSSES = ['memberLost'];
const CHANGES = ['membersChange', 'silentLearner'];

const MAKERS: Readonly<Record<string, Maker>> = {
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

/** The kinds of fault that change the members of the group. */
export const MEMBER_FAULTS: readonly string[] = Object.keys(MAKERS);

interface MembersOptions {
  /** Only whole nodes can be replaced. */
  readonly mayLoseDisks: boolean;
  /** The checks of long cuts count every node as a voter. */
  readonly mayChange: boolean;
  readonly only: readonly string[] | undefined;
}

/**
 * Draws either nodes that lose their disks or changes of the members: a group of two voters does not survive a lost
 * disk. They have their own random stream, so the rest of the plan does not depend on them.
 */
export function drawMembers(
  { seed, members, core, settings }: Pick<SimPlan, 'seed' | 'members' | 'core' | 'settings'>,
  { mayLoseDisks, mayChange, only }: MembersOptions,
): Pick<SimPlan, 'faults' | 'actions' | 'newcomer'> {
  const random = new SimRandom(seed, 'members');
  const wanted = only ?? [LOSSES, CHANGES][random.below(SEEDS_PER_KIND)] ?? [];
  const losses = wanted.filter((kind) => mayLoseDisks && LOSSES.includes(kind));
  const faults = losses.length > 0 ? losses : wanted.filter((kind) => mayChange && CHANGES.includes(kind));
  const actions: SimAction[] = faults.flatMap((kind) =>
    drawActions(random, MAKERS[kind] as Maker, members, settings),
  );
  const joinsLater = faults.includes('membersChange') && random.chance(0.5);
  return {
    faults,
    actions,
    newcomer: joinsLater ? (members.find((id) => !core.includes(id)) ?? null) : null,
  };
}
