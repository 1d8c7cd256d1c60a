import type { StateView } from '../src/state/index.ts';
import type { BrokerMaker } from './draw-actions.ts';
import type { OperatorCommand } from './kit.ts';
import { SimRandom } from './random.ts';

/** The part of seeds in which an operator changes brokers. */
const MODES_PART = 0.15;

/** Draws from its own random stream, so the rest of the plan does not depend on it. */
export function drawModes(seed: number): string[] {
  return new SimRandom(seed, 'modes').chance(MODES_PART) ? Object.keys(MODE_MAKERS) : [];
}

/** Maintenance, cordons and overrides. */
export const MODE_MAKERS: Readonly<Record<string, BrokerMaker>> = {
  brokerModes: ({ random, atMs }, brokers) => {
    const broker = random.pick(brokers);
    if (random.chance(0.2)) return { type: 'weigh', atMs, broker, weight: 2 + random.below(3) };
    const mode = random.chance(0.7) ? 'maintenance' : 'cordon';
    return { type: 'mode', atMs, broker, mode, forMs: random.pick([30, 500, 5_000, 15_000]) };
  },
};

/** The changes that end all overrides, and damping that would last beyond a cluster time. */
export function resetsOf({ brokers }: StateView, byMs: number): OperatorCommand[] {
  const changes: OperatorCommand[] = [];
  for (const { id: broker, damping, registered } of brokers.values()) {
    if (damping && (damping.untilMs ?? Infinity) > byMs)
      changes.push({ type: 'setMode', broker, mode: 'damping', forMs: null, reason: '' });
    if (registered) changes.push({ type: 'overrideBroker', broker, change: { unset: ['weight'] } });
  }
  return changes;
}
