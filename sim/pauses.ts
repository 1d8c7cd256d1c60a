import { KEYS, type BrokerMaker } from './draw-actions.ts';
import { SimRandom } from './random.ts';

/** The part of seeds in which an operator pauses some moves. */
const PAUSES_PART = 0.1;

/** Draws from its own random stream, so the rest of the plan does not depend on it. */
export function drawPauses(seed: number): string[] {
  return new SimRandom(seed, 'pauses').chance(PAUSES_PART) ? Object.keys(PAUSE_MAKERS) : [];
}

/** Nobody resumes: the cluster becomes level only if each pause ends by its time, under whichever Raft leader. */
export const PAUSE_MAKERS: Readonly<Record<string, BrokerMaker>> = {
  movesPaused: ({ random, atMs }, brokers) => {
    const scope = random.pick(['broker', 'resource'] as const);
    const name = scope === 'broker' ? random.pick(brokers) : `stream:${random.pick(KEYS)}`;
    return { type: 'pauseMoves', atMs, scope, name, forMs: random.pick([30, 2_000, 15_000]) };
  },
};
