import { FAULTS_END_MS } from './draw-actions.ts';
import type { SimAction, SimSettings, TopologyAction } from './plan.ts';
import { SimRandom } from './random.ts';

/** One seed in this many has such a fault. */
const SEEDS_PER_TOPOLOGY = 8;
const FIRST_AT_MS = 6_000;
/** Longer than the cluster may be without a leader, so that endless elections are found. */
const MIN_LAST_MS = 16_000;
const MAX_LAST_MS = 36_000;
/** Between two such faults all links work. */
const REST_MS = 3_000;
/** A link with the largest delay still counts as healthy. */
const DELAYS_MS = [0, 0, 25, 45];
/** Election timeouts between two breaks. */
const FLAP_ELECTIONS = 3;
const LARGEST_ID_PART = 0.75;

interface Context {
  readonly random: SimRandom;
  readonly members: readonly string[];
  readonly atMs: number;
  readonly forMs: number;
  readonly electionTimeoutMs: number;
}

export interface TopologyPart {
  readonly faults: readonly string[];
  readonly actions: readonly TopologyAction[];
}

/** Often the largest id, because the others wait for it when several ask for votes at once. */
function drawCenter({ random, members }: Context): string {
  return random.chance(LARGEST_ID_PART) ? (members.at(-1) as string) : random.pick(members);
}

function around(c: Context, center: string, sides: readonly (readonly string[])[]): TopologyAction {
  // Of three members, only one would remain besides the center.
  const killsLeader = c.members.length > 3 && c.random.chance(0.7);
  const delayMs = c.random.pick(DELAYS_MS);
  return { type: 'center', atMs: c.atMs, center, sides, killsLeader, delayMs, forMs: c.forMs };
}

const MAKERS: Readonly<Record<string, (context: Context) => TopologyAction>> = {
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
export const TOPOLOGIES: readonly string[] = Object.keys(MAKERS);

/**
 * Draws long cuts between nodes. They have their own random stream, so the rest of the plan does not depend
 * on them.
 */
export function drawTopologies(
  seed: number,
  members: readonly string[],
  { electionTimeoutMs }: SimSettings,
  only?: readonly string[],
): TopologyPart {
  const random = new SimRandom(seed, 'topologies');
  const isDrawn = only === undefined && random.below(SEEDS_PER_TOPOLOGY) === 0;
  const kinds = isDrawn ? [random.pick(TOPOLOGIES)] : (only ?? []).filter((kind) => kind in MAKERS);
  const actions: TopologyAction[] = [];
  if (kinds.length === 0) return { faults: [], actions };
  for (let atMs = FIRST_AT_MS; ;) {
    const forMs = Math.round(random.between(MIN_LAST_MS, MAX_LAST_MS));
    if (atMs + forMs > FAULTS_END_MS) return { faults: kinds, actions };
    const make = MAKERS[random.pick(kinds)] as (context: Context) => TopologyAction;
    actions.push(make({ random, members, atMs, forMs, electionTimeoutMs }));
    if (isDrawn) return { faults: kinds, actions };
    atMs += forMs + REST_MS;
  }
}

/**
 * Whether an action is dropped because a long cut lasts. The checks of elections allow no other fault
 * meanwhile.
 */
export function isDisplaced(action: SimAction, topologies: readonly TopologyAction[]): boolean {
  return topologies.some(({ atMs, forMs }) => action.atMs >= atMs && action.atMs < atMs + forMs);
}
