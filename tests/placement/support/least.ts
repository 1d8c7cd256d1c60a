import type { Phase } from '../../../placement/index.ts';
import { LayoutInput, LED } from '../../../placement/layout/input/input.ts';
import { measureObjective } from '../../../placement/layout/rules/objective.ts';
import { outside, type Shares } from '../../../placement/layout/input/shares.ts';
import { computeTargets, type Targets } from '../../../placement/layout/rules/targets.ts';
import { Flow } from '../oracle.ts';
import { snapshot } from './rows.ts';

/** `copiesPerResource` and `zonesLost` in units of `copyTotals`. */
const [RESOURCE, NARROWED] = [1e9, 1e6];

/**
 * The lowest parts 5 to 7 that the present leaders and the zone limits allow, by a plain flow with every arc
 * written out. A follower opens a zone, or doubles up as often as the shard does today; under `broker` it may
 * also cost the shard a zone.
 */
function least(cluster: LayoutInput, targets: Targets): number {
  const { brokers, shards, state, leader, copies, pools } = cluster;
  const stays = (s: number, b: number): boolean =>
    cluster.pool(s).live[b] === 1 && copies.has(s, b) && (leader[s] === b || brokers.takes[b] === 0);
  const flow = new Flow();
  const [source, sink] = [flow.node(), flow.node()];
  const led = [...state.keys()].filter((s) => state[s] === LED);
  let fixed = 0;
  const convex = (b: number, to: number, of: number[], shares: Shares, weight: number): number => {
    const [node, leads] = [flow.node(), of.filter((s) => stays(s, b)).length];
    const cost = (count: number): number => weight * outside(shares, b, count) ** 2;
    fixed += cost(leads);
    for (let count = leads; count < of.length; count++) flow.arc(node, to, 1, cost(count + 1) - cost(count));
    return node;
  };
  const totals = brokers.liveList.map((b) => convex(b, sink, led, targets.copies.totals, 1));
  targets.zones.forEach(({ limit, policy }, r) => {
    const own = led.filter((s) => shards.resourceOf[s] === r);
    const cells = new Map(
      brokers.liveList.map((b, i) => [b, convex(b, totals[i]!, own, targets.copies.shares[r]!, RESOURCE)]),
    );
    for (const s of own) {
      const [shard, doubled] = [flow.node(), flow.node()];
      const { takes, zones } = pools[r]!;
      const takenIn = (members: readonly number[]): number => members.filter((b) => stays(s, b)).length;
      flow.arc(source, shard, copies.of(s).filter((b) => b !== leader[s] && takes[b] === 1).length, 0);
      flow.arc(
        shard,
        doubled,
        zones.reduce((left, zone) => left - Math.max(0, takenIn(zone) - 1), targets.mayDouble[s]!),
        0,
      );
      if (policy === 'broker') flow.arc(shard, doubled, Infinity, NARROWED);
      for (const members of zones) {
        const [into, inside, taken] = [flow.node(), flow.node(), takenIn(members)];
        flow.arc(shard, into, 1 - taken, 0);
        flow.arc(doubled, into, Infinity, 0);
        flow.arc(into, inside, limit[brokers.groupOf[members[0]!]!]! - taken, 0);
        for (const b of members) if (b !== leader[s] && takes[b] === 1) flow.arc(inside, cells.get(b)!, 1, 0);
      }
    }
  });
  return fixed + flow.run(source, sink).cost;
}

/** Checks that no zone rule is broken, and that copies are as balanced as zones allow. For clusters without caps. */
export function judgeCopies(phase: Pick<Phase, 'cluster'>): void {
  const cluster = new LayoutInput(snapshot(phase.cluster));
  const targets = computeTargets(cluster);
  const {
    zoneViolations: zones,
    copiesPerResource,
    copyTotals,
  } = measureObjective(cluster, targets, cluster);
  if (zones > 0) throw new Error(`${zones} zone rules are broken`);
  const cost = RESOURCE * copiesPerResource + copyTotals;
  const reachable = cost === 0 ? 0 : least(cluster, targets);
  if (cost !== reachable) throw new Error(`the copies cost ${cost}, but the plain flow finds ${reachable}`);
}
