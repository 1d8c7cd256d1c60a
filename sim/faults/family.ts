import { ANY_FOLLOWER, ANY_LEADER, FAULTS_END_MS, type HostSelector } from '../scenario.ts';
import type { SimRandom } from '../world/random.ts';
import type { Injector } from './injector.ts';

/** No fault comes during this first time, in ms, while the cluster forms and clients start. */
const CALM_MS = 3_000;
/** The faults that a family lists as `lasting` begin this early, and last this long. */
export const EARLY_MS = 5_000;
export const LASTS_MS = 45_000;

/** One fault at one time. A field `forMs` says how long the fault lasts. */
export interface TimedAction {
  readonly type: string;
  readonly atMs: number;
}

export interface DrawContext {
  readonly random: SimRandom;
  readonly members: readonly string[];
  readonly brokers: readonly string[];
  readonly atMs: number;
  readonly electionTimeoutMs: number;
}

export type Draw<A, C = DrawContext> = (context: C) => A;

/** Kinds of fault by the name that `--only` takes. Each draws one action. */
export type Kinds<A, C = DrawContext> = Readonly<Record<string, Draw<A, C>>>;

/**
 * A seed takes several kinds from the pools `members` and `brokers`, and at most one from each of the others. It chooses
 * by position, so a new kind changes the plans of the seeds that use its pool.
 */
export type FaultPool = 'members' | 'brokers' | 'rare' | 'modes' | 'departures' | 'pauses';

/** Related faults: how their actions are drawn, and how they are carried out. */
export interface Family<A extends TimedAction> {
  readonly pools?: Readonly<Partial<Record<FaultPool, Kinds<TimedAction>>>>;
  /** The kinds that the family draws by rules of its own. */
  readonly ownKinds?: readonly string[];
  /** The kinds in pools that come once and early, and last longer than a shard may be without service. */
  readonly lasting?: readonly string[];
  readonly inject: {
    readonly [T in A['type']]: (action: Extract<A, { type: T }>, injector: Injector) => void;
  };
}

/** What all draws of a plan have in common. */
export type DrawBasis = Pick<DrawContext, 'members' | 'brokers' | 'electionTimeoutMs'>;

/** The kinds of fault that were drawn, and their actions. */
export interface DrawnFaults<A> {
  readonly faults: readonly string[];
  readonly actions: readonly A[];
}

/** Draws all actions of one kind of fault: first how often, then when and what. */
export function drawActions<A>(random: SimRandom, draw: Draw<A>, basis: DrawBasis): A[] {
  // This mean interval gives 2 to 25 actions in a run.
  const everyMs = Math.exp(random.between(Math.log(1_800), Math.log(20_000)));
  const actions: A[] = [];
  let atMs = CALM_MS;
  for (;;) {
    atMs += -Math.log(1 - random.unit()) * everyMs;
    if (atMs >= FAULTS_END_MS) return actions;
    actions.push(draw({ ...basis, random, atMs: Math.round(atMs) }));
  }
}

/** A random member; in half of the cases the leader, where faults do the most harm. */
export function anyMember({ random, members }: DrawContext): HostSelector {
  const draw = random.unit();
  if (draw < 0.5) return ANY_LEADER;
  return draw < 0.7 ? ANY_FOLLOWER : random.pick(members);
}

/** Draws the length of a fault, in ms: from a moment to several election timeouts. */
export function aWhile({ random, electionTimeoutMs }: DrawContext): number {
  return Math.round(electionTimeoutMs * Math.exp(random.between(Math.log(0.2), Math.log(12))));
}
