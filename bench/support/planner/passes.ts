/** Runs the passes of one layout in this process. Prints every row as a line of JSON for `planner.ts`. */
import type * as Placement from '../../../placement/index.ts';
import type { PassResult, PlacementSnapshot } from '../../../placement/model/index.ts';
import type * as Simulated from '../../../placement/what-if/index.ts';
import { built } from '../built.ts';
import { comparePlacers } from './compare.ts';
import { NO_REPORTS, NOW_MS, placedBy, type Layout } from './layouts.ts';
import { emptyCluster, scenesOf } from './scenes.ts';
import type { PassRow, PlacerRow } from './table.ts';
import { timed } from './timing.ts';

export async function measurePasses(layout: Layout, match: RegExp): Promise<void> {
  const { Planner } = await built<typeof Placement>('placement/index.js');
  const { WhatIfCluster } = await built<typeof Simulated>('placement/what-if/index.js');
  const base = emptyCluster(layout);
  const least = new Map<string, number | null>();
  const measure = (name: string, run: () => PassResult): PassResult => {
    const { value, ...used } = timed(run);
    const { steps, minimumLeaderMoves } = value;
    least.set(name, minimumLeaderMoves);
    print({ kind: 'pass', name, ...used, steps: steps.length, leastMoves: minimumLeaderMoves });
    return value;
  };
  /** Loads the rows, as the planner's thread has them before an event. The first pass makes a layout. */
  const passesOver = ({ layout: _none, ...rows }: PlacementSnapshot): (() => PassResult) => {
    const cluster = new WhatIfCluster(rows);
    const planner = new Planner(cluster);
    return () => {
      const result = planner.pass(NOW_MS, NO_REPORTS);
      if (result.decided !== null && result.steps.length === 0) cluster.adopt(result.decided);
      return result;
    };
  };
  const rows = placedBy(measure('first placement', passesOver(base)));
  for (const { name, snapshot } of scenesOf(layout, base, rows)) {
    if (!match.test(name)) continue;
    const pass = passesOver(snapshot);
    if (measure(name, pass).steps.length > 0) continue;
    // The first pass after a layout reads its aims.
    pass();
    measure('a pass with nothing to start', pass);
  }
  const moves = {
    join: least.get('one broker joins') ?? null,
    skew: least.get('5 % skewed') ?? null,
  };
  for (const row of comparePlacers(layout, rows, moves)) print({ kind: 'placer', ...row });
}

function print(row: PassRow | PlacerRow): void {
  console.log(JSON.stringify(row));
}
