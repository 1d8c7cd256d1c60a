import { compareStrings, type Broker, type Levels, type PlacementSnapshot } from '../../model/index.ts';
import { finish, mapInSteps, type Steps } from '../steps.ts';
import { measureBalance } from './balance.ts';
import { leaderRow } from './leader-rows.ts';
import { ShareTable } from './share-table.ts';

/** Counts the leaders and copies of the current rows, and measures their balance. `leaders` has no zeros. */
export function measureLevels(snapshot: PlacementSnapshot): Levels {
  const table = ShareTable.of(snapshot);
  return finish(levelsOf(table, table.brokers));
}

/** Returns the levels of a table, with totals for the brokers in `shown`. */
export function* levelsOf(table: ShareTable, shown: readonly Broker[]): Steps<Levels> {
  const { totals, bytes, sized } = table.tally;
  const byId = (countOf: (id: string) => number | undefined): Record<string, number> =>
    Object.fromEntries(shown.map(({ id }) => [id, countOf(id) ?? 0]));
  const leaders: Record<string, Levels['leaders'][string]> = {};
  yield* mapInSteps(table.resources.sort(compareStrings), (key) => (leaders[key] = leaderRow(table, key)));
  const { outOfLevel: _, ...spreads } = yield* measureBalance(table);
  return {
    leaders,
    leadersTotal: byId((id) => totals.get(id)?.leaders),
    copiesTotal: byId((id) => totals.get(id)?.copies),
    ...(sized > 0 && { bytesTotal: byId((id) => bytes.get(id)) }),
    ...spreads,
    ...(yield* table.exposure()),
  };
}
