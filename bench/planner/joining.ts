/**
 * A broker joins a level cluster. Runs every pass until nothing is left to do, with 1,000 slots, and carries each out at once.
 *   npm run bench -- joining [--layouts 0,1]
 */
import { parseArgs } from 'node:util';
import type * as Placement from '../../placement/index.ts';
import type * as Simulated from '../../placement/what-if/index.ts';
import { built } from '../support/built.ts';
import { brokersOf, LAYOUTS, NO_REPORTS, placedBy, type Layout } from '../support/planner/layouts.ts';
import { emptyCluster } from '../support/planner/scenes.ts';
import { numbers } from '../support/load.ts';

const SLOTS = 1_000;

const { values } = parseArgs({ options: { layouts: { type: 'string', default: '0,1' } } });
const { plan, Planner } = await built<typeof Placement>('placement/index.js');
const { WhatIfCluster } = await built<typeof Simulated>('placement/what-if/index.js');

console.log(
  '| shards on brokers | passes | total CPU | CPU of the longest pass | leaderships moved (fewest) | follower copies moved | copies per broker | CPU of the last pass |',
);
console.log('| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |');
for (const n of numbers(values.layouts)) {
  const layout = LAYOUTS[n];
  if (layout === undefined) throw new Error(`no layout ${n}`);
  console.log(`| ${layout.name}, and one more | ${joinOne(layout).join(' | ')} |`);
}

function joinOne(layout: Layout): string[] {
  const empty = emptyCluster(layout);
  const policy = { ...empty.policy, maxConcurrentMoves: SLOTS, maxConcurrentHandovers: SLOTS };
  const { nowMs, layout: _none, ...rest } = { ...empty, policy };
  const assignments = placedBy(plan({ ...empty, policy }, NO_REPORTS));
  const cluster = new WhatIfCluster({
    ...rest,
    timeMs: nowMs,
    brokers: brokersOf(layout.brokers + 1),
    assignments,
  });
  const planner = new Planner(cluster);
  const passesMs: number[] = [];
  const moved = { leader: 0, follower: 0 };
  let fewest: number | null = null;
  for (;;) {
    cluster.beginPass();
    const before = process.cpuUsage();
    const made = planner.pass(nowMs, cluster.reports());
    if (made.decided !== null) cluster.adopt(made.decided);
    const { user, system } = process.cpuUsage(before);
    passesMs.push((user + system) / 1_000);
    fewest ??= made.minimumLeaderMoves;
    for (const step of made.steps) {
      if (cluster.carryOut(step) !== null) moved[step.role]++;
    }
    if (made.steps.length > 0 || cluster.awaitsCopies) continue;
    const again = plan({ ...cluster.snapshot(), layout: null }, NO_REPORTS);
    if (again.moves.length > 0) throw new Error(`a new layout wants ${again.moves.length} more moves`);
    const copies = Object.values(again.levels.copiesTotal);
    return [
      `${passesMs.length}`,
      seconds(passesMs.reduce((sum, ms) => sum + ms, 0)),
      seconds(Math.max(...passesMs)),
      `${moved.leader} (${fewest ?? '–'})`,
      `${moved.follower}`,
      `${Math.min(...copies)}–${Math.max(...copies)}`,
      `${(passesMs.at(-1) ?? 0).toFixed(2)} ms`,
    ];
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}
