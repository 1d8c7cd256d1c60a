import { levelsOf, measureBalance } from '../../placement/layout/index.ts';
import type { Levels } from '../../placement/model/index.ts';
import { stepsInSlices } from '../platform/slices.ts';
import { perRevision } from './per-revision.ts';
import { withShares } from './shares.ts';

export interface SpreadFigures extends Omit<Levels, 'leaders' | 'leadersTotal' | 'copiesTotal'> {
  /**
   * How many resources are unbalanced: some broker leads more or fewer of their shards than its share by
   * weight and cap.
   */
  readonly unbalancedResources: number;
}

/**
 * Counts leaders and copies by resource and broker. A broker has totals if it is live or has a copy.
 * `leaders` has no zeros.
 */
export const countLevels = perRevision((state, clock): Promise<Levels> =>
  withShares(state, clock, (table) => {
    const shown = table.brokers.filter(
      ({ id, lifecycle }) => lifecycle === 'live' || table.tally.totals.has(id),
    );
    return stepsInSlices(levelsOf(table, shown), clock);
  }),
);

/**
 * Counts only the spreads. With thousands of resources, building the rows of `countLevels` costs more than
 * counting.
 */
export const countSpreads = perRevision((state, clock): Promise<SpreadFigures> =>
  withShares(state, clock, async (table) => {
    const { outOfLevel, ...spreads } = await stepsInSlices(measureBalance(table), clock);
    return { ...spreads, ...(await stepsInSlices(table.exposure(), clock)), unbalancedResources: outOfLevel };
  }),
);
