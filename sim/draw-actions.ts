import type { SimAction, SimSettings } from './plan.ts';
import type { SimRandom } from './random.ts';

/** Before the first fault the cluster forms and clients start. */
const CALM_MS = 3_000;
export const FAULTS_END_MS = 48_000;
/** The registers. Each is a label of its own resource. */
export const KEYS = ['k1', 'k2', 'k3', 'k4', 'k5'] as const;

/** Draws one action of a kind of fault. */
export type Maker = (context: Context) => SimAction;

/** Draws one action of a kind of broker fault. */
export type BrokerMaker = (context: Context, brokers: readonly string[]) => SimAction;

export interface Context {
  readonly random: SimRandom;
  readonly members: readonly string[];
  readonly atMs: number;
  readonly electionTimeoutMs: number;
}

/** Draws all actions of one kind of fault: first how often, then when and what. */
export function drawActions(
  random: SimRandom,
  make: Maker,
  members: readonly string[],
  settings: SimSettings,
): SimAction[] {
  // Gives 2 to 25 actions in a run.
  const everyMs = Math.exp(random.between(Math.log(1_800), Math.log(20_000)));
  const actions: SimAction[] = [];
  let atMs = CALM_MS;
  for (;;) {
    atMs += -Math.log(1 - random.unit()) * everyMs;
    if (atMs >= FAULTS_END_MS) return actions;
    const { electionTimeoutMs } = settings;
    actions.push(make({ random, members, atMs: Math.round(atMs), electionTimeoutMs }));
  }
}
