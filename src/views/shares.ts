import { ShardTally, ShareTable, type ShareRole, type ZoneFigures } from '../../placement/layout/index.ts';
import { compareStrings } from '../../placement/model/index.ts';
import type { Clock } from '../platform/clock.ts';
import { stepsInSlices } from '../platform/slices.ts';
import type { StateView } from '../state/index.ts';
import { perRevision } from './per-revision.ts';
import { runningCount, type Rows } from './running-count.ts';

const runningTally = runningCount(() => new ShardTally());
const tables = new WeakMap<Rows, ShareTable>();

/** Lets `read` use the counts by resource and broker. It must not keep the table. */
export function withShares<T>(
  state: StateView,
  clock: Clock,
  read: (table: ShareTable) => Promise<T>,
): Promise<T> {
  return runningTally(state, clock, (tally, rows) => {
    if (tables.get(rows)?.tally !== tally) tables.set(rows, new ShareTable(rows, rows.pools, tally));
    return read(tables.get(rows)!);
  });
}

/** Computes what the zones cost. A cluster without zones skips the count. */
export const countZoneFigures = perRevision(async (state, clock): Promise<ZoneFigures> => {
  const hasZones = state.brokers.values().some(({ zone }) => zone !== null);
  return hasZones ? withShares(state, clock, (table) => stepsInSlices(table.zoneFigures(), clock)) : {};
});

type Ranking = readonly { readonly resource: string; readonly distance: number }[];

const rankings = { leaders: new WeakMap<ShareTable, Ranking>(), copies: new WeakMap<ShareTable, Ranking>() };

/** Ranks the resources by how far their brokers are from their shares, with the most unbalanced first. */
export async function rankShares(table: ShareTable, role: ShareRole, clock: Clock): Promise<Ranking> {
  if (!rankings[role].has(table)) {
    const distances = await stepsInSlices(table.distances(role), clock);
    distances.sort((a, b) => b.distance - a.distance || compareStrings(a.resource, b.resource));
    rankings[role].set(table, distances);
  }
  return rankings[role].get(table)!;
}
