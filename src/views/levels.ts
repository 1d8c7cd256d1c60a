import type { Clock } from '../platform/clock.ts';
import { Balance, leaderRow, type ShareTable } from '../../placement/layout/index.ts';
import { compareStrings, resourceKey, type Levels } from '../../placement/model/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';
import { countShares } from './shares.ts';

/** The most resources in a slice when comparing brokers. */
const SPREADS_PER_SLICE = 500;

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
export const countLevels = perRevisionInSlices(async (state, clock): Promise<Levels> => {
  const table = await countShares(state, clock);
  const shown = [...table.brokers.entries()].filter(
    ([, { id, lifecycle }]) => lifecycle === 'live' || table.hasCopies(id),
  );
  const byId = (counts: ArrayLike<number>): Record<string, number> =>
    Object.fromEntries(shown.map(([b, { id }]) => [id, counts[b] ?? 0]));
  const { unbalancedResources: _figure, ...spreads } = await computeSpreads(table, clock);
  const leaders: Record<string, Record<string, number>> = {};
  await inSlices(
    table.resources.sort(compareStrings),
    clock,
    (key) => (leaders[key] = leaderRow(table, key)),
  );
  const [led, copies] = table.counts(null);
  const bytes = table.bytes && { bytesTotal: byId(table.bytes) };
  return { leaders, leadersTotal: byId(led), copiesTotal: byId(copies), ...bytes, ...spreads };
});

/**
 * Counts only the spreads. With thousands of resources, building the rows of `countLevels` costs more than
 * counting.
 */
export const countSpreads = perRevisionInSlices(async (state, clock): Promise<SpreadFigures> =>
  computeSpreads(await countShares(state, clock), clock),
);

async function computeSpreads(table: ShareTable, clock: Clock): Promise<SpreadFigures> {
  const { brokers, resources, policy } = table.rows;
  const balance = new Balance(brokers, policy, (id) => !table.hasCopies(id));
  await inSlices(
    resources,
    clock,
    (resource) => balance.add(resource, ...table.counts(resourceKey(resource))),
    SPREADS_PER_SLICE,
  );
  return {
    ...balance.spreads(...table.counts(null)),
    ...table.exposure,
    unbalancedResources: balance.outOfLevel,
  };
}
