import { ANY_FOLLOWER, type HostSelector } from '../scenario.ts';
import { aWhile, type Family, type Kinds } from './family.ts';

/**
 * One stored bit flips while the process is down. It hits at most one member in a plan, and never one that
 * must recover (`Scenario.core`).
 */
export interface BitFlipAction {
  readonly type: 'flipBit';
  readonly atMs: number;
  readonly target: HostSelector;
  readonly downMs: number;
}

const KINDS: Kinds<BitFlipAction> = {
  flipBit: (c) => ({ type: 'flipBit', atMs: c.atMs, target: ANY_FOLLOWER, downMs: aWhile(c) }),
};

export const BIT_FLIPS: Family<BitFlipAction> = {
  pools: { members: KINDS },
  inject: {
    flipBit({ target, downMs }, injector) {
      const { cluster } = injector;
      const id = cluster.resolve(target);
      if (cluster.plan.brokers.includes(id)) {
        injector.loseData(id, downMs, () => cluster.flipBit(id));
        return;
      }
      cluster.kill(id, { powerCut: true, downMs });
      cluster.flipBit(id);
    },
  },
};
