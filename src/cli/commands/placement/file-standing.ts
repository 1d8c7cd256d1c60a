// This is apart from standing.ts, so that the commands for a running cluster do not load the solver.
import { finish, ShareTable } from '../../../../placement/layout/index.ts';
import type { ClusterFile } from '../../../../placement/model/index.ts';
import { distancesOf, sharesOf, type Standing } from './standing.ts';

export function measureStanding(file: ClusterFile): Standing {
  const table = ShareTable.of(file);
  const distances = distancesOf(finish(table.distances('leaders')));
  const ids = table.brokers.map(({ id }) => id);
  return { unbalanced: distances.size, distances, shares: sharesOf(ids, table.row('leaders', null)) };
}
