import { ShareTable, type ShareRole, type ZoneFigures } from '../../placement/layout/index.ts';
import { compareStrings } from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { inSlices, mapInSlices } from '../platform/slices.ts';
import type { StateView } from '../state/index.ts';
import { perRevisionInSlices } from './per-revision.ts';

interface RankedShares {
  readonly table: ShareTable;
  /** The resources, with the most unbalanced first. */
  readonly ranking: readonly { readonly resource: string; readonly distance: number }[];
}

/** Counts leaderships and copies by resource and broker. */
export const countShares = perRevisionInSlices(async (state, clock): Promise<ShareTable> => {
  const table = new ShareTable({
    brokers: [...state.brokers.values()],
    resources: [...state.resources.values()],
    policy: state.policy,
    clusterVersion: state.clusterVersion,
  });
  // Rows are immutable, so this list shows the state as it is now.
  await inSlices(state.assignments.list(), clock, (row) => table.add(row));
  return table;
});

/** Computes what the zones cost. A cluster without zones skips the count. */
export async function countZoneFigures(state: StateView, clock: Clock): Promise<ZoneFigures> {
  const hasZones = [...state.brokers.values()].some(({ zone }) => zone !== null);
  return hasZones ? (await countShares(state, clock)).zoneFigures : {};
}

function ranked(role: ShareRole): (state: StateView, clock: Clock) => Promise<RankedShares> {
  return perRevisionInSlices(async (state, clock) => {
    const table = await countShares(state, clock);
    const ranking = await mapInSlices(table.resources, clock, (resource) => ({
      resource,
      distance: table.distance(role, resource),
    }));
    ranking.sort((a, b) => b.distance - a.distance || compareStrings(a.resource, b.resource));
    return { table, ranking };
  });
}

/** Ranks the resources by how far their brokers are from their shares, for leaders and for copies. */
export const rankShares = { leaders: ranked('leaders'), copies: ranked('copies') };
