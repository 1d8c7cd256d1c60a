import { shares } from '../../../placement/layout/index.ts';
import { splitShard, type Assignment, type ClusterFile } from '../../../placement/model/index.ts';
import type { WhatIfStep, Phase } from '../../../placement/what-if/index.ts';
import { LayoutInput } from '../../../placement/layout/input/input.ts';
import { outside } from '../../../placement/layout/input/shares.ts';
import { computeTargets } from '../../../placement/layout/rules/targets.ts';
import { snapshot } from './rows.ts';
import { copiesOf, hasCaps, objectiveAt } from './trials.ts';

function fail(text: string): never {
  throw new Error(text);
}

function text(step: WhatIfStep): string {
  return `pass ${step.pass}: ${step.step} ${step.shard} ${step.from}>${step.to} (${step.reason})`;
}

/** Checks what must hold on the way in every cluster, from the steps and rows alone. */
export function judgeCalm(file: ClusterFile, phase: Phase): void {
  if (!phase.settled) fail(`not converged after ${phase.passes} passes`);
  judgeCaps(file, phase);
  judgeObjectives(phase);
  // Under caps a shard may move again in a second layout, or by a detour: one copy more than the layout has.
  const isDirect =
    phase.layouts.length <= 1 && copiesOf(file, phase).made <= (phase.layouts[0]?.copies ?? Infinity);
  if (isDirect || !hasCaps(phase.cluster)) judgeMoves(file, phase);
  judgeSteps(phase);
  for (const row of phase.cluster.assignments) {
    if (row.move !== null) fail(`${row.shard} is still moving`);
    if (new Set(row.replicas).size !== row.replicas.length) fail(`${row.shard} has two copies on one broker`);
  }
}

/**
 * Replays the copies that steps add and remove. No broker exceeds its cap, except by the copies it already
 * had.
 */
function judgeCaps(file: ClusterFile, phase: Phase): void {
  const sets = new Map(file.assignments.map((row) => [row.shard, new Set(row.replicas)]));
  const caps = new Map(phase.cluster.brokers.map((row) => [row.id, row.maxShards ?? Infinity]));
  const held = new Map<string, number>();
  for (const set of sets.values()) for (const id of set) held.set(id, (held.get(id) ?? 0) + 1);
  const most = new Map([...caps].map(([id, cap]) => [id, Math.max(cap, held.get(id) ?? 0)]));
  for (const step of phase.steps) {
    // A placement step does not list its followers. The rows at the end show what it added.
    const set = sets.get(step.shard);
    if (set === undefined) continue;
    if (step.to !== null && !set.has(step.to)) {
      set.add(step.to);
      held.set(step.to, (held.get(step.to) ?? 0) + 1);
      if ((held.get(step.to) ?? 0) > (most.get(step.to) ?? 0)) fail(`${text(step)} exceeds maxShards`);
    }
    if (step.drops !== null && set.delete(step.drops)) held.set(step.drops, (held.get(step.drops) ?? 0) - 1);
  }
  for (const [id, limit] of most) {
    const now = phase.cluster.assignments.filter((row) => row.replicas.includes(id)).length;
    if (now > limit) fail(`${id} has ${now} copies, and its limit is ${limit}`);
  }
}

/** Once every shard has arrived, the rows have the objective that the last layout promised. `zonesLost` needs its start. */
function judgeObjectives({ layouts, cluster }: Phase): void {
  if (layouts.length === 0 || cluster.assignments.some(({ aim }) => aim !== undefined)) return;
  const [promised, reached] = [layouts.at(-1)!.objective.after, objectiveAt(cluster, cluster)].map((parts) =>
    parts.toSpliced(5, 1).join(),
  );
  if (promised !== reached) fail(`the layout promised ${promised}, but the rows have ${reached}`);
}

/** Balancing moves fewer followers than there are copies. */
function judgeSteps(phase: Phase): void {
  const moved = phase.moves.filter(({ role, reason }) => role === 'follower' && reason !== 'operator').length;
  const copies = phase.cluster.assignments.reduce((sum, row) => sum + row.replicas.length, 0);
  if (moved > copies) fail(`${moved} followers moved, but there are only ${copies} copies`);
}

/** No leadership moves twice, and no move is undone. A move in flight at the start belongs to an earlier layout. */
function judgeMoves(file: ClusterFile, phase: Phase): void {
  const inFlight = new Set(file.assignments.filter(({ move }) => move !== null).map(({ shard }) => shard));
  const led = new Set<string>();
  const went = new Set<string>();
  // The layout that replaces a lost broker's copies may hand a leadership on, or back, to save one.
  const savesCopies = phase.layouts.slice(1).some((made) => made.minimumLeaderMovesForCopies !== undefined);
  for (const step of phase.steps) {
    if (step.step !== 'cutOver' && step.step !== 'seat') continue;
    const { shard, role, from, to } = step;
    if (inFlight.delete(shard) || (role === 'leader' && savesCopies)) continue;
    if (role === 'leader' && led.has(shard)) fail(`${text(step)}: its leadership moved before`);
    // A resting broker hands over at once. A later layout may find a better stand-in among new copies.
    const rests = file.brokers.some(
      ({ id, maintenance, damping }) => id === from && (maintenance ?? damping),
    );
    if (role === 'leader' && !(rests && phase.layouts.length > 1)) led.add(shard);
    if (went.has(`${shard} ${role} ${to}>${from}`)) fail(`${text(step)} undoes an earlier move`);
    went.add(`${shard} ${role} ${from}>${to}`);
  }
}

/**
 * Checks that every resource and the totals are within floor and ceiling by weight, over shards whose leader
 * serves.
 */
export function judgeEnd(phase: Phase): void {
  const { brokers, assignments } = phase.cluster;
  const live = brokers.filter((row) => row.lifecycle === 'live' && !row.drain);
  const weights = live.reduce((sum, row) => sum + row.weight, 0);
  const serving = new Set(
    brokers.filter((row) => ['live', 'draining'].includes(row.lifecycle)).map((row) => row.id),
  );
  const counted = assignments.filter((row) => serving.has(row.leader) && row.inSync.includes(row.leader));
  const within = (name: string, rows: readonly { leader: string }[]): void => {
    for (const row of live) {
      const n = rows.filter((a) => a.leader === row.id).length;
      const share = (rows.length * row.weight) / weights;
      if (n < Math.floor(share) || n > Math.ceil(share))
        fail(`${name}: ${row.id} leads ${n}, but its share is ${share}`);
    }
  };
  within('total', counted);
  for (const r of new Set(counted.map((row) => splitShard(row.shard).resource))) {
    within(
      r,
      counted.filter((row) => splitShard(row.shard).resource === r),
    );
  }
}

/**
 * Checks that no leader could still hand a shard to an in-sync copy and so bring its resource closer to floor
 * and ceiling.
 */
export function judgeHandOvers(phase: Phase): void {
  const { brokers, assignments } = phase.cluster;
  const live = Uint8Array.from(brokers, (row) => (row.lifecycle === 'live' ? 1 : 0));
  const weight = Int32Array.from(brokers, (row) => row.weight);
  const cap = Int32Array.from(brokers, (row) => row.maxShards ?? 2 ** 31 - 1);
  const at = new Map(brokers.map((row, i) => [row.id, i]));
  const serves = ({ leader, inSync }: Assignment): boolean => {
    const lifecycle = brokers[at.get(leader) ?? -1]?.lifecycle;
    return (lifecycle === 'live' || lifecycle === 'draining') && inSync.includes(leader);
  };
  const counted = assignments.filter(serves);
  for (const resource of new Set(counted.map(({ shard }) => splitShard(shard).resource))) {
    const rows = counted.filter(({ shard }) => splitShard(shard).resource === resource);
    const { floor, ceiling } = shares(rows.length, { live, weight, cap });
    const led = new Int32Array(brokers.length);
    for (const { leader } of rows) led[at.get(leader) ?? 0] = (led[at.get(leader) ?? 0] ?? 0) + 1;
    const off = (b: number, by: number): number =>
      Math.max(0, (led[b] ?? 0) + by - (ceiling[b] ?? 0), (floor[b] ?? 0) - (led[b] ?? 0) - by);
    for (const { shard, leader, inSync } of rows) {
      const from = at.get(leader) ?? 0;
      if (live[from] !== 1) continue;
      for (const id of inSync) {
        const to = at.get(id) ?? 0;
        if (to === from || live[to] !== 1) continue;
        if (off(from, -1) + off(to, 1) < off(from, 0) + off(to, 0))
          fail(`${shard} could still go from ${leader} to ${id} and balance ${resource}`);
      }
    }
  }
}

/**
 * If the plan claims a minimum number of leadership moves, checks that exactly this number was made and the
 * end is balanced.
 */
export function judgeMinimum(phase: Phase): void {
  if (phase.minimumLeaderMoves === null) return;
  const made = phase.moves.filter(({ role }) => role === 'leader').length;
  if (made !== phase.minimumLeaderMoves)
    fail(`${made} leadership moves were made, but the claimed minimum is ${phase.minimumLeaderMoves}`);
  judgeEnd(phase);
}

/** By shard: its leader after the promotions and placements of the first pass and all moves in flight. */
export function leadersAfterFirstPass(file: ClusterFile, phase: Phase): Map<string, string> {
  const serving = new Set(
    file.brokers.filter((row) => ['live', 'draining'].includes(row.lifecycle)).map((row) => row.id),
  );
  const leaders = new Map<string, string>();
  for (const row of file.assignments) {
    if (serving.has(row.leader) && row.inSync.includes(row.leader))
      leaders.set(row.shard, row.move?.role === 'leader' ? row.move.to : row.leader);
  }
  for (const step of phase.steps) {
    if (step.pass === 1 && ['place', 'promote'].includes(step.step) && step.to !== null)
      leaders.set(step.shard, step.to);
  }
  return leaders;
}

/** By move that balances leaders, in the order of their starts: how it changes `leadersPerResource`. */
export function changesOfPart2(file: ClusterFile, phase: Phase): number[] {
  const cluster = new LayoutInput(snapshot(phase.cluster));
  const { brokers, shards } = cluster;
  const { leaders: wanted } = computeTargets(cluster);
  const leaders = leadersAfterFirstPass(file, phase);
  const part2 = (): number => {
    const counts = wanted.shares.map(() => brokers.counts());
    for (const [shard, id] of leaders)
      counts[shards.resourceOf[shards.findShardIndex(shard)]!]![brokers.indexOf(id)]!++;
    const all = counts.flatMap((led, r) =>
      brokers.liveList.map((b) => outside(wanted.shares[r]!, b, led[b]!)),
    );
    return all.reduce((sum, n) => sum + n, 0);
  };
  return phase.steps.flatMap(({ step, shard, to, reason }) => {
    if (step !== 'stage') return [];
    const before = part2();
    leaders.set(shard, to!);
    return reason === 'balance' ? part2() - before : [];
  });
}
