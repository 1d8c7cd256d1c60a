import { ANY_LEADER, FAULTS_END_MS } from '../scenario.ts';
import { SimRandom } from '../world/random.ts';
import type { DrawBasis, DrawContext, DrawnFaults, Family, Kinds, TimedAction } from './family.ts';
import type { Injector } from './injector.ts';

/** One seed in this many has such a fault. */
const SEEDS_PER_TOPOLOGY = 8;
const FIRST_AT_MS = 6_000;
/**
 * The shortest cut, in ms. It is longer than the cluster may be without a leader, so that endless elections
 * are found.
 */
const MIN_LAST_MS = 16_000;
const MAX_LAST_MS = 36_000;
/** The pause between two long cuts, in which all links work, in ms. */
const REST_MS = 3_000;
/** The delays of links to draw from, in ms. A link with the largest one still counts as healthy. */
const DELAYS_MS = [0, 0, 25, 45];
/** Election timeouts between two breaks. */
const FLAP_ELECTIONS = 3;
const LARGEST_ID_PART = 0.75;

/** Faults of the links between members that last for many elections. */
export type TopologyAction = { readonly atMs: number; readonly forMs: number } & (
  | {
      /** The center reaches every member. The sides do not reach each other. */
      readonly type: 'center';
      readonly center: string;
      readonly sides: readonly (readonly string[])[];
      /** Kills the leader as the links are cut, so that the logs of the others are equal. */
      readonly killsLeader: boolean;
      /** The delay of every link, in ms. 0 means the delay of the settings. */
      readonly delayMs: number;
    }
  | {
      /** A minority is down, and the sockets of the leader break again and again. */
      readonly type: 'flap';
      /** Whether the leader also refuses connections from the others. Otherwise they keep following it. */
      readonly bothWays: boolean;
      readonly breakMs: number;
      readonly everyMs: number;
    }
);

interface Context extends DrawContext {
  readonly forMs: number;
}

/**
 * Draws the member that reaches all others. It is often the one with the largest id, because that member
 * yields when several ask for votes at once.
 */
function drawCenter({ random, members }: Context): string {
  return random.chance(LARGEST_ID_PART) ? (members.at(-1) as string) : random.pick(members);
}

function around(c: Context, center: string, sides: readonly (readonly string[])[]): TopologyAction {
  // The leader is not killed in a group of three, because only one member would remain besides the center.
  const killsLeader = c.members.length > 3 && c.random.chance(0.7);
  const delayMs = c.random.pick(DELAYS_MS);
  return { type: 'center', atMs: c.atMs, center, sides, killsLeader, delayMs, forMs: c.forMs };
}

const KINDS: Kinds<TopologyAction, Context> = {
  lastingStar: (c) => {
    const center = drawCenter(c);
    const sides = c.members.filter((id) => id !== center).map((id) => [id]);
    return around(c, center, sides);
  },
  lastingBridge: (c) => {
    const center = drawCenter(c);
    const rest = c.random.shuffle(c.members.filter((id) => id !== center));
    const half = Math.ceil(rest.length / 2);
    return around(c, center, [rest.slice(0, half), rest.slice(half)]);
  },
  flappingLeader: (c) => ({
    type: 'flap',
    atMs: c.atMs,
    bothWays: c.random.chance(0.25),
    breakMs: c.random.pick([20, 50, 50]),
    everyMs: FLAP_ELECTIONS * c.electionTimeoutMs,
    forMs: c.forMs,
  }),
};

/** Every kind of long cut between nodes. */
export const TOPOLOGIES: readonly string[] = Object.keys(KINDS);

/**
 * Draws long cuts between nodes. They have their own random stream, so the rest of the plan does not depend
 * on them.
 */
export function drawTopologies(
  seed: number,
  basis: DrawBasis,
  only?: readonly string[],
): DrawnFaults<TopologyAction> {
  const random = new SimRandom(seed, 'topologies');
  const isDrawn = only === undefined && random.below(SEEDS_PER_TOPOLOGY) === 0;
  const kinds = isDrawn ? [random.pick(TOPOLOGIES)] : (only ?? []).filter((kind) => kind in KINDS);
  const actions: TopologyAction[] = [];
  if (kinds.length === 0) return { faults: [], actions };
  for (let atMs = FIRST_AT_MS; ;) {
    const forMs = Math.round(random.between(MIN_LAST_MS, MAX_LAST_MS));
    if (atMs + forMs > FAULTS_END_MS) return { faults: kinds, actions };
    const draw = KINDS[random.pick(kinds)] as (context: Context) => TopologyAction;
    actions.push(draw({ ...basis, random, atMs, forMs }));
    if (isDrawn) return { faults: kinds, actions };
    atMs += forMs + REST_MS;
  }
}

/**
 * Whether an action is dropped because a long cut lasts. The checks of elections allow no other fault
 * meanwhile.
 */
export function isDisplaced(action: TimedAction, topologies: readonly TopologyAction[]): boolean {
  return topologies.some(({ atMs, forMs }) => action.atMs >= atMs && action.atMs < atMs + forMs);
}

export const TOPOLOGY: Family<TopologyAction> = {
  ownKinds: TOPOLOGIES,
  inject: {
    /**
     * Before the links are cut, the center hands its leadership over, because a center that already leads
     * would simply continue.
     */
    center(action, injector) {
      const { cluster } = injector;
      const { center, sides, killsLeader, forMs } = action;
      const settleMs = cluster.plan.settings.electionTimeoutMs;
      const [other = ''] = sides[0] ?? [];
      if (cluster.leader === center) injector.ask(center, (member) => member.transferLeadership(other));
      cluster.world.schedule(settleMs, 'topology', () => {
        if (injector.isHealed) return;
        slowDown(action, injector);
        const pairs = sides.flatMap((side) =>
          sides
            .filter((other) => other !== side)
            .flatMap((other) => side.flatMap((from) => other.map((to): [string, string] => [from, to]))),
        );
        const { leader } = cluster;
        if (killsLeader && leader !== null && leader !== center) {
          cluster.kill(leader, { powerCut: false, downMs: forMs - settleMs });
        }
        injector.cut(pairs, forMs - settleMs);
      });
    },

    /**
     * Takes a minority down and breaks the leader's sockets again and again. No other member may fail,
     * because a quorum needs all that run.
     */
    flap({ bothWays, breakMs, everyMs, forMs }, injector) {
      const { cluster } = injector;
      const { members } = cluster.plan;
      const leader = cluster.resolve(ANY_LEADER);
      const minority = Math.ceil(members.length / 2) - 1;
      for (const id of members.filter((member) => member !== leader).slice(0, minority)) {
        cluster.kill(id, { powerCut: false, downMs: forMs });
      }
      const untilMs = cluster.world.nowMs + forMs;
      const flap = (): void => {
        if (injector.isHealed || cluster.world.nowMs >= untilMs) return;
        const leads = cluster.resolve(ANY_LEADER);
        const refusing = bothWays ? members : members.filter((id) => id !== leads);
        const set = (refused: boolean) => (): void => {
          for (const id of refusing) cluster.setPeersRefused(id, refused);
        };
        injector.during(breakMs, set(true), set(false));
        cluster.world.schedule(everyMs, 'flap', flap);
      };
      cluster.world.schedule(everyMs, 'flap', flap);
    },
  },
};

function slowDown({ delayMs, forMs }: { delayMs: number; forMs: number }, injector: Injector): void {
  if (delayMs === 0) return;
  const { cluster } = injector;
  const { members, settings } = cluster.plan;
  const { delayMinMs, delayMaxMs } = settings;
  const set = (delays: { delayMinMs: number; delayMaxMs: number }) => (): void => {
    for (const from of members) {
      for (const to of members) if (from !== to) Object.assign(cluster.network.link(from, to), delays);
    }
  };
  injector.during(
    forMs - settings.electionTimeoutMs,
    set({ delayMinMs: delayMs, delayMaxMs: delayMs + 1 }),
    set({ delayMinMs, delayMaxMs }),
  );
}
