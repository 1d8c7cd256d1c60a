/**
 * Levels skewed loads, and lets a broker join a cluster with skewed sizes. All clusters have three zones and three copies a shard.
 *   npm run bench -- load [--seeds 5] [--shards 100000]
 */
import { parseArgs } from 'node:util';
import { simulate, type ClusterFile } from '../../placement/index.ts';
import { broker, snapshot } from '../../tests/placement/support/rows.ts';
import { levelCluster, skewed, SKEWS } from '../../tests/placement/support/skewed.ts';
import { layout, measureLoadRatios, type ComputedLayout } from '../../placement/layout/index.ts';
import { LayoutInput } from '../../placement/layout/input/input.ts';
import { aboveFairShare, toleranceToRatio } from '../../placement/layout/load/ratios.ts';
import { balanceLoad } from '../../placement/layout/load/stage.ts';
import { computeTargets } from '../../placement/layout/rules/targets.ts';

const ON = { loadTolerance: 5 };
const { values } = parseArgs({
  options: { seeds: { type: 'string', default: '5' }, shards: { type: 'string', default: '100000' } },
});
const shardCount = Number(values.shards);

console.log(
  '| brokers, streams × shards, skew | before | after | above fair share | hand-overs | copies | leader spread |',
);
for (const row of SKEWS) {
  const level = levelCluster(row, ON);
  const runs = Array.from({ length: Number(values.seeds) }, (_, i) => {
    const file = skewed(level, 'load', { skew: row.skew, seed: i + 1 });
    const { cluster, moves, levels } = simulate(file, { events: [], maxPasses: 1_000 }).phases[0]!;
    const copies = moves.filter(({ copied }) => copied).length;
    const spread = Math.max(levels.maxLeaderSpreadPerResource, levels.leaderSpreadTotal);
    return [ratioOf(file), ratioOf(cluster), aboveShareOf(cluster), moves.length, copies, spread];
  });
  const cells = [2, 2, 0, 0, 0, 0].map((digits, at) =>
    rangeText(
      runs.map((run) => run[at]!),
      digits,
    ),
  );
  console.log(`| ${row.brokers}, ${row.streams} × ${row.shards}, ${row.skew} | ${cells.join(' | ')} |`);
}

console.log('\n| 100 brokers, shards a stream, skew | before | after | hand-overs | CPU of the stage |');
for (const shards of [12, 100]) {
  const level = levelCluster({ brokers: 100, streams: Math.round(shardCount / shards), shards }, ON);
  for (const skew of [0.5, 0.8, 1]) {
    const input = new LayoutInput(snapshot(skewed(level, 'load', { skew, seed: 1 })));
    const targets = computeTargets(input);
    const proofs = { fewestMoves: null, fewestCopies: 0, leadersFit: false };
    const { made, ms } = timed(() => balanceLoad(input, targets, { places: input, proofs }).load!);
    const ratios = `${made.ratios.before.toFixed(2)} | ${made.ratios.after.toFixed(2)}`;
    console.log(`| ${shards}, ${skew} | ${ratios} | ${made.handedOver.size} | ${ms} ms |`);
  }
}

console.log('\n| a join: brokers, streams × shards | without sizes | with sizes |');
for (const size of [
  SKEWS[1],
  SKEWS[5],
  { brokers: 100, streams: Math.round(shardCount / 100), shards: 100 },
]) {
  const level = levelCluster(size);
  const blind = { ...level, brokers: [...level.brokers, broker('new', { zone: 'z0' })] };
  const sized = skewed(blind, 'sizeBytes', { skew: 1, seed: 1 });
  const cells = [blind, sized].map((file) => {
    const { made, ms } = timed(() => layout(snapshot(file)));
    return `${made.copies} copies, ${(bytesOf(made, sized) / 1e9).toFixed(1)} GB, ${ms} ms`;
  });
  console.log(`| ${size.brokers}, ${size.streams} × ${size.shards} | ${cells.join(' | ')} |`);
}

function ratioOf(file: ClusterFile): number {
  return measureLoadRatios(file)?.busiest.ratio ?? NaN;
}

/** How many brokers are above their fair share by more than the tolerance. */
function aboveShareOf(file: ClusterFile): number {
  return aboveFairShare(measureLoadRatios(file)?.brokers ?? [], toleranceToRatio(ON.loadTolerance)).length;
}

/** The median, and the range if there is one. */
function rangeText(numbers: readonly number[], digits: number): string {
  const sorted = numbers.toSorted((a, b) => a - b).map((each) => each.toFixed(digits));
  const median = sorted[sorted.length >> 1] ?? '';
  return sorted[0] === sorted.at(-1) ? median : `${median} (${sorted[0]} to ${sorted.at(-1)})`;
}

/** The faster of two runs. */
function timed<T>(run: () => T): { made: T; ms: number } {
  const runs = [0, 1].map(() => {
    const before = process.cpuUsage();
    return { made: run(), ms: Math.round(process.cpuUsage(before).user / 1_000) };
  });
  return runs.sort((a, b) => a.ms - b.ms)[0]!;
}

function bytesOf({ aims }: ComputedLayout, { assignments }: ClusterFile): number {
  const rows = new Map(assignments.map((row) => [row.shard, row]));
  return aims.reduce((sum, { shard, replicas }) => {
    const { replicas: before, sizeBytes = 0 } = rows.get(shard)!;
    return sum + sizeBytes * replicas.filter((id) => !before.includes(id)).length;
  }, 0);
}
